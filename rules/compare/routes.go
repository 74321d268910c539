package compare

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eprocess"
	"github.com/bakewatch/bakewatch/rules/internal/routes"
)

func (c *Config) judgesRoutes() bool {
	return c.Routes != nil && c.Settings.JudgesRoutes && c.testsForHigherBadShare() && len(c.controlKinds(rules.Deployment{})) > 0
}

func (c *Config) routesConfig(deployedAt time.Time) *routes.Config {
	return &routes.Config{Source: c.Routes, Settings: &c.Settings, DeployedAt: deployedAt, EvaluationsPerStep: c.evaluationsPerStep()}
}

func (h *historyLoader) appendCutoff(cutoffs []float64) []float64 {
	if h.isCutoffUnknown() {
		return cutoffs
	}
	return append(cutoffs, cmp.Or(h.cutoff, h.config.Routes.FixedCutoff))
}

func (e *judge) learnRoutes(past *picture.Past) {
	if !e.judgesRoutes() || past.ComparisonErr != nil {
		return
	}
	var cutoffs []float64
	for _, t := range e.tests() {
		cutoffs = t.history.appendCutoff(cutoffs)
	}
	config := e.routesConfig(e.deployedAt())
	config.Controls = kindsOf(e.controls)
	e.splits = routes.NewSplits(config, past, cutoffs)
	if len(e.splits) > 0 {
		for _, t := range e.tests() {
			t.mix = e.splits[0].NewMix()
		}
	}
}

func (e *judge) addToRoutes(at time.Time) {
	main := e.atPlanCutoff
	if len(e.splits) == 0 || !main.lastStatus.IsCounted {
		return
	}
	unknown := eprocess.WarmUp{Duration: time.Duration(main.Settings.WarmUpDuration)}
	step := routes.Step{
		At: at, Judge: main.judge.Config(), Counts: main.lastCounts,
		Tolerance: main.toleranceOfLastStep(), LeastTolerance: unknown.ToleranceAt(main.warmUpAge() - main.stepDuration()),
	}
	for _, s := range e.splits {
		s.Count(step)
	}
}

// LeadingPart returns the route whose test the last evaluation rests on, and the evaluation with its counts; empty: the sum.
func (e *judge) LeadingPart(last rules.Evaluation) (name string, narrowed rules.Evaluation) {
	if e.leader == nil {
		return "", last
	}
	return e.leader.Name(), e.leader.Narrow(last)
}

// atUsualMix returns the counts that the sum is compared by. A limit and the reason keep the real ones.
func (e *evidence) atUsualMix(c evaluationCounts) evaluationCounts {
	e.lastCounts = c.byArm
	if e.mix == nil {
		return c
	}
	adjusted := evaluationCounts{c.at, slices.Clone(c.byArm)}
	e.mix.Adjust(e.history.appendCutoff(nil)[0], adjusted.byArm)
	e.lastExcused = c.byArm[versionArmIndex].Bad - adjusted.byArm[versionArmIndex].Bad
	return adjusted
}

func (e *evidence) shareSinceWarmUp() float64 {
	c := e.countsSinceWarmUp
	return eprocess.Counts{Total: c.Total, Bad: min(c.Total, c.Bad+e.excusedSinceWarmUp)}.BadShare()
}

// usualRequests returns how many a window had before the deployment. Idle evaluations are no lost traffic.
func (e *evidence) usualRequests() float64 {
	return e.warmUpStart.serviceTraffic.eventsPerEvaluation * e.busyInWindow
}

// Testify implements guard.Witness.
func (e *judge) Testify(c *guard.Case) {
	c.IsWritten = c.IsWritten || e.atPlanCutoff.breaksLimit()
	c.HasOwnClock = c.IsWritten && e.Settings.HasOwnClock()
	c.AtMax, c.Yardstick = e.atMax(), e.yardstickOfClaim()
	c.Demand = e.demandOfSum()
	c.Demand.Label = e.loneLabel
	if e.leader != nil {
		c.Demand = e.leader.Demand
	}
	c.Demand.Probe = e.loneProbe
}

// demandOfSum is zero unless the last evaluation rests on a share that only the past speaks against.
func (e *judge) demandOfSum() guard.Demand {
	if !e.lastStatus.IsCounted || !e.testsForHigherBadShare() || e.isShiftShown {
		return guard.Demand{}
	}
	f, c := e.judge.Finding(), e.windowCountsOfArm(versionArmIndex)
	if !f.HasNoUsableControl || f.HasFailedTotally || e.isWindowOverLimit() {
		return guard.Demand{}
	}
	return guard.Demand{Window: picture.Level{Sum: c.Bad, Count: c.Total}, UsualRequests: e.usualRequests(), OrdinaryShare: e.judge.Config().History.NullShare}
}
