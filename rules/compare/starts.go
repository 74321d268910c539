package compare

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/shift"
	"github.com/bakewatch/bakewatch/rules/internal/warmup"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// startsEvidence tells the tests of the sum how instances usually start, and which are cold now.
type startsEvidence struct {
	sumEvidence
	tests      []*evidence       // the main one first
	survey     *shift.Survey     // nil: the events have no durations
	deployment *rules.Deployment // nil once the queries are chosen
	past       *warmup.Past      // nil: there is nothing to read
	fleet      warmup.Fleet

	measured       []*evidence // the tests that have the first measures. A further one is the mean
	isFleetQueried bool
	note           string
}

func withStarts(d rules.Deployment, sum sumEvidence, survey *shift.Survey, tests ...*evidence) sumEvidence {
	if c := tests[0]; c.Settings.WarmUpSource == "" || c.warmUp.Duration == 0 || survey == nil && c.Starts == nil {
		return sum
	}
	return &startsEvidence{sumEvidence: sum, survey: survey, deployment: &d, tests: slices.DeleteFunc(tests, func(t *evidence) bool { return t == nil })}
}

// NextBaselineRequest implements rules.EvidenceNeedingBaseline.
func (e *startsEvidence) NextBaselineRequest() (rules.BaselineRequest, bool) {
	if e.past != nil {
		return e.past.NextRequest()
	}
	return e.sumEvidence.NextBaselineRequest()
}

// LearnBaseline implements rules.EvidenceNeedingBaseline. Starts come last, because they are measured at the tests' cutoffs.
func (e *startsEvidence) LearnBaseline(results [][]rules.QueryResult, excluded []rules.TimeRange) {
	if e.past != nil {
		e.past.Learn(slices.Concat(results...), excluded)
		return
	}
	e.sumEvidence.LearnBaseline(results, excluded)
	if _, hasMore := e.sumEvidence.NextBaselineRequest(); hasMore {
		return
	}
	e.chooseMeasures()
	main := e.tests[0]
	hasPast := len(e.fleet.Measures) > 0 && (main.history.hadSeries || e.hasMean())
	if hasPast && main.Settings.WarmUpSource == rules.WarmUpFromStarts && e.deployment.Strategy != rules.StrategyFeatureToggle { // a toggle starts no instance
		e.past = e.fleet.NewPast(*e.deployment)
	}
}

func (e *startsEvidence) chooseMeasures() {
	main := e.tests[0]
	if e.survey == nil {
		e.fleet.Source, e.measured = main.Starts, e.tests[:1]
		return
	}
	s := &warmup.Source{Scope: main.Scope, Settings: &main.Settings, Total: e.survey.Requests}
	for _, t := range e.tests {
		if m, ok := e.survey.MeasureOfTail(cmp.Or(t.history.cutoff, t.Distribution.FixedCutoff)); ok && !t.history.isCutoffUnknown() {
			s.Measures, e.measured = append(s.Measures, m), append(e.measured, t)
		}
	}
	if m, ok := e.survey.MeasureOfMean(); ok {
		s.Measures = append(s.Measures, m)
	}
	e.fleet.Source = s
}

func (e *startsEvidence) hasMean() bool { return len(e.fleet.Measures) > len(e.measured) }

// FurtherQueries returns what to ask after the rule's own queries. It is called once, after the baseline.
func (e *startsEvidence) FurtherQueries() (queries []rules.Query) {
	if more, is := e.sumEvidence.(interface{ FurtherQueries() []rules.Query }); is {
		queries = slices.Clip(more.FurtherQueries())
	}
	if e.isFleetQueried = len(e.fleet.Measures) > 0; e.isFleetQueried {
		queries = append(queries, e.fleet.Queries(promql.DeployedVersionArm(*e.deployment))...)
	}
	e.deployment = nil
	return queries
}

// learnHabits gives a test without a measure of its own the habit of the mean.
func (e *startsEvidence) learnHabits() {
	var ofMean warmup.Habit
	if e.past != nil && e.hasMean() {
		ofMean = e.past.Habit(len(e.measured), warmup.MeanShare)
	}
	if e.hasMean() {
		e.fleet.Duration = max(time.Duration(e.tests[0].Settings.WarmUpDuration), ofMean.Duration)
	}
	for _, t := range e.tests {
		t.startJudge()
		habit := warmup.Habit{Share: 1, Duration: ofMean.Duration}
		if i := slices.Index(e.measured, t); i >= 0 && e.past != nil {
			habit = e.past.Habit(i, t.usualNull())
		}
		t.learnHabit(habit)
		e.fleet.Duration = max(e.fleet.Duration, t.warmUp.Duration)
		t.starts.meanDuration = ofMean.Duration
	}
	if e.past != nil && e.past.Err != nil {
		e.note = " Earlier starts are unknown. " + rules.DescribeQueryError(e.past.Err)
	}
	e.past = nil
}

// AddQueryResultsAndEvaluate implements rules.Evidence.
func (e *startsEvidence) AddQueryResultsAndEvaluate(at time.Time, got []rules.QueryResult) rules.Evaluation {
	if !e.isFleetQueried || len(got) == 0 {
		return e.sumEvidence.AddQueryResultsAndEvaluate(at, got)
	}
	if e.tests[0].judge == nil {
		e.learnHabits()
	}
	if at.After(e.tests[0].lastResultAt) {
		e.fleet.Add(at, got[len(got)-1])
		e.markCold()
	}
	result := e.sumEvidence.AddQueryResultsAndEvaluate(at, got[:len(got)-1])
	if result.Reason += e.note; e.fleet.Err != nil {
		result.Reason += " Instances that warm up can't be told from the others. " + rules.DescribeQueryError(e.fleet.Err)
	} else if e.tests[0].starts.cold.IsAlone && e.tests[0].isUnusual(e.tests[0].windowCountsOfArm(versionArmIndex)) {
		result.Reason += " Instances that have just started don't count until they are warm."
	}
	return result
}

func (e *startsEvidence) markCold() {
	var ofMean warmup.Cold
	if e.hasMean() {
		ofMean = e.fleet.Cold(len(e.measured), warmup.MeanShare)
	}
	startedAt, isReplaced := e.fleet.Replaced()
	tolerated := 0.0
	for _, t := range e.tests {
		s := &t.starts
		if s.cold, s.replacedAt = (warmup.Cold{}), (time.Time{}); isReplaced {
			s.replacedAt = startedAt
		}
		if i := slices.Index(e.measured, t); i >= 0 {
			s.cold = e.fleet.Cold(i, t.usualNull())
		} else if ofMean.IsAlone {
			s.cold = warmup.Cold{OfTotal: 1, OfBad: 1}
		}
		for _, c := range []warmup.Cold{s.cold, ofMean} {
			if c.IsAlone {
				tolerated = max(tolerated, c.OfTotal)
			}
		}
	}
	for _, t := range e.tests {
		if t.starts.isInDoubt = e.fleet.IsInDoubt(); t.unfinishedStep.evaluations == 0 {
			t.starts.coldShare = 0
		}
		t.starts.coldShare = max(t.starts.coldShare, tolerated)
	}
}

// NewStartsSource returns the Config.Starts for a pair whose part is bad.
func (c CounterPair) NewStartsSource(settings *rules.RuleSettings) *warmup.Source {
	counter := func(s *promql.Selector) warmup.Counter {
		return func(arm promql.ComparisonArm, by []string) string {
			return c.Scope.SeriesOfArm(s, arm).AggregatedExpr("sum", by...)
		}
	}
	return &warmup.Source{Scope: c.Scope, Settings: settings, Total: counter(c.Whole), Measures: []warmup.Measure{{Counter: counter(c.Part)}}}
}
