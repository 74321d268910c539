package rollouts

import (
	"cmp"
	"context"
	"slices"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/edits"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/rules"
)

// listDifferences compares the record's new version with the one that it replaces. What can't be read is left out.
func (a *announcer) listDifferences(ctx context.Context, r record, s *snapshot) []string {
	if r.PreviousVersion == "" {
		return nil
	}
	applied := r.findRelease(s).Edits
	if s.canary != nil {
		return a.listDifferencesOfCanary(ctx, r, s.canary, applied)
	}
	w, revisions, err := a.readRevisions(ctx, s)
	if err != nil || w.Template().Hash() != s.version.Configuration {
		return edits.ListDifferences(nil, nil, applied)
	}
	i := slices.IndexFunc(revisions, func(old workload.Revision) bool {
		return r.recallName(r.Starts.ReleaseOf(edits.Identify(old.Template))) == r.PreviousVersion
	})
	if i < 0 {
		return edits.ListDifferences(nil, nil, applied)
	}
	return edits.ListDifferences(revisions[i].Template, w.Template(), applied)
}

// repeatIfEditedSince returns the last event again if a restart has added to what its version changes, and otherwise nil.
func (r record) repeatIfEditedSince() (*rules.Deployment, record) {
	waiting := cmp.Or(r.Starts.Last().Waiting, r.Canary.Starts.Last().Waiting)
	if waiting == nil || r.Unmarked == nil || r.Unmarked.Version != r.Version {
		return nil, r
	}
	var event *rules.Deployment
	for _, name := range edits.ListDifferences(nil, nil, waiting.Edits) {
		name += " (by a later restart)"
		if !slices.Contains(r.Differences, name) && len(r.Differences) < edits.MaxDifferences {
			r.Differences = append(slices.Clip(r.Differences), name)
			event = new(*r.Unmarked)
		}
	}
	return event, r
}

// findRelease returns that of the record's version.
func (r record) findRelease(s *snapshot) edits.Release {
	if s.canary == nil {
		return r.Starts.ReleaseOf(s.template)
	}
	release, _ := r.Canary.Starts.FindCanary(r.Version)
	return release
}

// describeContent adds what the version changes to an event of its rollout.
func (r record) describeContent(event *rules.Deployment, s *snapshot) {
	if event.Step == rules.DeploymentCancelled {
		return
	}
	release := r.findRelease(s)
	event.Differences = r.Differences
	event.RollbackDoubt = release.DescribeDoubt(s.id())
	event.IsAdjustment = event.IsAdjustment && !release.IsRestart
}
