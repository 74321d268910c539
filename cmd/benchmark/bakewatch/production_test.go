package bakewatch

import (
	"fmt"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/cmd/benchmark/simulator"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eprocess"
)

func TestBenchmarkJudgesLikeTheProductionRule(t *testing.T) {
	for _, control := range []simulator.ControlKind{simulator.ControlNone, simulator.ControlOldVersionSameTraffic} {
		for _, c := range []simulator.DeploymentCase{
			{RequestsPerSecond: 1, HealthyErrorRate: 0.001, ErrorRateFactor: 20, NoiseKind: simulator.NoiseClean},
			{RequestsPerSecond: 10, HealthyErrorRate: 0.01, ErrorRateFactor: 5, NoiseKind: simulator.NoiseSmallErrorClusters},
			{RequestsPerSecond: 10, HealthyErrorRate: 0.01, ErrorRateFactor: 1, NoiseKind: simulator.NoiseBlips},
			{RequestsPerSecond: 1000, HealthyErrorRate: 0.001, ErrorRateFactor: 1, NoiseKind: simulator.NoiseDrift},
			{RequestsPerSecond: 10, HealthyErrorRate: 0.01, ErrorRateFactor: 1, NoiseKind: simulator.NoiseOutageOfAllServices},
			{RequestsPerSecond: 10, HealthyErrorRate: 0.01, ErrorRateFactor: 10, NoiseKind: simulator.NoiseMissedScrapes},
		} {
			c.Control = control
			t.Run(c.String(), func(t *testing.T) {
				service := simulator.NewSimulatedService(c, 8, 1)
				d := CountsAroundDeployment{
					EvaluationInterval: simulator.ScrapeIntervalSeconds * time.Second,
					HistoryByMinute:    toEprocessCountsList(service.ServiceHistory.CountsByMinute), RecentHistory: toEprocessCountsList(service.ServiceHistory.LastDayCountsByScrape),
				}
				evidence := d.newProductionEvidence([]rules.StartupRecord{{CleanInARow: 40}})
				benchmark := newSimulatedRule(control, learnHistory(service.ServiceHistory), learnedHistory{})
				for i, scrape := range service.SimulateDeployment(c.ErrorRateFactor, control) {
					d.NewVersion, d.OldVersion = append(d.NewVersion, eprocess.MissingCounts), append(d.OldVersion, eprocess.MissingCounts)
					if !scrape.IsMissing {
						d.NewVersion[i], d.OldVersion[i] = toEprocessCounts(scrape.NewVersionCounts), toEprocessCounts(scrape.OldVersionCounts)
					}
					want := d.evaluate(evidence, i)
					var have rules.Evaluation
					benchmark.observeScrape(scrape)
					benchmark.fillEvaluation(&have)
					if scrape.IsMissing { // the rule returns "no data", the benchmark repeats its last evaluation
						continue
					}
					if a, b := formatEvaluationForTest(want), formatEvaluationForTest(have); a != b {
						t.Fatalf("after %ds:\nproduction: %s\nbenchmark:  %s", scrape.SecondsSinceDeployment, a, b)
					}
				}
			})
		}
	}
}

func formatEvaluationForTest(e rules.Evaluation) string {
	return fmt.Sprintf("%s, at the end of the bake %s, proven healthy: %v, may %s, e-value %.6g, cause %s", e.Verdict, e.BakeEndVerdictIfInconclusive, e.IsProvenHealthy,
		min(e.MaxPower, e.Attribution.Cause.MaxPower()), e.SequentialTest.EValue, e.Attribution.Cause)
}
