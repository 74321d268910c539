package loop

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/suspect"
	"github.com/bakewatch/bakewatch/watcher"
)

// findCausesAndQueueInstanceQueries adds the cause to every breached rule, and queries in the background which
// instances are affected. It returns false if a decision should wait for that result: once per
// breach, and at most one interval after the query is allowed.
func (o *Owner) findCausesAndQueueInstanceQueries(h *laneState, s *watchEvaluator, round *watcher.EvaluationRound, now time.Time) (ready bool) {
	ready = true
	if s.verifiesRollback {
		return ready
	}
	for i, f := range s.ruleStates {
		a := &round.Evaluations[i]
		if f.pendingBaseline != nil || f.Err != nil || !f.breachTracker.isBreachedOrNearBreach(*a, h.OpenWatch.Plan.FalseAlarmRate) {
			continue
		}
		t, isBreached := &f.breachTracker, a.Verdict == rules.VerdictBreached
		if !f.IsShadow && !a.EvaluatedInstant.IsZero() && t.isInstanceQueryDue(a.EvaluatedInstant) {
			isAwaited := isBreached && t.lastInstanceQuery == nil
			if !o.queueInstanceQueries(ruleRef{h, s, f}, a.EvaluatedInstant, isAwaited, now) && isAwaited {
				ready = false
			}
		}
		if !isBreached {
			continue
		}
		ready = ready && !t.awaitsFirstInstanceEventCounts(a.EvaluatedInstant) && !t.instancesRetry.holds(a.EvaluatedInstant, t.lacksInstances())
		a.Attribution = o.findBreachCause(h, f, *a, now)
	}
	return ready
}

func (o *Owner) findBreachCause(h *laneState, f *ruleState, a rules.Evaluation, now time.Time) (blamed rules.BreachAttribution) {
	defer func() {
		if p := recover(); p != nil {
			o.Logger.Error("finding the cause of a breach panicked", "lane", h.ID.String(), "rule", f.Name, "cause", fmt.Sprint(p))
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
	for _, other := range o.surveyEnvironment(h.ID.Environment, now).listOtherDeployments(h, facts) {
		facts.OtherDeployments = append(facts.OtherDeployments, o.describeOtherDeployment(h, facts, other))
	}
	for _, service := range h.OpenWatch.Plan.DependsOn {
		if since, troubled := o.unexplainedTroubleSince(rules.LaneID{Environment: h.ID.Environment, Service: service}, now); troubled {
			facts.TroubledDependencies = append(facts.TroubledDependencies, suspect.TroubledDependency{Name: service, InTroubleSince: since})
		}
	}
	return facts
}

func (o *Owner) describeOtherDeployment(h *laneState, facts suspect.BreachFacts, other recentDeployment) suspect.OtherDeployment {
	return suspect.OtherDeployment{
		NameAndVersion: strings.TrimSpace(other.lane.Service+" "+other.lane.FeatureFlag) + " " + other.version, DeployedAt: other.liveSince, IsBreached: other.isLikelyCauseOfOwnBreach,
		IsDependencyOrSameService:          other.lane.Service == h.ID.Service || slices.Contains(h.OpenWatch.Plan.DependsOn, other.lane.Service),
		ShareOfAffectedInstancesOnItsHosts: shareOfAffectedOnSharedHosts(facts.InstanceEventCountsByVersion.NewVersion, o.laneStatesByID[other.lane].newVersionInstanceEventCounts()),
	}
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
			if onset := f.breachTracker.troubleStartedAt; f.breachTracker.isBreachedOrNearBreach(f.Last, h.OpenWatch.Plan.FalseAlarmRate) && !onset.IsZero() && (since.IsZero() || onset.Before(since)) {
				since = onset
			}
		}
	} else if o.lanesOfOtherPartitions[id] == h {
		since = h.OpenWatch.Ruling.BreachAttribution().BeganAt
	}
	own := h.OpenWatch.Deployment.OccurredAt.After(cmp.Or(since, now).Add(-time.Hour)) && h.OpenWatch.IsLikelyCauseOfBreach()
	return since, !own
}
