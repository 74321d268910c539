package loop

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/suspect"
	"github.com/bakewatch/bakewatch/watcher"
)

// findCausesAndStartInstanceQueries adds the cause to every breached rule, and queries in the background which
// instances are affected. It returns false if a decision should wait for that result: at most one
// interval, once per breach.
func (o *Owner) findCausesAndStartInstanceQueries(h *laneState, s *watchEvaluator, round *watcher.EvaluationRound, now time.Time) (ready bool) {
	ready = true
	if s.verifiesRollback {
		return ready
	}
	for i, f := range s.ruleStates {
		a := &round.Evaluations[i]
		if f.pendingBaseline != nil || !f.breachTracker.isBreachedOrNearBreach(*a, h.OpenWatch.Plan.FalseAlarmRate) {
			continue
		}
		if !f.isShadow && !a.EvaluatedInstant.IsZero() && f.breachTracker.isInstanceQueryDue(a.EvaluatedInstant) {
			o.startInstanceEventCountQuery(h, s, f, a.EvaluatedInstant)
		}
		if a.Verdict != rules.VerdictBreached {
			continue
		}
		ready = ready && !f.breachTracker.awaitsFirstInstanceEventCounts(a.EvaluatedInstant)
		a.Attribution = o.findBreachCause(h, f, *a, now)
	}
	return ready
}

func (o *Owner) findBreachCause(h *laneState, f *ruleState, a rules.Evaluation, now time.Time) (blamed rules.BreachAttribution) {
	defer func() {
		if p := recover(); p != nil {
			o.Logger.Error("finding the cause of a breach panicked", "lane", h.ID.String(), "rule", f.ruleName, "cause", fmt.Sprint(p))
			blamed = rules.BreachAttribution{Cause: rules.CauseUnknown, Reasons: []string{"Finding the cause failed."}}
		}
	}()
	return suspect.FindLikelyBreachCause(o.gatherAttributionFacts(h, f, a, now))
}

func (o *Owner) gatherAttributionFacts(h *laneState, f *ruleState, a rules.Evaluation, now time.Time) suspect.BreachFacts {
	d := h.OpenWatch.Deployment
	facts := suspect.BreachFacts{
		Version: d.Version, PreviousVersion: d.PreviousVersion, EvaluatedAt: a.EvaluatedInstant, DeployedAt: d.OccurredAt,
		HasPlainLimit: a.SequentialTest == nil, Comparisons: a.Comparisons, ReferenceObservations: a.ReferenceObservations, InstanceEventCountsByVersion: f.breachTracker.lastKnownInstanceEventCounts(), OnsetAt: f.breachOnset(), VersionBadEvents: a.BadEvents, VersionTotalEvents: a.TotalEvents,
		LastFineAt: f.breachTracker.lastFineAtOrDeployment(a),
		// The rule's own evidence says so.
		BeganBeforeDeployment: a.Attribution.Cause == rules.CauseAffectsAllVersions, IsPastUnreadable: a.Attribution.Cause == rules.CauseUnknown,
	}
	needs := h.OpenWatch.Plan.DependsOn
	for _, n := range o.recentDeploymentsIn(h.ID.Environment, now) {
		if n.lane == h.ID {
			continue
		}
		needed := n.lane.Service == h.ID.Service || slices.Contains(needs, n.lane.Service)
		facts.OtherDeployments = append(facts.OtherDeployments, suspect.OtherDeployment{
			NameAndVersion: strings.TrimSpace(n.lane.Service+" "+n.lane.FeatureFlag) + " " + n.version, DeployedAt: n.liveSince, IsBreached: n.isLikelyCauseOfOwnBreach, IsDependencyOrSameService: needed,
			ShareOfAffectedInstancesOnItsHosts: shareOfAffectedOnSharedHosts(facts.InstanceEventCountsByVersion.NewVersion, o.laneStatesByID[n.lane].newVersionInstanceEventCounts()),
		})
	}
	for _, service := range needs {
		if since, troubled := o.unexplainedTroubleSince(rules.LaneID{Environment: h.ID.Environment, Service: service}, now); troubled {
			facts.TroubledDependencies = append(facts.TroubledDependencies, suspect.TroubledDependency{Name: service, InTroubleSince: since})
		}
	}
	return facts
}

// startInstanceEventCountQuery queries in the background which instances are affected. Until then, or if it
// fails, the attribution uses the previous counts.
func (o *Owner) startInstanceEventCountQuery(h *laneState, s *watchEvaluator, f *ruleState, at time.Time) {
	queries := f.breachTracker.instanceLocator.InstanceEventCountQueries(h.OpenWatch.CurrentlyJudgedDeployment(), f.instanceEventCountWindowLength(at))
	asked := &instanceCountQueryState{evaluationInstant: at, isQuerying: len(queries) > 0}
	if before := f.breachTracker.lastInstanceQuery; before != nil {
		asked.hasLastKnownEventCounts, asked.lastKnownEventCounts = before.hasLastKnownEventCounts, before.lastKnownEventCounts
	}
	f.breachTracker.lastInstanceQuery = asked
	if !asked.isQuerying {
		return
	}
	o.backgroundTasks.runningQueriesWaitGroup.Go(func() {
		space, err := o.queryInstanceEventCounts(f.breachTracker.instanceLocator, at, s.interval, queries)
		o.sendFunctionToLoop(func(ctx context.Context) {
			asked.applyResult(space, err)
			if f.breachTracker.lastInstanceQuery == asked { // otherwise the breach is over
				o.submitEvaluationsAndStartRollback(ctx, h, s, o.Now())
			}
		})
	})
}

func (o *Owner) queryInstanceEventCounts(spatial rules.AffectedInstanceLocator, at time.Time, deadline time.Duration, queries []rules.Query) (space rules.InstanceEventCountsByVersion, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("counting instances panicked: %v", p)
		}
	}()
	ctx, cancel := context.WithTimeout(o.backgroundTasks.ctx, deadline)
	defer cancel()
	got := o.Sampler.QueryInstant(ctx, at, queries)
	if len(got) != len(queries) {
		return rules.InstanceEventCountsByVersion{}, rules.NewQueryError(rules.QueryServerError, "Prometheus returned the wrong number of results")
	}
	return spatial.ReadInstanceEventCounts(got)
}

// newVersionInstanceEventCounts returns the instances of the lane's new version, if a breach made them known.
func (h *laneState) newVersionInstanceEventCounts() []rules.InstanceEventCounts {
	if h == nil || h.watchEvaluator == nil {
		return nil
	}
	for _, f := range h.watchEvaluator.ruleStates {
		if space := f.breachTracker.lastKnownInstanceEventCounts(); len(space.NewVersion) > 0 {
			return space.NewVersion
		}
	}
	return nil
}

// unexplainedTroubleSince reports whether a lane is in trouble that its own recent deployment doesn't
// explain, and since when, if that is known.
func (o *Owner) unexplainedTroubleSince(id rules.LaneID, now time.Time) (since time.Time, troubled bool) {
	h := o.findLaneInAnyPartition(id)
	if h == nil || h.OpenWatch == nil || !h.OpenWatch.IsBreached() {
		return time.Time{}, false
	}
	if h.watchEvaluator != nil {
		for _, f := range h.watchEvaluator.ruleStates {
			if onset := f.breachTracker.troubleStartedAt; f.breachTracker.isBreachedOrNearBreach(f.lastEvaluation.unmarked(), h.OpenWatch.Plan.FalseAlarmRate) && !onset.IsZero() && (since.IsZero() || onset.Before(since)) {
				since = onset
			}
		}
	} else if o.lanesOfOtherPartitions[id] == h {
		since = h.OpenWatch.Ruling.BreachAttribution().BeganAt
	}
	own := h.OpenWatch.Deployment.OccurredAt.After(cmp.Or(since, now).Add(-time.Hour)) && h.OpenWatch.IsLikelyCauseOfBreach()
	return since, !own
}
