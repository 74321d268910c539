package bakewatch

import (
	"testing"

	"github.com/bakewatch/bakewatch/cmd/benchmark/simulator"
	"github.com/bakewatch/bakewatch/rules"
)

// simulateTestWatch returns when Bakewatch has an alarm (0: never), and what became of the watch.
func simulateTestWatch(c simulator.DeploymentCase) (secondsToAlarm int, end WatchOutcome) {
	service := simulator.NewSimulatedService(c, 5, 1)
	watch := NewSimulatedWatchFactory([]*simulator.ServiceHistory{service.ServiceHistory})(c)
	for _, s := range service.SimulateDeployment(c.ErrorRateFactor, c.Control) {
		if watch.ObserveAndCheckAlarm(s) {
			return s.SecondsSinceDeployment, watch.Outcome()
		}
	}
	return 0, watch.Outcome()
}

func TestBadVersionIsRolledBackOrAskedAbout(t *testing.T) {
	for _, control := range simulator.ControlKindsToBenchmark() {
		alarm, end := simulateTestWatch(simulator.DeploymentCase{RequestsPerSecond: 100, HealthyErrorRate: 0.01, ErrorRateFactor: 20, NoiseKind: simulator.NoiseClean, Control: control})
		if alarm == 0 || alarm > 60 {
			t.Errorf("%s: alarm after %ds", control, alarm)
		}
		if oldVersionRuns := control.OldToNewTrafficRatio() > 0; end.RolledBackWithoutAsking != oldVersionRuns {
			t.Errorf("%s: rolled back without asking: %v", control, end.RolledBackWithoutAsking)
		}
	}
}

func TestHealthyVersionPasses(t *testing.T) {
	for _, control := range simulator.ControlKindsToBenchmark() {
		alarm, end := simulateTestWatch(simulator.DeploymentCase{RequestsPerSecond: 100, HealthyErrorRate: 0.001, ErrorRateFactor: 1, NoiseKind: simulator.NoiseClean, Control: control})
		if alarm != 0 || !end.Passed {
			t.Errorf("%s: alarm after %ds, %+v", control, alarm, end)
		}
	}
}

func TestWithoutEnoughDataNothingIsRolledBackOrPasses(t *testing.T) {
	for name, test := range map[string]struct {
		requestsPerSecond float64
		noise             simulator.NoiseKind
		want              rules.Verdict
	}{
		"no scrapes":          {10, simulator.NoisePrometheusAlwaysDown, rules.VerdictNoData},
		"no requests":         {10, simulator.NoiseNoNewVersionTraffic, rules.VerdictLowTraffic},
		"hardly any requests": {0.001, simulator.NoiseClean, rules.VerdictLowTraffic},
	} {
		alarm, end := simulateTestWatch(simulator.DeploymentCase{RequestsPerSecond: test.requestsPerSecond, HealthyErrorRate: 0.001, ErrorRateFactor: 1, NoiseKind: test.noise, Control: simulator.ControlNone})
		if alarm != 0 || end.Passed || end.VerdictOfUnhealthyRuleAtBakeEnd != test.want {
			t.Errorf("%s: alarm after %ds, %+v", name, alarm, end)
		}
	}
}

func BenchmarkBake(b *testing.B) {
	for _, c := range []simulator.DeploymentCase{
		{RequestsPerSecond: 1, HealthyErrorRate: 0.001, ErrorRateFactor: 1, NoiseKind: simulator.NoiseSmallErrorClusters},
		{RequestsPerSecond: 1, HealthyErrorRate: 0.001, ErrorRateFactor: 1, NoiseKind: simulator.NoiseSmallErrorClusters, Control: simulator.ControlOldVersionSameTraffic},
		{RequestsPerSecond: 100, HealthyErrorRate: 0.01, ErrorRateFactor: 1, NoiseKind: simulator.NoiseDrift, Control: simulator.ControlOtherService},
	} {
		service := simulator.NewSimulatedService(c, 1, 1)
		startRun := NewDetectorFactory(service.ServiceHistory)
		scrapes := service.SimulateDeployment(1, c.Control)
		b.Run(c.String(), func(b *testing.B) {
			b.ReportAllocs()
			for range b.N {
				run := startRun(c)
				for _, s := range scrapes {
					run.ObserveAndCheckAlarm(s)
				}
			}
		})
	}
	service := simulator.NewSimulatedService(simulator.DeploymentCase{RequestsPerSecond: 1, HealthyErrorRate: 0.001, NoiseKind: simulator.NoiseSmallErrorClusters}, 1, 1)
	b.Run("history", func(b *testing.B) {
		for range b.N {
			NewDetectorFactory(service.ServiceHistory)
		}
	})
}
