package loop

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/servicehealth"
	"github.com/bakewatch/bakewatch/rules/suspect"
	"github.com/bakewatch/bakewatch/watcher"
)

// environmentCheck compares an environment's services with how they were before some trouble. Watches share it
// if they are breached at the same instant of the same schedule, by trouble that began at about the same time.
type environmentCheck struct {
	environment         string
	troubleSince        time.Time
	evaluationInstant   time.Time
	evaluationInterval  time.Duration
	isQueryRunning      bool
	wasServerAway       bool
	otherWatches        otherWatchesWait
	dependentsByService map[string][]string          // the services that name it in depends_on
	changes             []servicehealth.HealthChange // empty: nothing is known
	waitingLanes        map[*laneState]*watchEvaluator
}

const (
	// sameTroubleTolerance is how far apart services may get worse and still suffer from the same.
	sameTroubleTolerance = 15 * time.Minute
	// maxEnvironmentCheckDuration keeps a slow Prometheus from delaying rollbacks.
	maxEnvironmentCheckDuration = 5 * time.Second
)

// recognizeSharedOutages looks at the other services before a breach can lead to a rollback without a control
// group. It returns false until their metrics are known and the other watches are evaluated. No check takes more than an interval.
//
// If they can't be queried, only other watches count. A total failure must not stay live because another
// query fails, and once one service is rolled back, the others of the same minutes need votes.
func (o *Owner) recognizeSharedOutages(h *laneState, s *watchEvaluator, round *watcher.EvaluationRound) (ready bool) {
	if s.verifiesRollback {
		return true
	}
	ready = true
	for i, f := range s.ruleStates {
		a := &round.Evaluations[i]
		if a.Verdict != rules.VerdictBreached || f.IsShadow {
			continue
		}
		a.Attribution.BeganAt = cmp.Or(f.breachOnset(), a.EvaluatedInstant)
		if !suspect.CanBeSharedOutage(a.Attribution) {
			continue
		}
		if f.awaitedCheck == nil { // keep the first check, so that later instants don't restart the wait
			f.awaitedCheck = o.findOrStartEnvironmentCheck(h, s, f, *a)
		}
		check := f.awaitedCheck
		if !check.updateAndCheckIfComplete(o.Now()) {
			check.waitingLanes[h], ready = s, false
			continue
		}
		if f.breachTracker.othersRetry.holds(check.evaluationInstant, check.wasServerAway) {
			f.awaitedCheck, ready = nil, false
			continue
		}
		if a.Sign == rules.SignWorkStopped {
			if failover, is := check.recognizeFailover(h, o.findLaneInAnyPartition); is {
				a.Attribution = failover
				continue
			}
		}
		a.Attribution = o.findOtherServicesInTrouble(h, check, *a).RecognizeSharedOutage(h.ID.Service, check.troubleSince, a.Attribution)
		f.breachTracker.keepOutageUnlessStillBad(a, h.OpenWatch.Ruling.BreachAttribution())
	}
	if ready {
		for _, f := range s.ruleStates {
			f.awaitedCheck = nil
		}
	}
	return ready
}

func (c *environmentCheck) updateAndCheckIfComplete(now time.Time) bool {
	return c.otherWatches.updateAndCheckIfOver(now) && !c.isQueryRunning
}

func (o *Owner) submitLanesOfCompleteEnvironmentChecks(ctx context.Context) {
	for _, c := range slices.Clone(o.sharedOutageChecks) {
		if waiting := c.waitingLanes; len(waiting) > 0 && c.updateAndCheckIfComplete(o.Now()) {
			c.waitingLanes = map[*laneState]*watchEvaluator{}
			forEachInPortions(ctx, o, slices.Collect(maps.Keys(waiting)), func(ctx context.Context, h *laneState) {
				o.submitEvaluationsAndStartRollback(ctx, h, waiting[h], o.Now())
			}, nil)
		}
	}
}

// findOrStartEnvironmentCheck returns the round's check of the same trouble.
func (o *Owner) findOrStartEnvironmentCheck(h *laneState, s *watchEvaluator, f *ruleState, a rules.Evaluation) *environmentCheck {
	periods, since := o.periodsToCompare(h.ID.Environment, a)
	o.sharedOutageChecks = slices.DeleteFunc(o.sharedOutageChecks, func(c *environmentCheck) bool {
		return len(c.waitingLanes) == 0 && a.EvaluatedInstant.Sub(c.evaluationInstant) > sameTroubleTolerance
	})
	tickAt := a.EvaluatedInstant.Add(s.ingestionDelay)
	for _, c := range slices.Backward(o.sharedOutageChecks) {
		isOfThisRound := c.evaluationInterval == s.interval && c.evaluationInstant.Equal(a.EvaluatedInstant) && c.otherWatches.tickAt.Equal(tickAt)
		if c.environment == h.ID.Environment && isOfThisRound && c.troubleSince.Sub(since).Abs() <= sameTroubleTolerance {
			return c
		}
	}
	own := o.PlansInEnvironment(h.ID.Environment)
	watchedElsewhere, unwatchedElsewhere := o.listPlansOfOtherPartitions(h.ID.Environment, own)
	c := &environmentCheck{
		environment: h.ID.Environment, troubleSince: since, evaluationInstant: a.EvaluatedInstant, evaluationInterval: s.interval,
		otherWatches: o.newOtherWatchesWait(h, f, tickAt), dependentsByService: map[string][]string{}, waitingLanes: map[*laneState]*watchEvaluator{},
	}
	o.sharedOutageChecks = append(o.sharedOutageChecks, c)
	// Each group has its own sample, so that a large partition doesn't crowd out the services of a small one.
	var comparisons []servicehealth.Comparison
	for _, plans := range [][]rules.Plan{own, watchedElsewhere, unwatchedElsewhere} {
		c.addDependents(plans)
		others := slices.DeleteFunc(slices.Clone(plans), func(p rules.Plan) bool { return p.Service == h.ID.Service })
		for _, period := range periods {
			if comparison := servicehealth.NewComparison(others, c.environment, period); len(comparison.Queries) > 0 {
				comparisons = append(comparisons, comparison)
			}
		}
	}
	o.startEnvironmentQuery(c, comparisons, min(s.interval, maxEnvironmentCheckDuration))
	return c
}

// periodsToCompare returns when the trouble began, and which times to compare. During a shared outage, that is
// when the outage began. Services then count as affected until the rules have forgotten the outage:
// otherwise all would be rolled back right after it ended.
func (o *Owner) periodsToCompare(environment string, a rules.Evaluation) (periods []servicehealth.ComparedPeriods, since time.Time) {
	survey, since := o.surveyEnvironment(environment, o.Now()), a.Attribution.BeganAt
	if !survey.outageSince.IsZero() && survey.outageSince.Before(since) {
		since = survey.outageSince
	}
	p := servicehealth.ComparedPeriods{TroubleAge: max(0, a.EvaluatedInstant.Sub(since)), MinRecentDuration: survey.timeToForgetOutage}
	// The good minutes before a young outage may hide it, and without them a service that broke first is missed.
	if age := p.TroubleAge.Truncate(time.Second); age < p.MinRecentDuration {
		return []servicehealth.ComparedPeriods{p, {TroubleAge: p.TroubleAge, MinRecentDuration: age}}, since
	}
	return []servicehealth.ComparedPeriods{p}, since
}

// evaluationsToRecover is how many good evaluations a statistical test needs to be calm again.
const evaluationsToRecover = 20

func timeUntilRulesForget(p *rules.Plan) time.Duration {
	longest := rules.Duration(0)
	for _, spec := range p.Rules {
		longest = max(longest, spec.Window)
	}
	return time.Duration(longest + evaluationsToRecover*p.EvaluationInterval)
}

// startEnvironmentQuery queries in the background, and then continues with the lanes that wait.
func (o *Owner) startEnvironmentQuery(c *environmentCheck, comparisons []servicehealth.Comparison, timeout time.Duration) {
	if len(comparisons) == 0 {
		return
	}
	c.isQueryRunning = true
	o.backgroundTasks.runningQueriesWaitGroup.Go(func() {
		changes := make([][]servicehealth.HealthChange, len(comparisons))
		away := make([]bool, len(comparisons))
		var querying sync.WaitGroup
		for i, comparison := range comparisons {
			querying.Go(func() { changes[i], away[i] = o.queryServiceChanges(comparison, c.evaluationInstant, timeout) })
		}
		querying.Wait()
		o.sendFunctionToLoop(func(ctx context.Context) {
			c.isQueryRunning, c.changes, c.wasServerAway = false, slices.Concat(changes...), slices.Contains(away, true)
			o.submitLanesOfCompleteEnvironmentChecks(ctx)
		})
	})
}

func (o *Owner) queryServiceChanges(c servicehealth.Comparison, at time.Time, timeout time.Duration) (changes []servicehealth.HealthChange, wasServerAway bool) {
	defer func() {
		if p := recover(); p != nil {
			o.Logger.Error("comparing the other services panicked", "cause", fmt.Sprint(p))
		}
	}()
	ctx, cancel := context.WithTimeout(o.backgroundTasks.ctx, timeout)
	defer cancel()
	results := o.Sampler.QueryInstant(ctx, at, c.Queries)
	for _, r := range results {
		if r.Err != nil {
			o.Logger.Warn("the other services couldn't be compared, so only other watches can show a shared outage", "err", r.Err)
		}
	}
	return c.ReadChanges(results), slices.ContainsFunc(results, isServerAway)
}

// findOtherServicesInTrouble returns the services that got worse since the same minutes. It leaves out those that
// depend on the deployed one: they suffer from it.
//
// The search begins at the watch's own lane, and ends when it has enough. So all searches of a round together pass
// each lane at most rules.MaxOutageServices times.
func (o *Owner) findOtherServicesInTrouble(h *laneState, c *environmentCheck, a rules.Evaluation) (others suspect.OtherServices) {
	errorShare := 0.0
	if a.TotalEvents > 0 {
		errorShare = a.BadEvents / a.TotalEvents
	}
	suffering := c.servicesDependingOn(h.ID.Service)
	others.GotWorse = servicehealth.ServicesThatGotWorse(c.changes, errorShare, func(service string) bool { return service == h.ID.Service || suffering[service] })
	others.Breached = c.servicesThatLostInstances(h)
	for other := range o.lanesOfAllPartitionsFrom(h.index) {
		id := other.ID
		if id.Environment != h.ID.Environment || id.Service == h.ID.Service || suffering[id.Service] {
			continue
		}
		if began, is := other.unexplainedBreachBeganAt(); is && began.Sub(c.troubleSince).Abs() <= sameTroubleTolerance ||
			o.mayBeBreachedInOtherPartition(other) && slices.Contains(others.GotWorse, id.Service) {
			if others.Breached = append(others.Breached, id.Service); len(others.Breached) >= rules.MaxOutageServices {
				return others
			}
		}
	}
	if outage := h.OpenWatch.Ruling.BreachAttribution().SharedOutage; outage != nil {
		for _, service := range outage.Services {
			if service != h.ID.Service && !o.hasRecoveredFromOutage(rules.LaneID{Environment: h.ID.Environment, Service: service}, c.changes, errorShare) {
				others.Breached = append(others.Breached, service)
			}
		}
	}
	return others
}

// hasRecoveredFromOutage reports whether a service of a recorded outage is seen to be fine. Missing metrics and a watch
// that ended prove nothing.
func (o *Owner) hasRecoveredFromOutage(service rules.LaneID, changes []servicehealth.HealthChange, errorShare float64) bool {
	isKnown := false
	for _, c := range changes {
		if c.Service == service.Service && c.IsKnown() {
			if c.GotWorse(errorShare) {
				return false
			}
			isKnown = true
		}
	}
	h := o.findLaneInAnyPartition(service)
	if !isKnown && h != nil && o.lanesOfOtherPartitions[service] == h {
		return h.hasRecoveredAccordingToJournal()
	}
	if isKnown || h == nil || h.OpenWatch == nil || h.OpenWatch.RollbackDecision != nil || !h.watchEvaluator.isCurrentForWatch(h.OpenWatch) {
		return isKnown
	}
	breached, unjudged := h.OpenWatch.OneBreachedAndOneUnjudgedReason(h.watchEvaluator.lastEvaluations)
	return breached == "" && unjudged == ""
}

// unexplainedBreachBeganAt returns since when a rule is breached, unless a control group shows that only the
// new version is affected. A version that is being rolled back counts until its service has recovered.
func (h *laneState) unexplainedBreachBeganAt() (began time.Time, is bool) {
	w := h.OpenWatch
	switch {
	case w == nil:
		return time.Time{}, false
	case w.RollbackDecision == nil && h.watchEvaluator.isCurrentForWatch(w):
		return h.watchEvaluator.unexplainedBreachBeganAt(w.Plan)
	}
	for _, a := range w.Ruling.Evaluations {
		spec, _ := w.Plan.FindRule(a.RuleName)
		if a.Verdict == rules.VerdictBreached && spec.EnforcementMode != rules.ModeShadow && !a.Attribution.HasHealthyControl {
			return a.Attribution.BeganAt, !a.Attribution.BeganAt.IsZero()
		}
	}
	return time.Time{}, false
}

// unexplainedBreachBeganAt includes breaches of this moment that no round has reported yet: services that break
// together must see each other before the first ruling.
func (s *watchEvaluator) unexplainedBreachBeganAt(plan *rules.Plan) (began time.Time, is bool) {
	for i, f := range s.ruleStates {
		last := &rules.Evaluation{}
		if i < len(s.lastEvaluations) {
			last = &s.lastEvaluations[i]
		}
		isBreached := last.Verdict == rules.VerdictBreached || f.Last.Verdict == rules.VerdictBreached || f.isBeyondPlainLimit(plan)
		if !isBreached || f.IsShadow || last.Attribution.HasHealthyControl {
			continue
		}
		if onset := f.breachOnset(); !onset.IsZero() {
			return onset, true
		}
	}
	return time.Time{}, false
}

// isBeyondPlainLimit reports whether a limit is broken, even if not yet for long enough. It leaves out the kinds of
// rules whose limits a healthy rollout breaks for a while, such as up.
func (f *ruleState) isBeyondPlainLimit(plan *rules.Plan) bool {
	if !f.isInTrouble() || f.Last.SequentialTest != nil {
		return false
	}
	spec, _ := plan.FindRule(f.Name)
	return spec.MinBreachDuration > 0 && slices.Contains([]string{"error-rate", "latency", "query"}, spec.Kind)
}

func (c *environmentCheck) addDependents(plans []rules.Plan) {
	for i := range plans {
		for _, needed := range plans[i].DependsOn {
			c.dependentsByService[needed] = append(c.dependentsByService[needed], plans[i].Service)
		}
	}
}

// servicesDependingOn returns the services that name this one in depends_on, directly or through others.
func (c *environmentCheck) servicesDependingOn(service string) map[string]bool {
	found := map[string]bool{}
	for next := []string{service}; len(next) > 0; next = next[1:] {
		for _, dependent := range c.dependentsByService[next[0]] {
			if !found[dependent] {
				found[dependent], next = true, append(next, dependent)
			}
		}
	}
	return found
}
