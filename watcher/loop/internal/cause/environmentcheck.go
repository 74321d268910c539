package cause

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/internal/evaluate"
	"github.com/bakewatch/bakewatch/internal/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/servicehealth"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
)

// environmentCheck compares an environment's services with how they were before some trouble. Watches share it
// if they are breached at the same instant of the same schedule, by trouble that began at about the same time.
type environmentCheck struct {
	environment           string
	troubleSince          time.Time
	evaluationInstant     time.Time
	evaluationInterval    time.Duration
	isQueryRunning        bool
	wasServerAway         bool
	otherWatches          otherWatchesWait
	dependentsByService   map[string][]string // the services that name it in depends_on
	dependenciesByService map[string][]string
	// neighbors has no ties. A service is there once for each period that is compared.
	neighbors []picture.Neighbor
}

const (
	// sameTroubleTolerance is how far apart services may get worse and still suffer from the same.
	sameTroubleTolerance = 15 * time.Minute
	// maxEnvironmentCheckDuration keeps a slow Prometheus from delaying rollbacks.
	maxEnvironmentCheckDuration = 5 * time.Second
)

func (c *environmentCheck) updateAndCheckIfComplete(now time.Time) bool {
	return c.otherWatches.updateAndCheckIfOver(now) && !c.isQueryRunning
}

// findOrStartEnvironmentCheck returns the round's check of the same trouble.
func (f *Finder) findOrStartEnvironmentCheck(h *lanes.State, rule *evaluate.Progress, a rules.Evaluation) *environmentCheck {
	periods, since := f.periodsToCompare(h.ID.Environment, a)
	f.checks = slices.DeleteFunc(f.checks, func(c *environmentCheck) bool {
		return a.EvaluatedInstant.Sub(c.evaluationInstant) > sameTroubleTolerance
	})
	s := rule.Watch
	tickAt := a.EvaluatedInstant.Add(s.Delay)
	for _, c := range slices.Backward(f.checks) {
		isOfThisRound := c.evaluationInterval == s.Interval && c.evaluationInstant.Equal(a.EvaluatedInstant) && c.otherWatches.tickAt.Equal(tickAt)
		if c.environment == h.ID.Environment && isOfThisRound && c.troubleSince.Sub(since).Abs() <= sameTroubleTolerance {
			return c
		}
	}
	own := f.PlansInEnvironment(h.ID.Environment)
	watchedElsewhere, unwatchedElsewhere := f.Lanes.ForeignPlans(h.ID.Environment, own)
	c := &environmentCheck{
		environment: h.ID.Environment, troubleSince: since, evaluationInstant: a.EvaluatedInstant, evaluationInterval: s.Interval,
		otherWatches: f.newOtherWatchesWait(h, rule, tickAt), dependentsByService: map[string][]string{}, dependenciesByService: map[string][]string{},
	}
	f.checks = append(f.checks, c)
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
	f.startEnvironmentQuery(c, comparisons, min(s.Interval, maxEnvironmentCheckDuration))
	return c
}

// periodsToCompare returns when the trouble began, and which times to compare. During a shared outage, that is
// when the outage began. Services then count as affected until the rules have forgotten the outage:
// otherwise all would be rolled back right after it ended.
func (f *Finder) periodsToCompare(environment string, a rules.Evaluation) (periods []servicehealth.ComparedPeriods, since time.Time) {
	survey, since := f.surveyEnvironment(environment, f.Loop.Now()), a.Attribution.BeganAt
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
func (f *Finder) startEnvironmentQuery(c *environmentCheck, comparisons []servicehealth.Comparison, timeout time.Duration) {
	if len(comparisons) == 0 {
		return
	}
	c.isQueryRunning = true
	f.Loop.Go(func() {
		neighbors := make([][]picture.Neighbor, len(comparisons))
		away := make([]bool, len(comparisons))
		var querying sync.WaitGroup
		for i, comparison := range comparisons {
			querying.Go(func() { neighbors[i], away[i] = f.readNeighbors(comparison, c.evaluationInstant, timeout) })
		}
		querying.Wait()
		f.Loop.Send(func(ctx context.Context) {
			c.isQueryRunning, c.neighbors, c.wasServerAway = false, slices.Concat(neighbors...), slices.Contains(away, true)
			f.Rounds.Resume(ctx)
		})
	})
}

func (f *Finder) readNeighbors(c servicehealth.Comparison, at time.Time, timeout time.Duration) (neighbors []picture.Neighbor, wasServerAway bool) {
	defer func() {
		if p := recover(); p != nil {
			f.Loop.Log.Error("comparing the other services panicked", "cause", fmt.Sprint(p))
		}
	}()
	ctx, cancel := context.WithTimeout(f.Loop.Ctx, timeout)
	defer cancel()
	results := f.Queries.Sampler.QueryInstant(ctx, at, c.Queries)
	for _, r := range results {
		if r.Err != nil {
			f.Loop.Log.Warn("the other services couldn't be compared, so only other watches can show a shared outage", "err", r.Err)
		}
	}
	return c.ReadNeighbors(results), slices.ContainsFunc(results, evaluate.IsServerAway)
}

func (c *environmentCheck) addDependents(plans []rules.Plan) {
	for i := range plans {
		c.dependenciesByService[plans[i].Service] = append(c.dependenciesByService[plans[i].Service], plans[i].DependsOn...)
		for _, needed := range plans[i].DependsOn {
			c.dependentsByService[needed] = append(c.dependentsByService[needed], plans[i].Service)
		}
	}
}

// servicesDependingOn returns the services that name this one in depends_on, directly or through others.
func (c *environmentCheck) servicesDependingOn(service string) map[string]bool {
	return reachable(service, c.dependentsByService)
}

func reachable(service string, links map[string][]string) map[string]bool {
	found := map[string]bool{}
	for next := []string{service}; len(next) > 0; next = next[1:] {
		for _, linked := range links[next[0]] {
			if !found[linked] {
				found[linked], next = true, append(next, linked)
			}
		}
	}
	return found
}

// neighborsOf returns the other services, with their ties to this one.
func (c *environmentCheck) neighborsOf(service string) (all []picture.Neighbor) {
	callers, dependencies := c.servicesDependingOn(service), reachable(service, c.dependenciesByService)
	for _, n := range c.neighbors {
		if n.Name != service {
			n.Tie = picture.Tie{IsDependency: dependencies[n.Name], IsCaller: callers[n.Name]}
			all = append(all, n)
		}
	}
	return all
}

// findWitnesses returns the sorted names of the neighbors that show something. Callers don't count: they suffer from the service.
func findWitnesses(neighbors []picture.Neighbor, shows func(picture.Change) bool) (names []string) {
	for _, n := range neighbors {
		if !n.Tie.IsCaller && slices.ContainsFunc(n.Changes, shows) {
			names = append(names, n.Name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
