package compare_test

import (
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// People who are asked first must be able to rely on the time that they are told.
func TestAutomaticRollbackComesWhenItWasForecast(t *testing.T) {
	c := newTestConfig()
	c.Settings.WarmUpDuration = rules.Duration(5 * time.Minute)
	s := newSimulatedService(0.002, 300)
	e := newEvidenceWithHistory(t, c, newTestDeployment(), s)
	var forecast time.Time
	for k := range evaluationsPerBake {
		at := deployedAt.Add(time.Duration(k+1) * interval)
		got := append(counts{60, 300}.queryResults(), missingCounts.queryResults()...)
		evaluation := e.AddQueryResultsAndEvaluate(at, got)
		if evaluation.SequentialTest.EValue < rules.RequiredMeanEValue(0) {
			continue
		}
		if evaluation.MaxPower == rules.PowerAuto {
			if forecast.IsZero() || at.Sub(forecast).Abs() > interval {
				t.Errorf("may roll back at %s, the first forecast was %s", at, forecast)
			}
			return
		}
		if forecast.IsZero() {
			forecast = evaluation.AutoRollbackExpectedAt
		}
	}
	t.Error("never sure")
}
