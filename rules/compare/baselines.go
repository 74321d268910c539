package compare

import (
	"slices"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eprocess"
)

// NextBaselineRequest implements rules.EvidenceNeedingBaseline. The service's own history comes before those of its references.
func (e *evidence) NextBaselineRequest() (rules.BaselineRequest, bool) {
	if s := e.referenceServiceToLoad(); s != nil {
		request, _ := s.history.NextBaselineRequest()
		markOptional(request.Queries)
		return request, true
	}
	return e.history.NextBaselineRequest()
}

// LearnBaseline implements rules.EvidenceNeedingBaseline.
func (e *evidence) LearnBaseline(results [][]rules.QueryResult, excluded []rules.TimeRange) {
	if s := e.referenceServiceToLoad(); s != nil {
		s.learnHistory(results)
		return
	}
	e.history.LearnBaseline(results, excluded)
}

func (e *evidence) referenceServiceToLoad() *referenceService {
	for _, s := range e.referenceServices {
		if e.history.isComplete() && s.isLearning() {
			return s
		}
	}
	return nil
}

// LearnStartups implements rules.EvidenceUsingStartups.
func (e *evidence) LearnStartups(earlier []rules.StartupRecord) { e.warmUp.EarlierStartups = earlier }

// startJudge turns what is known from before the deployment into the judge's configuration.
func (e *evidence) startJudge() {
	rows, lastHalfHour := e.history.rows, e.history.lastHalfHour
	e.yardstick = e.learnYardstick()
	c := &eprocess.JudgeConfig{TestSettings: e.testSettings(), FewerIsWorse: e.FewerIsWorse, HasReferenceServices: len(e.referenceServices) > 0}
	c.CountsAllErrors, c.HasCourse = e.Settings.Kind == "error-rate", e.Source != nil
	c.History, c.HasHistory = e.history.estimateBaselineAndFreeRows()
	if c.HasHistory {
		e.earlierTrouble = c.History.FindEarlierTrouble(eprocess.SumInGroups(lastHalfHour, e.evaluationsPerStep()), c.RequiredEValue)
		e.followRaisedLevel(rows, &c.History)
	}
	for _, counts := range lastHalfHour {
		e.warmUpStart.serviceTraffic.add(counts)
	}
	c.SmallestRegressionShare = e.addRegressionMargin(c.History.UsualShare)
	if e.Limit != nil {
		c.Limit, c.HasLimit, e.shownNullShare = *e.Limit, true, *e.Limit
		c.MustLimitLast = !e.Settings.ActsAtLimit()
	}
	if e.Rate != nil {
		c.LargeRegressionRate = e.Rate.LargeRegressionRate
	}
	if e.requiresImprovement() {
		c.ApplyRequiredImprovement = e.applyRequiredImprovement
	}
	for i := range e.comparisons {
		if with := &e.comparisons[i]; with.kind == rules.ControlBeforeDeployment || with.kind == rules.ControlLoadTest && with.missingReason == "" {
			with.missingReason = e.addBaselineOrSayWhyNot(c, with)
		}
	}
	for _, control := range e.controls {
		c.ControlBaselines = append(c.ControlBaselines, e.historyOrAssumedBaseline(c))
		c.IsControlFromThePast = append(c.IsControlFromThePast, control.kind == rules.ControlLastWeek)
	}
	for _, s := range e.referenceServices {
		s.estimateBaseline()
	}
	e.judge = eprocess.NewJudge(*c)
}

func (e *evidence) addBaselineOrSayWhyNot(c *eprocess.JudgeConfig, with *comparison) (missingReason string) {
	baseline := c.History
	if with.kind == rules.ControlLoadTest {
		sample, ok := e.ReadLoadTestCounts(e.history.cutoff)
		if !ok {
			return "The load test's summary lacks the needed numbers."
		}
		baseline = eprocess.NewBaselineFromSample(sample, e.addRegressionMargin, c.History, c.HasHistory)
	} else if !c.HasHistory {
		return e.history.missingReason
	}
	shown, testability := baseline, eprocess.ImprovementTestable
	if e.requiresImprovement() {
		shown, testability = baseline.WithRequiredImprovement(e.applyRequiredImprovement)
	}
	if testability != eprocess.ImprovementTestable {
		return e.describeUntestableImprovement(testability, baseline.SampleCounts.BadShare())
	}
	if len(c.Baselines) == 0 {
		e.shownNullShare = shown.NullShare
	}
	c.Baselines, with.baselineCounts = append(c.Baselines, baseline), baseline.SampleCounts
	return ""
}

// historyOrAssumedBaseline falls back on the limit, and then on a guess. The comparison with a control doesn't depend on that.
func (e *evidence) historyOrAssumedBaseline(c *eprocess.JudgeConfig) eprocess.Baseline {
	share := 0.01
	switch {
	case c.HasHistory:
		return c.History
	case e.Limit != nil:
		share = *e.Limit
	case e.Rate != nil:
		share = e.Rate.LargeRegressionRate / 10
	}
	b := eprocess.NewFixedBaseline(share, eprocess.Baseline{}, false)
	b.FewerIsWorse = e.FewerIsWorse
	return b
}

func (e *evidence) comparesWithPast() bool {
	return slices.ContainsFunc(e.comparisons, func(c comparison) bool { return c.kind == rules.ControlBeforeDeployment })
}
