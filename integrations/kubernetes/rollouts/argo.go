package rollouts

import (
	"context"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/argo"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/edits"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/rules"
)

// argoState is what a snapshot has of an Argo Rollout.
type argoState struct {
	argo.Progress
	strategy    rules.DeploymentStrategy
	workloadRef workload.ID
	restart     argo.Restart
	// stableTemplate is set if the snapshot stands for the stable revision of an aborted Rollout.
	stableTemplate workload.Template
}

func readArgoState(w workload.Workload) *argoState {
	if w.Kind != workload.ArgoRollout {
		return nil
	}
	return &argoState{Progress: argo.ReadProgress(w), strategy: argo.Strategy(w), workloadRef: argo.WorkloadRef(w), restart: argo.ReadRestart(w)}
}

// argoRecord is the progress as it was seen last.
type argoRecord struct {
	argo.Progress
	Configuration  string  `json:"configuration,omitempty"`
	RestartedAt    *string `json:"restarted_at,omitempty"` // the template's mark; nil: unknown
	AnnouncedStage string  `json:"announced_stage,omitempty"`
}

// isStale reports whether the status is about another template. Argo also confirms a generation when it only writes a condition.
func (r argoRecord) isStale(s *snapshot) bool {
	hasOtherMark := r.RestartedAt != nil && *r.RestartedAt != s.template.RestartedAt
	hasOtherTemplate := hasOtherMark || s.version.Configuration != r.Configuration
	isBehind := hasOtherTemplate && s.argo.Hash == r.Hash
	return s.argo.Hash == "" || isBehind
}

// nextArgoEvent adds aborts, retries and stages to the events that all workloads have.
func (r record) nextArgoEvent(s *snapshot, now time.Time) (d *rules.Deployment, _ record) {
	switch {
	case s.whyNotRunning() != "":
		d, r = r.nextRollingEvent(s, now)
	case !r.Argo.isStale(s):
		d, r = r.followArgoStatus(s, now)
		r.Argo.Progress, r.Argo.Configuration = s.argo.Progress, s.version.Configuration
		r.Argo.RestartedAt = new(s.template.RestartedAt)
	}
	if d == nil {
		return nil, r
	}
	if d.Strategy = s.argo.strategy; d.Step == rules.DeploymentStarted {
		r.AttemptedAt, r.Argo.AnnouncedStage = now, ""
	}
	return d, r
}

func (r record) followArgoStatus(s *snapshot, now time.Time) (d *rules.Deployment, _ record) {
	name, _ := r.nameRelease(s.version, s.template)
	isSame, isUnderWay := name == r.Version, r.Phase == phaseStarted || r.Phase == phaseFailed
	switch {
	case isUnderWay && r.Version != r.LastLiveVersion && (s.argo.IsAborted || isSame && s.argo.StartedOverSince(r.Argo.Progress)):
		return r.enterPhase(phaseAborted, s, now)
	case s.argo.IsAborted:
		return nil, r
	case isSame && r.Phase == phaseAborted:
		d, r = r.enterPhase(phaseStarted, s, now)
		d.DeployedBy = "" // a retry doesn't touch the template
		return d, r
	case isSame && isUnderWay && s.argo.Stage != "" && s.argo.Stage != r.Argo.AnnouncedStage:
		d, r = r.enterPhase(phaseStarted, s, now)
		d.Step, d.StageName, r.Argo.AnnouncedStage = rules.DeploymentStageReached, s.argo.Stage, s.argo.Stage
		return d, r
	case isSame && s.argo.StableHash == s.argo.Hash:
		r.LastLiveVersion = name
	}
	return r.nextRollingEvent(s, now)
}

// updateArgoLane is updateLane for a Rollout. Of the rollouts that were missed, only the one that became stable counts.
func (a *announcer) updateArgoLane(ctx context.Context, r record, s *snapshot) (err error) {
	if s.argo.workloadRef.Name != "" {
		if s, err = readSnapshot(ctx, a.Client, s.id(), s.laneMatch); s == nil {
			return err
		}
	}
	if s.argo.Hash == "" && s.whyNotRunning() == "" {
		return nil // the controller will tell which template is stable
	}
	stable, err := a.findNewStable(ctx, r, s)
	switch {
	case err != nil:
		return err
	case r.Workload != s.id() && (stable != s || !a.isNewlyCreated(s)):
		r = r.withExistingWorkload(stable).withRevisionFacts(stable, nil)
		if r.Argo = (argoRecord{}); stable == s && s.argo.AwaitsPromotion() { // it still needs its watch
			r.Version, r.LastLiveVersion = "", ""
		}
	case stable != s:
		if r, err = a.announceChanges(ctx, r, stable); err != nil {
			return err
		}
		r.LastLiveVersion = r.Version
	}
	r, running, err := a.followArgoEdits(ctx, r, s)
	if err != nil {
		return err
	}
	if _, err := a.announceChanges(ctx, r, a.withRestartInPlace(ctx, r, running)); err != nil {
		return err
	}
	return s.versionErr
}

// findNewStable returns the stable revision if it is neither the template nor known to the record, and otherwise s.
func (a *announcer) findNewStable(ctx context.Context, r record, s *snapshot) (*snapshot, error) {
	if !s.argo.AwaitsPromotion() || s.argo.StableHash == r.Argo.StableHash || s.whyNotRunning() != "" {
		return s, nil
	}
	w, revisions, err := a.readRevisions(ctx, s)
	if i := slices.IndexFunc(revisions, w.IsStable); i >= 0 {
		if version, err := w.VersionOf(revisions[i].Template, s.container); err == nil {
			return &snapshot{
				TypeMeta: s.TypeMeta, ObjectMeta: s.ObjectMeta, laneMatch: s.laneMatch, version: version,
				template: edits.Identify(revisions[i].Template), substance: revisions[i].Template.HashSubstance(), changedAt: revisions[i].GetCreationTimestamp().UTC(),
			}, nil
		}
	}
	return s, err
}

// withoutWorkloadRefs leaves out the Deployments that only hold a Rollout's template.
func withoutWorkloadRefs(found []any) []any {
	return slices.DeleteFunc(slices.Clone(found), func(holder any) bool {
		return slices.ContainsFunc(found, func(other any) bool {
			state := asSnapshot(other).argo
			return state != nil && state.workloadRef == asSnapshot(holder).id()
		})
	})
}
