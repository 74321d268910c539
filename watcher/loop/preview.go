package loop

import (
	"context"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/versions"
)

// PreviewTargetSearch returns the versions that the search for a rollback target would offer to a previewed watch, which must
// have a plan. It changes nothing.
func (o *Owner) PreviewTargetSearch(ctx context.Context, p watcher.WatchPreview) ([]watcher.ServedVersion, error) {
	return o.versions.PreviewSearch(ctx, p.Opened)
}

// PreviewFirstTargetSearch returns what [Owner.PreviewTargetSearch] would return right after an owner's start.
func PreviewFirstTargetSearch(ctx context.Context, p watcher.WatchPreview, sampler rules.Sampler, runner actions.RollbackRunner) ([]watcher.ServedVersion, error) {
	return versions.PreviewFirstSearch(ctx, p.Opened, sampler, runner)
}
