package rollouts

import (
	"context"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/argo"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/edits"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

// followArgoEdits also returns the snapshot to announce. In an aborted Rollout, a restart is one of the stable revision.
func (a *announcer) followArgoEdits(ctx context.Context, r record, s *snapshot) (_ record, _ *snapshot, err error) {
	if !a.keepsStarts(r.Starts, s) || !s.argo.IsAborted || s.whyNotRunning() != "" {
		r.Starts, err = a.followEdits(ctx, r.Starts, s)
		return r, s, err
	}
	isAbortKnown := r.Phase == phaseAborted || r.Version == r.LastLiveVersion || r.followsStable(s)
	stable, err := a.readStable(ctx, s)
	switch {
	case stable == nil && !isAbortKnown: // its event must not wait
		return r, s, nil
	case stable == nil:
		return r, s, err
	case !r.Starts.EndsWith(stable.template):
		r.Starts = r.Starts.With(edits.Start{Template: stable.template, At: a.Now()}, edits.Applied{}, false)
	}
	isPartOfAbort := s.argo.restart.Manager == argo.RollbackManager && !r.Starts.Last().IsInPlace()
	if isPartOfAbort {
		return r, s, nil
	}
	r.Starts, err = a.followEdits(ctx, r.Starts, stable)
	name, _ := r.nameRelease(stable.version, stable.template)
	isRelease := isAbortKnown && r.Starts.Last().IsInPlace() && name != r.LastLiveVersion
	if isRelease || r.followsStable(s) {
		return r, stable, err
	}
	return r, s, err
}

// followsStable reports whether a restart of an aborted Rollout's stable revision was announced last.
func (r record) followsStable(s *snapshot) bool {
	return s.argo.IsAborted && r.Phase != phaseAborted && r.Argo.Hash == s.argo.StableHash && r.Starts.Last().IsInPlace()
}

// readStable returns an aborted Rollout as if it had its stable template, or nil if that has no version.
func (a *announcer) readStable(ctx context.Context, s *snapshot) (*snapshot, error) {
	w, revisions, err := a.readRevisions(ctx, s)
	i := slices.IndexFunc(revisions, w.IsStable)
	if i < 0 {
		return nil, err
	}
	t := revisions[i].Template
	stable := newSnapshot(edits.WithTemplate(w, t), s.laneMatch)
	if stable.versionErr != nil {
		return nil, nil
	}
	stable.argo.Progress = argo.Progress{Hash: s.argo.StableHash, StableHash: s.argo.StableHash}
	stable.argo.restart, stable.argo.stableTemplate = s.argo.restart, t
	stable.state, stable.failedAt = workload.RolloutInProgress, time.Time{}
	if w.TemplateAfterAbort(revisions) != nil {
		stable.state = workload.RolloutComplete
	}
	return stable, nil
}

// withRestartInPlace returns the snapshot of a Rollout as it would be if its last restart had changed the template.
// It has the lane looked at again when that restart needs it, because the Rollout may not change then.
func (a *announcer) withRestartInPlace(ctx context.Context, r record, s *snapshot) *snapshot {
	if wait := s.argo.restart.At.Sub(a.Now()); wait > 0 {
		a.changedLanes.AddAfter(s.lane, wait)
	}
	last := r.Starts.Last()
	name, _ := r.nameRelease(s.version, s.template)
	isFinished := name == r.Version && r.Phase == phaseFinished
	if !last.IsInPlace() || !last.Release.IsRestart || isFinished {
		return s
	}
	s = new(*s)
	s.changedAt, s.deployedBy, s.repairs = last.At, nameDeployer("", s.argo.restart.Manager), nil
	if s.state == workload.RolloutComplete && !a.hasReplacedPods(ctx, s, last) {
		s.state = workload.RolloutInProgress
		a.changedLanes.AddAfter(s.lane, waitInterval)
	}
	return s
}

// hasReplacedPods prefers the pods to Argo's status, which calls a restart done while it still counts the last old pod.
func (a *announcer) hasReplacedPods(ctx context.Context, s *snapshot, restart edits.Start) bool {
	ctx, cancel := context.WithTimeout(ctx, historyTimeout)
	defer cancel()
	w, err := a.readWorkload(ctx, s)
	if err != nil {
		return s.argo.restart.IsDone
	}
	isReplaced, err := edits.HasReplacedPods(ctx, a.Client, w, restart.EvictsBefore)
	if err != nil {
		return s.argo.restart.IsDone
	}
	return isReplaced
}
