package compare

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eprocess"
	"github.com/bakewatch/bakewatch/rules/internal/routes"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// RouteSource is the type of Config.Routes.
type RouteSource = routes.Source

// sumEvidence is the tests of all requests together.
type sumEvidence interface {
	rules.EvidenceNeedingBaseline
	rules.EvidenceUsingStartups
	rules.EvidenceWithReferenceServices
	rules.AffectedInstanceLocator
	rules.OnsetDetector
	LimitAlone() rules.Evidence
}

// routedEvidence adds a test for each route to those of the sum.
type routedEvidence struct {
	sumEvidence
	tests  []*evidence // of the sum, the main one first
	splits splitReader
	leader *routes.Finding // nil: the last evaluation rests on the sum
}

func withRoutes(d rules.Deployment, sum sumEvidence, tests ...*evidence) rules.Evidence {
	if splits := tests[0].newSplits(d, false); splits != nil {
		tests = slices.DeleteFunc(tests, func(e *evidence) bool { return e == nil })
		return &routedEvidence{sumEvidence: sum, tests: tests, splits: splitReader{all: splits}}
	}
	return sum
}

func (c *Config) newSplits(d rules.Deployment, verifies bool) []*routes.Split {
	if c.Routes == nil || !c.Settings.JudgesRoutes || !c.testsForHigherBadShare() || len(c.controlKinds(d)) == 0 {
		return nil
	}
	config := &routes.Config{
		Source: c.Routes, Settings: &c.Settings, Scope: c.Scope, Arms: []promql.ComparisonArm{promql.DeployedVersionArm(d)},
		EvaluationsPerStep: c.evaluationsPerStep(), Verifies: verifies,
	}
	if !verifies {
		_, controls, arms := c.findComparisons(d)
		for i, control := range controls {
			config.Arms, config.Controls = append(config.Arms, arms[i]), append(config.Controls, control.kind)
		}
	}
	return routes.NewSplits(config)
}

// NextBaselineRequest implements rules.EvidenceNeedingBaseline.
func (e *routedEvidence) NextBaselineRequest() (rules.BaselineRequest, bool) {
	return e.splits.nextRequest(e.sumEvidence)
}

// LearnBaseline implements rules.EvidenceNeedingBaseline.
func (e *routedEvidence) LearnBaseline(results [][]rules.QueryResult, excluded []rules.TimeRange) {
	var cutoffs []float64
	for _, t := range e.tests {
		cutoffs = t.history.appendCutoff(cutoffs)
	}
	e.splits.learn(e.sumEvidence, results, excluded, cutoffs)
}

// FurtherQueries returns what to ask after the rule's own queries.
func (e *routedEvidence) FurtherQueries() []rules.Query {
	if len(e.splits.all) > 0 {
		for _, t := range e.tests {
			t.mix = e.splits.all[0].NewMix()
		}
	}
	return e.splits.furtherQueries(e.sumEvidence)
}

// AddQueryResultsAndEvaluate implements rules.Evidence.
func (e *routedEvidence) AddQueryResultsAndEvaluate(at time.Time, got []rules.QueryResult) rules.Evaluation {
	main := e.tests[0]
	isNew := at.After(main.lastResultAt)
	result := e.sumEvidence.AddQueryResultsAndEvaluate(at, e.splits.read(got, isNew))
	if e.leader = nil; len(e.splits.all) == 0 || !main.lastStatus.IsCounted {
		return result
	}
	if isNew && e.splits.queryCount > 0 {
		unknown := eprocess.WarmUp{Duration: time.Duration(main.Settings.WarmUpDuration)}
		step := routes.Step{
			At: at, Judge: main.judge.Config(), Counts: main.lastCounts,
			Tolerance: main.toleranceOfLastStep(), LeastTolerance: unknown.ToleranceAt(main.warmUpAge() - main.stepDuration()),
		}
		for _, s := range e.splits.all {
			s.Count(step)
		}
	}
	if result.SequentialTest != nil {
		e.addRoutes(&result)
	}
	return result
}

// Onset implements rules.OnsetDetector.
func (e *routedEvidence) Onset() (time.Time, bool) {
	if e.leader != nil {
		return e.leader.Onset()
	}
	return e.sumEvidence.Onset()
}

// LeadingPart returns the route whose test the last evaluation rests on, and the evaluation with its counts; empty: the sum.
func (e *routedEvidence) LeadingPart(last rules.Evaluation) (name string, narrowed rules.Evaluation) {
	if e.leader == nil {
		return "", last
	}
	return e.leader.Name(), e.leader.Narrow(last)
}

func (e *routedEvidence) locator() rules.AffectedInstanceLocator {
	if e.leader != nil {
		return e.leader.Locator()
	}
	return e.sumEvidence
}

// InstanceEventCountQueries implements rules.AffectedInstanceLocator.
func (e *routedEvidence) InstanceEventCountQueries(d rules.Deployment, span rules.Duration) []rules.Query {
	return e.locator().InstanceEventCountQueries(d, span)
}

// ReadInstanceEventCounts implements rules.AffectedInstanceLocator.
func (e *routedEvidence) ReadInstanceEventCounts(got []rules.QueryResult) (rules.InstanceEventCountsByVersion, error) {
	return e.locator().ReadInstanceEventCounts(got)
}

// atUsualMix returns the counts that the sum is compared by. A limit and the reason keep the real ones.
func (e *evidence) atUsualMix(c evaluationCounts) evaluationCounts {
	if e.lastCounts = c.byArm; e.mix == nil {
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

// isThinnedOut is for a mix that changed where no label shows it.
func (e *evidence) isThinnedOut(f eprocess.Finding) bool {
	c := e.windowCountsOfArm(versionArmIndex)
	return e.testsForHigherBadShare() && f.HasNoUsableControl && !f.HasFailedTotally && (e.Limit == nil || c.BadShare() <= *e.Limit) &&
		routes.IsThinnedOut(c, e.usualRequests(), e.judge.Config().History.NullShare)
}
