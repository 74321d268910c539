//go:build long

package oracle

import (
	"testing"

	"github.com/bakewatch/bakewatch/cmd/benchmark/simulator"
)

func TestOracleHasFewFalseAlarmsAndMissesNothingObvious(t *testing.T) {
	for _, noise := range []simulator.NoiseKind{simulator.NoiseClean, simulator.NoiseSmallErrorClusters} {
		c := simulator.DeploymentCase{RequestsPerSecond: 10, HealthyErrorRate: 0.01, ErrorRateFactor: 5, NoiseKind: noise}
		const deployments = 10_000
		falseAlarms, missed := 0, 0
		for i := range uint64(deployments) {
			service := simulator.NewSimulatedServiceWithShortHistory(c, 99, i)
			if secondsToAlarmInTest(c, service.SimulateDeployment(1, simulator.ControlNone)) > 0 {
				falseAlarms++
			}
			if i < 500 && secondsToAlarmInTest(c, service.SimulateDeployment(5, simulator.ControlNone)) == 0 {
				missed++
			}
		}
		if falseAlarms > 22 || missed > 0 { // at most 10 are expected; more than 22 have a chance of 1 in 2,000
			t.Errorf("%s: %d false alarms in %d deployments, %d of 500 bad versions missed", noise, falseAlarms, deployments, missed)
		}
	}
}
