package rollouts

import (
	"context"
	"fmt"
	"path"
	"slices"
	"time"

	"k8s.io/client-go/dynamic"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/flagger"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

// canaryState is what the snapshot of a Canary's target has of the rest of its service.
type canaryState struct {
	*flagger.Service
	primary *snapshot
	origin  workload.Version // the primary's, as the target had it
}

// analysis differs for each revision and each retry.
func (c *canaryState) analysis() string { return fmt.Sprint(c.Checksum(), " ", c.StartedAt().Unix()) }

func primaryOf(target workload.ID) workload.ID {
	target.Name += flagger.PrimarySuffix
	return target
}

// updateCanaryLane is updateLane for a Canary's target. The informers only say when to look, because each lags by itself.
func (a *announcer) updateCanaryLane(ctx context.Context, r record, s *snapshot) (isCanary bool, err error) {
	if asSnapshot(a.lookUp(primaryOf(s.id()))).canaryTarget != s.id() || s.hasLostPlan {
		return false, nil
	}
	if s, err = readCanarySnapshot(ctx, a.Client, s.id(), s.laneMatch); s == nil {
		return false, err
	}
	r.Canary.Starts, err = a.followEdits(ctx, r.Canary.Starts, r.findNewestPods(s))
	if err != nil {
		return true, err
	}
	isOfPrimary := !s.canary.IsAnalyzing() && s.canary.primary.template.RestartedAt != s.template.RestartedAt
	if isOfPrimary && r.Canary.Starts.Last().Release.IsRestart {
		s.deployedBy = s.canary.primary.deployedBy
	}
	if _, err = a.announceChanges(ctx, r, s); err != nil {
		return true, err
	}
	return true, s.versionErr
}

// readCanarySnapshot returns nil unless Flagger has taken the workload over, and its Canary may be read.
func readCanarySnapshot(ctx context.Context, client dynamic.Interface, id workload.ID, match laneMatch) (*snapshot, error) {
	service, err := flagger.Read(ctx, client, id)
	if err != nil || service == nil {
		return nil, err
	}
	s, c := newSnapshot(service.Target, match), &canaryState{Service: service, primary: newSnapshot(service.Primary, match)}
	c.origin, _ = service.Target.VersionOf(service.Origin, match.container)
	isTakenOver := c.Status.Phase != "" && (c.Status.Phase != initializing || s.state == workload.RolloutScaledToZero)
	if c.primary.versionErr != nil && s.versionErr != nil || c.origin.Name == "" || !isTakenOver {
		return nil, nil
	}
	s.canary, s.state, s.isMostlyDown, c.primary.versionErr = c, workload.RolloutInProgress, false, nil // the primary's pods tell the state
	c.primary.version.Configuration = service.Primary.Template().Hash()
	return s, nil
}

const initializing = "Initializing"

func (r record) canaryAttempt(s *snapshot, now time.Time) Attempt {
	c := s.canary
	event, next := r.nextEvent(s, r.LastEventAt)
	isWithdrawn := next.Canary.isWithdrawn(s)
	isUnannounced := event != nil || r.findNewestPods(s).findNextStart(r.Canary.Starts, now) != nil
	awaitsNewAnalysis := c.IsAnalyzing() && !isWithdrawn && !next.Canary.isOnTrial(s)
	return Attempt{
		Workload: s.id(), Version: next.Version, StartedAt: next.AttemptedAt,
		Revision:  path.Join("flagger", s.Namespace, c.Metadata.Name, c.Checksum()),
		IsPending: isUnannounced || r.Canary.Revisions == nil || awaitsNewAnalysis,
		Canary: CanaryAttempt{
			IsFollowed: true, IsWithdrawn: isWithdrawn,
			IsStable:  next.Canary.isOnTrial(s) && next.Canary.nameCandidate(s) == next.LastLiveVersion,
			IsWaiting: next.hasCandidate() && next.Canary.Stage == "",
		},
	}
}

// CanaryAttempt is what only an analysis of Flagger can be.
type CanaryAttempt struct {
	IsFollowed  bool
	IsStable    bool // it tries what the primary runs already
	IsWithdrawn bool // the target has the primary's template again, which Flagger doesn't notice
	IsWaiting   bool // for its first traffic
}

func (c canaryRecord) nameRevision(revision workload.RevisionID) string {
	if i := slices.IndexFunc(c.Revisions, func(v workload.Version) bool { return v.Configuration == revision.Configuration }); i >= 0 {
		return c.Revisions[i].Name
	}
	return ""
}
