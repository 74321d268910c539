package compare_test

import (
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/compare"
)

// timingCase is a deployment without a control, of a service with 300 requests in each evaluation. Usually 0.2% fail.
type timingCase struct {
	failures []failurePeriod
	startups []rules.StartupRecord
	limit    *float64
	// In seconds after the deployment; 0: never.
	question, rollback int
}

// failurePeriod is in seconds after the deployment.
type failurePeriod struct {
	from, to int
	share    float64
}

// Shares that stand for other traffic.
const (
	noRequests       = -1
	onlyHealthChecks = -2
)

const bakeSeconds = 1800

func configWithWarmUp() compare.Config {
	c := newTestConfig()
	c.Settings.WarmUpDuration = rules.Duration(5 * time.Minute)
	return c
}

// run returns the times of the question and the rollback, the first forecast of the rollback, and the last evaluation.
func (c timingCase) run(t *testing.T) (question, rollback, forecast int, last rules.Evaluation) {
	s, config := newSimulatedService(0.002, 300), configWithWarmUp()
	config.Limit = c.limit
	s.historyAt = func(at time.Time) counts {
		for _, p := range c.failures {
			switch second := int(at.Sub(deployedAt).Seconds()); {
			case second <= p.from || second > p.to:
			case p.share == noRequests:
				return counts{}
			case p.share == onlyHealthChecks:
				return counts{0, 2}
			default:
				return counts{300 * p.share, 300}
			}
		}
		return s.drawCounts(1)
	}
	e := newEvidenceWithHistory(t, config, newTestDeployment(), s)
	e.(rules.EvidenceUsingStartups).LearnStartups(c.startups)
	for second := 15; second <= bakeSeconds && rollback == 0; second += 15 {
		at := deployedAt.Add(time.Duration(second) * time.Second)
		last = e.AddQueryResultsAndEvaluate(at, append(s.historyAt(at).queryResults(), missingCounts.queryResults()...))
		if last.SequentialTest.EValue < rules.RequiredMeanEValue(0) || last.Attribution.Cause == rules.CauseAffectsAllVersions {
			continue
		}
		if question == 0 {
			question, forecast = second, int(last.AutoRollbackExpectedAt.Sub(deployedAt).Seconds())
		}
		if last.MaxPower == rules.PowerAuto {
			rollback = second
		}
	}
	return question, rollback, forecast, last
}

func TestQuestionAndRollbackComeInTimeAndAsForecast(t *testing.T) {
	type periods = []failurePeriod
	nightlyJob := failurePeriod{-20_400, -19_800, 0.05}
	for name, c := range map[string]timingCase{
		"everything fails":                 {failures: periods{{0, bakeSeconds, 1}}, question: 45, rollback: 60},
		"85% fail":                         {failures: periods{{0, bakeSeconds, 0.85}}, question: 60, rollback: 60},
		"everything fails later":           {failures: periods{{600, bakeSeconds, 1}}, question: 645, rollback: 660},
		"20% fail":                         {failures: periods{{0, bakeSeconds, 0.2}}, question: 240, rollback: 330},
		"20% fail later":                   {failures: periods{{600, bakeSeconds, 0.2}}, question: 660, rollback: 780},
		"20% fail after many clean starts": {failures: periods{{0, bakeSeconds, 0.2}}, startups: []rules.StartupRecord{{CleanInARow: 35}}, question: 45, rollback: 90},
		"cold start after nine clean ones": {failures: periods{{0, 120, 0.2}}, startups: []rules.StartupRecord{{CleanInARow: 9}}},
		"cold start of five minutes":       {failures: periods{{0, 300, 0.2}}, question: 240},
		"the same above a limit":           {failures: periods{{0, 300, 0.2}}, limit: new(0.01), question: 240},
		"the same as an earlier one":       {failures: periods{{0, 300, 0.2}}, startups: []rules.StartupRecord{{ColdSharesByMinute: []float64{0.2, 0.2, 0.2, 0.2, 0, 0}}}},
		"outage as at an earlier start":    {failures: periods{{0, 90, 1}}, startups: []rules.StartupRecord{{ColdSharesByMinute: []float64{1, 0.5, 0, 0, 0, 0}}}},
		"cold start with late traffic":     {failures: periods{{0, 420, noRequests}, {420, 540, 0.2}}},
		"cold start after health checks":   {failures: periods{{0, 600, onlyHealthChecks}, {600, 720, 0.3}, {720, 810, 0.08}}},
		"20% fail after health checks":     {failures: periods{{0, 600, onlyHealthChecks}, {600, bakeSeconds, 0.2}}, question: 840, rollback: 930},
		"all fail after health checks":     {failures: periods{{0, 600, onlyHealthChecks}, {600, bakeSeconds, 1}}, question: 645, rollback: 660},
		"20% fail at a peak of traffic":    {failures: periods{{-3600, 600, onlyHealthChecks}, {600, bakeSeconds, 0.2}}, question: 645, rollback: 780},
		"as bad as the job, on and off":    {failures: periods{nightlyJob, {0, 60, 0.05}, {240, bakeSeconds, 0.05}}, question: 300, rollback: 480},
		"job like last night's":            {failures: periods{nightlyJob, {600, 1200, 0.05}}},
		"much worse than last night's job": {failures: periods{nightlyJob, {600, 1200, 0.3}}, question: 660, rollback: 780},
		"failure after an earlier spike":   {failures: periods{{-1500, -1380, 0.5}, {0, bakeSeconds, 1}}, question: 45, rollback: 60},
		"failure after trouble has ended":  {failures: periods{{-900, 0, 0.5}, {600, bakeSeconds, 1}}, question: 645, rollback: 660},
		"spike at the end of the warm-up":  {failures: periods{{285, 360, 0.3}}, question: 330},
		"spike soon after a cold start":    {failures: periods{{0, 240, 0.3}, {420, 480, 0.1}}, question: 225},
		"limit broken later":               {failures: periods{{600, bakeSeconds, 0.2}}, limit: new(0.03), question: 660, rollback: 675},
		"20% fail hours after an outage":   {failures: periods{{-43_200, -36_000, 1}, {0, bakeSeconds, 0.2}}, question: 240, rollback: 330},
		"trouble from before goes on":      {failures: periods{{-600, bakeSeconds, 0.2}}},
		"trouble from before grows":        {failures: periods{{-600, 0, 0.1}, {0, bakeSeconds, 1}}, question: 45, rollback: 60},
	} {
		t.Run(name, func(t *testing.T) {
			question, rollback, forecast, last := c.run(t)
			if question != c.question || rollback != c.rollback {
				t.Errorf("question after %ds and rollback after %ds, want %d and %d: %s", question, rollback, c.question, c.rollback, last.Reason)
			}
			if rollback > question && forecast != rollback {
				t.Errorf("rollback after %ds, but the question said %ds", rollback, forecast)
			}
			if rollback > 0 && strings.Contains(last.Reason, "before the deployment") {
				t.Errorf("reason: %s", last.Reason)
			}
		})
	}
}

func TestVersionThatFailsInItsSecondWarmUpDoesNotPass(t *testing.T) {
	_, _, _, last := timingCase{failures: []failurePeriod{{0, 1500, onlyHealthChecks}, {1500, 1600, 0.2}}}.run(t)
	if last.BakeEndVerdictIfInconclusive != rules.VerdictInconclusive {
		t.Errorf("%s: %s", last.BakeEndVerdictIfInconclusive, last.Reason)
	}
}

func TestWeakColdStartEndsARunOfCleanOnes(t *testing.T) {
	startups := []rules.StartupRecord{{CleanInARow: 7}}
	for i, step := range []struct {
		share           float64
		wantCleanInARow int
	}{{0, 8}, {0.01, 0}, {0, 0}} {
		_, _, _, last := timingCase{failures: []failurePeriod{{0, 60, step.share}}, startups: startups}.run(t)
		if s := last.Startup; s == nil || s.CleanInARow != step.wantCleanInARow || (s.ColdSharesByMinute != nil) != (step.share > 0) {
			t.Fatalf("start %d: %+v", i, s)
		}
		startups = append(startups, *last.Startup)
	}
}

func TestRollbackTargetThatStartsCleanlyNeedsNoWarmUp(t *testing.T) {
	c := configWithWarmUp()
	c.Limit = new(0.01)
	got, _ := evaluateUntilBreach(newVerificationEvidence(t, c), 3, func(int) []counts { return []counts{{0, 300}} })
	if got.Verdict != rules.VerdictHealthy {
		t.Errorf("%s: %s", got.Verdict, got.Reason)
	}
}

func newEvidenceWithoutHistory(t *testing.T) rules.Evidence {
	s := newSimulatedService(0, 300)
	s.historyAt = func(time.Time) counts { return missingCounts }
	return newEvidenceWithHistory(t, configWithWarmUp(), newTestDeployment(), s)
}

func TestTotalFailureRaisesQuestionWithNothingToCompareWith(t *testing.T) {
	got, breachedAfter := evaluateUntilBreach(newEvidenceWithoutHistory(t), evaluationsPerBake, func(int) []counts { return []counts{{300, 300}, missingCounts} })
	if breachedAfter != 4 || got.MaxPower != rules.PowerAsk || !strings.Contains(got.Reason, "100%") {
		t.Errorf("%s at evaluation %d: %s", got.MaxPower, breachedAfter, got.Reason)
	}
}

func TestColdStartEvidenceFadesWithErrorFreeControl(t *testing.T) {
	e := newEvidenceWithoutHistory(t)
	var got rules.Evaluation
	for i := range evaluationsPerBake {
		version := counts{0, 300}
		if i < 16 {
			version.bad = 90
		}
		got = e.AddQueryResultsAndEvaluate(deployedAt.Add(time.Duration(i+1)*interval), append(version.queryResults(), counts{0, 300}.queryResults()...))
	}
	if got.BakeEndVerdictIfInconclusive != rules.VerdictHealthy {
		t.Errorf("%s with %+v: %s", got.BakeEndVerdictIfInconclusive, got.SequentialTest, got.Reason)
	}
}
