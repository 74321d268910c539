package quality

import (
	"testing"

	"github.com/bakewatch/bakewatch/cmd/benchmark/peers"
	"github.com/bakewatch/bakewatch/cmd/benchmark/simulator"
)

// newTinyTestConfig simulates a few deployments of two services.
func newTinyTestConfig(seed uint64, workers int) Config {
	return Config{Seed: seed, WorkerCount: workers, ChooseDeploymentCountsForControl: func(s ServiceProfile, _ simulator.ControlKind) (healthy, bad int) {
		if s.RequestsPerSecond == 10 && s.HealthyErrorRate == 0.01 && (s.Noise == simulator.NoiseClean || s.Noise == simulator.NoiseMissedScrapes) {
			return 60, 1
		}
		return 0, 0
	}}
}

func TestMedianDelayCountsMissesAsLongest(t *testing.T) {
	tally := &AlarmTally{}
	for _, scrape := range []int{3, 4, 9, 0, 0} {
		tally.addOutcome(deploymentOutcome{alarmScrapeNumber: scrape, rollbackWithoutAskingScrapeNumber: scrape})
	}
	if delay, ok := tally.MedianAlarmDelaySeconds(); !ok || delay != 9*simulator.ScrapeIntervalSeconds || tally.MissedShare() != 0.4 || tally.AlarmsPer1000() != 600 {
		t.Errorf("median %g (%v), missed %g, %g alarms in 1,000", delay, ok, tally.MissedShare(), tally.AlarmsPer1000())
	}
	tally.addOutcome(deploymentOutcome{})
	if delay, ok := tally.MedianAlarmDelaySeconds(); ok {
		t.Errorf("median %g although half are missed", delay)
	}
}

func TestEveryToolIsTunedForEveryService(t *testing.T) {
	for _, tool := range tunableTools {
		for _, rate := range simulator.RequestRatesToBenchmark() {
			for _, p0 := range simulator.HealthyErrorRatesToBenchmark() {
				if _, ok := tunedSettings[tuningKey{tool.ToolName, rate, p0}]; !ok {
					t.Errorf("%s has no setting for %g/s and an error rate of %g", tool.ToolName, rate, p0)
				}
			}
		}
	}
}

func TestTuningChoosesTheFastestWithFewEnoughFalseAlarms(t *testing.T) {
	trials := []settingTrial{
		{peers.ToolSetting{LimitFactor: 1}, 9, 10},
		{peers.ToolSetting{LimitFactor: 2}, 4, 30},
		{peers.ToolSetting{LimitFactor: 3}, 2, 20},
		{peers.ToolSetting{LimitFactor: 4}, 0, 90},
	}
	if got := chooseBestTrial(trials, 4); got.LimitFactor != 3 {
		t.Errorf("chose %+v", got)
	}
	if got := chooseBestTrial(trials[:2], 3); got.LimitFactor != 2 {
		t.Errorf("if all have too many, chose %+v", got)
	}
}
