package protection

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/integrations/exec"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/servicehealth"
	"github.com/bakewatch/bakewatch/watcher"
)

// These stand for versions whose names aren't known.
const nextVersion, assumedVersion = "the next version", "the-last-version"

// findTarget offers the lane what the search finds. If that isn't known, it offers a healthy version, and makes it a condition.
func (fc *Forecaster) findTarget(ctx context.Context, f facts, s Subject, preview watcher.WatchPreview) (_ authority.RollbackTarget, condition string) {
	served, err := fc.searches.get(ctx, f.Plan.PrometheusName, f.newKey(fmt.Sprint(preview.Opened.LastEntrySeq)), func(ctx context.Context) ([]watcher.ServedVersion, error) {
		return fc.lanes().PreviewTargetSearch(ctx, preview)
	})
	if err != nil && f.lacksSureTarget() && !f.lacksVersionNames() {
		condition = "a healthy version to roll back to"
		if f.RollbackTarget.Version == "" && len(served) == 0 {
			served = []watcher.ServedVersion{{Name: assumedVersion, IsNamedByExecutor: true}}
		}
	}
	if len(served) == 0 {
		return f.RollbackTarget, condition
	}
	announced := f.Deployment.PreviousVersion
	if announced == "" && !served[0].IsNamedByExecutor {
		condition = "announcing versions as the metrics spell them"
	}
	release := newRelease(*s.Plan, s.Lane)
	release.Version = nameSuccessor(cmp.Or(announced, served[0].Name))
	target := fc.lanes().PreviewWatch(release, s.Plan).TargetAmong(served)
	target.DoubtReason = phrase.Replace(target.DoubtReason, release.Version, nextVersion)
	return target, condition
}

var (
	hashPattern       = regexp.MustCompile(`[0-9a-fA-F]{7,}$`)
	tagsNumberPattern = regexp.MustCompile(`\d[^/:]*$|$`)
)

// nameSuccessor returns a version that was never deployed, but is spelled like this one. The lane doubts a label that isn't.
func nameSuccessor(version string) string {
	if name := rules.ParseVersionName(version); name.IsHash() || name.Digest != "" {
		return hashPattern.ReplaceAllStringFunc(version, func(hash string) string { return strings.Repeat("f", len(hash)) })
	}
	i := tagsNumberPattern.FindStringIndex(version)[0]
	return version[:i] + "99999" + version[i:]
}

func (f facts) lacksSureTarget() bool {
	return f.RollbackTarget.Version == "" || f.RollbackTarget.DoubtReason != ""
}

// lacksVersionNames reports whether the files show that only announcements can name a version.
func (f facts) lacksVersionNames() bool {
	script, isScript := f.Daemon.Executors[f.findAction().ExecutorName].Options.(*exec.Options)
	return isScript && len(script.LiveVersionCommand) == 0 && !hasVersionLabel(f.Plan) && !followsCluster(f.Plan)
}

func hasVersionLabel(plan rules.Plan) bool {
	_, has := servicehealth.NewVersionSource(plan, "any")
	return has
}

// withSureTarget returns the facts as they are once a version has passed.
func (f facts) withSureTarget() facts {
	f.RollbackTarget = authority.RollbackTarget{Version: assumedVersion}
	return f
}

func isAboutTarget(l authority.PowerLimit) bool {
	return slices.Contains([]string{"no target", "unseen target"}, l.Name)
}
