package rollouts

import (
	"context"
	"time"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/edits"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

// findNewestPods returns a Canary as one workload: its target during an analysis, and otherwise its primary.
func (r record) findNewestPods(s *snapshot) *snapshot {
	c, newest := s.canary, new(*s)
	newest.hasConfigMaps = len(edits.ListUntracked(c.Service)) > 0 && c.Status.Phase != initializing
	name, r := r.namePrimary(c)
	if !r.Canary.isCurrent(s) && c.IsAnalyzing() && s.versionErr == nil {
		r = r.withAnalysis(s)
	}
	if r.Canary.isOnTrial(s) {
		newest.template = edits.IdentifyCanary(r.Canary.Name, s.template.RestartedAt)
		newest.changedAt = time.Time{} // its pods start with the analysis
		return newest
	}
	newest.template = edits.IdentifyCanary(name, c.primary.template.RestartedAt)
	newest.changedAt, newest.versionErr = c.primary.changedAt, nil
	return newest
}

// withRestart adds to a name the edits that the pods with this mark have read.
func (c canaryRecord) withRestart(name, restartedAt string) string {
	return c.Starts.ReleaseOf(edits.IdentifyCanary(name, restartedAt)).NameCanary()
}

func (c canaryRecord) withoutRestart(name string) string {
	if release, isFound := c.Starts.FindCanary(name); isFound {
		return release.Configuration
	}
	return name
}

// nameCandidate returns the version of the last analysis.
func (c canaryRecord) nameCandidate(s *snapshot) string {
	return c.withRestart(c.Name, s.template.RestartedAt)
}

func (c canaryRecord) nameRestartedRevision(revision workload.RevisionID) string {
	return c.withRestart(c.nameRevision(revision), revision.RestartedAt)
}

// listDifferencesOfCanary compares the target with the primary. Of a version that is there already, it knows only the edits.
func (a *announcer) listDifferencesOfCanary(ctx context.Context, r record, c *canaryState, applied []edits.Edit) []string {
	if !r.hasCandidate() {
		return edits.ListDifferences(nil, nil, applied)
	}
	ctx, cancel := context.WithTimeout(ctx, historyTimeout)
	defer cancel()
	applied = append(edits.ListTracked(ctx, a.Client, c.Service), applied...)
	if c.Origin.Hash() == c.Primary.Template().Hash() { // it has the names of Flagger's copies
		return edits.ListDifferences(nil, nil, applied)
	}
	return edits.ListDifferences(c.Origin, c.Target.Template(), applied)
}
