package judge

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/ceiling"
	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/rules"
)

// Config says what to evaluate.
type Config struct {
	Plan       *rules.Plan
	Deployment rules.Deployment
	// Build returns one rule for each of the plan's, in their order.
	Build func(rules.Plan) ([]rules.Rule, error)
	// Startups returns how earlier healthy versions started, oldest first; nil: none is known.
	Startups func(ruleName string) []rules.StartupRecord
	// Controls returns those that Bakewatch has started so far; nil: it starts none.
	Controls func() control.Runs
	// VerifiesRollback means that Deployment is the target of a rollback.
	VerifiesRollback bool
	// RollbackBeganAt is also set while one runs. It is zero if a fallback ran instead.
	RollbackBeganAt time.Time
	// With that, DeployedAt is of the version that is rolled back, and Totals what it is known to have cost. They may be nil.
	DeployedAt time.Time
	Totals     *serving.Totals
	// EarlierTotals are those of the release before, if its trouble hadn't ended.
	EarlierTotals *serving.Totals
	// BadUntil is when a bad version last served. It counts up to the end of the rollout. Zero: none did.
	BadUntil time.Time
	// BreachedRules have led to the rollback; none: a person has.
	BreachedRules []string
	// HadStartedWell says that the version which they have rolled back had no trouble at its start.
	HadStartedWell bool
	// SkipsDays lets rules of the picture read less: tests only the last half hour, and plain limits no past.
	SkipsDays bool
	SkipsPast bool // all of it
	// CurveBeforeRollback returns the curve that a rule of a Watch goes on with; nil: all begin anew.
	CurveBeforeRollback func(ruleName string) *rules.Curve
}

// Plan is the evidence of a plan's rules about one deployment.
type Plan struct {
	Rules                     []*Rule // in the order of the plan
	FalseAlarms               rules.Probability
	release                   course.Release
	grid                      Grid
	accepted                  map[string]ceiling.List // by rule
	verifiesRollback          bool
	rollbackBeganAt, badUntil time.Time
	controls                  func() control.Runs // may be nil
}

// Start starts the evidence of every rule. If the rules can't be built, for example because another version of
// Bakewatch opened the watch, all of them are broken.
func Start(c Config) *Plan { return c.StartSome(func(rules.RuleSpec) bool { return true }) }

// StartSome is Start for only some of the rules.
func (c Config) StartSome(isWanted func(rules.RuleSpec) bool) *Plan {
	built, err := c.Build(*c.Plan)
	if err == nil && len(built) != len(c.Plan.Rules) {
		err = errors.New("a rule is missing")
	}
	p := &Plan{Rules: make([]*Rule, 0, len(c.Plan.Rules)), FalseAlarms: c.Plan.FalseAlarmRate, release: c.release(), verifiesRollback: c.VerifiesRollback}
	for i, spec := range c.Plan.Rules {
		switch {
		case !isWanted(spec):
		case err != nil:
			p.Rules = append(p.Rules, newBrokenRule(spec, fmt.Errorf("building the plan's rules failed: %w", err)))
		default:
			p.Rules = append(p.Rules, c.startRule(spec, built[i]))
		}
	}
	p.grid, p.controls = GridOf(c.Plan), c.Controls
	p.rollbackBeganAt, p.badUntil = c.RollbackBeganAt, c.BadUntil
	c.startGroups(p.Rules, p.grid.FirstAfter(c.Deployment.OccurredAt).Add(-p.grid.Interval))
	return p
}

func (c Config) release() course.Release {
	return course.ReleaseOf(cmp.Or(c.Plan, &rules.Plan{}), c.Deployment)
}

// Combine returns the current evaluation of every rule, in a new slice. It is the only place where one rule affects
// another. It may be called any number of times for an instant.
//
// whyBehind says, in a sentence, why the rule with this index isn't up to date, which makes it inconclusive; nil or
// empty: it is.
func (p *Plan) Combine(whyBehind func(rule int) string) []rules.Evaluation {
	if p.controls != nil {
		p.release.Controls = p.controls()
	}
	evaluations := make([]rules.Evaluation, len(p.Rules))
	for i, r := range p.Rules {
		behind := ""
		if whyBehind != nil {
			behind = whyBehind(i)
		}
		r.follow(p.accepted[r.Name])
		evaluations[i] = r.current(behind)
	}
	p.awaitRanges(evaluations)
	p.forEachGroup(evaluations, func(group []rules.Evaluation) {
		rules.CombineTestsAndMarkBreaches(group, p.FalseAlarms)
	})
	for _, isShadow := range []bool{false, true} {
		group := make(signs, 0, 8)
		for i, r := range p.Rules {
			if r.IsShadow == isShadow {
				group = append(group, judged{r, &evaluations[i]})
			}
		}
		group.share()
		if !p.verifiesRollback { // no guard excuses a rollback's target: it has to be healthy, whatever the cause
			group.excuseIdleSlot(p.release)
			group.weigh(p.release)
		} else {
			group.weighRecovery()
		}
	}
	p.markGraveHarm(evaluations, func(i int) bool { return whyBehind != nil && whyBehind(i) != "" })
	return evaluations
}

// FollowRollout tells the rules how far the deployment has come, if that is further than its event says. It may run
// beside Baseline.Learn.
func (p *Plan) FollowRollout(rollout rules.Rollout) {
	p.release.Rollout = rollout
	for _, r := range p.Rules {
		if follower, is := As[interface{ FollowRollout(rules.Rollout) }](r); is {
			follower.FollowRollout(rollout)
		}
	}
}

// testGroup names tests that share the plan's false alarms.
type testGroup int

const (
	ownTests testGroup = iota
	shadowTests
	deniedTests
)

func (r *Rule) testGroup() testGroup {
	switch {
	case r.wasDeniedRollbacks:
		return deniedTests
	case r.IsShadow:
		return shadowTests
	}
	return ownTests
}

// forEachGroup keeps shadow rules and those that were denied rollbacks apart, so that they neither add evidence to the others nor use up their false alarms.
func (p *Plan) forEachGroup(evaluations []rules.Evaluation, change func(group []rules.Evaluation)) {
	if !slices.ContainsFunc(p.Rules, func(r *Rule) bool { return r.testGroup() != ownTests }) {
		change(evaluations)
		return
	}
	for _, tests := range []testGroup{ownTests, shadowTests, deniedTests} {
		var group []rules.Evaluation
		var indexes []int
		for i, r := range p.Rules {
			if r.testGroup() == tests {
				group, indexes = append(group, evaluations[i]), append(indexes, i)
			}
		}
		change(group)
		for j, i := range indexes {
			evaluations[i] = group[j]
		}
	}
}
