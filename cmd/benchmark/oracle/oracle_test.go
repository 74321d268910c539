package oracle

import (
	"testing"

	"github.com/bakewatch/bakewatch/cmd/benchmark/simulator"
)

// secondsToAlarmInTest returns when the oracle has an alarm; 0: never.
func secondsToAlarmInTest(c simulator.DeploymentCase, scrapes []simulator.ScrapeDelta) int {
	run := NewOracle(c)
	for _, s := range scrapes {
		if run.ObserveAndCheckAlarm(s) {
			return s.SecondsSinceDeployment
		}
	}
	return 0
}

func TestOracleIsFastButWaitsForEvidence(t *testing.T) {
	const noRequests = -1
	c := simulator.DeploymentCase{HealthyErrorRate: 0.01, ErrorRateFactor: 20}
	clustered := c
	clustered.NoiseKind = simulator.NoiseLargeErrorClusters
	for name, test := range map[string]struct {
		c       simulator.DeploymentCase
		percent int // of 200 requests in each scrape fail
		want    int
	}{
		"no requests":                 {c, noRequests, 0},
		"usual errors":                {c, 1, 0},
		"many errors":                 {c, 20, 15},
		"many errors, maybe clusters": {clustered, 20, 30},
	} {
		t.Run(name, func(t *testing.T) {
			var scrapes []simulator.ScrapeDelta
			for i := range simulator.ScrapesPerMinute {
				s := simulator.ScrapeDelta{SecondsSinceDeployment: (i + 1) * simulator.ScrapeIntervalSeconds}
				if test.percent != noRequests {
					s.NewVersionCounts = simulator.RequestCounts{Total: 200, Bad: 2 * test.percent}
				}
				scrapes = append(scrapes, s)
			}
			if got := secondsToAlarmInTest(test.c, scrapes); got != test.want {
				t.Errorf("alarm after %ds, want %ds", got, test.want)
			}
		})
	}
}
