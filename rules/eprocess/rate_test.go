package eprocess

import (
	"math"
	"math/rand/v2"
	"testing"
)

// weekOfRestarts returns a row for each minute of a week. The totals are pod-seconds.
func weekOfRestarts(pods float64, restartsByMinute map[int]float64) []Counts {
	minutes := make([]Counts, 7*minutesPerDay)
	for i := range minutes {
		minutes[i] = Counts{Total: 60 * pods, Bad: restartsByMinute[i]}
	}
	return minutes
}

func TestRateBaselineIsAboveZeroWithoutRestarts(t *testing.T) {
	const seconds = 3 * 7 * 86400.0
	baseline, ok := EstimateRateBaseline(weekOfRestarts(3, nil), errorOptions)
	if !ok || baseline.UsualShare != 0.5/(seconds+1) || baseline.StepsPerCluster != 1 || baseline.MaxBlipSteps != 0 {
		t.Errorf("%+v", baseline)
	}
	if baseline.NullShare < baseline.ShareConfidenceBound || baseline.ShareConfidenceBound < 2/seconds || baseline.ShareConfidenceBound > 6/seconds {
		t.Errorf("the null is %v, or %v restarts a week", baseline.NullShare, baseline.NullShare*seconds)
	}
	if _, ok := EstimateRateBaseline(nil, errorOptions); ok {
		t.Error("got a baseline from no rows")
	}
}

// scatterRestarts spreads clusters of restarts over a week, and returns the restarts by minute.
func scatterRestarts(clusters, restartsPerCluster, minutesApart int) map[int]float64 {
	random := rand.New(rand.NewPCG(1, 2))
	restartsByMinute := map[int]float64{}
	for range clusters {
		minute := random.IntN(7*minutesPerDay-60) / rowsPerCrashLoop * rowsPerCrashLoop
		for i := range restartsPerCluster {
			restartsByMinute[minute+i*minutesApart]++
		}
	}
	return restartsByMinute
}

func TestRateBaselineLearnsClusterLength(t *testing.T) {
	for name, test := range map[string]struct {
		restartsByMinute map[int]float64
		stepsPerCluster  int
	}{
		"one by one":                  {scatterRestarts(40, 1, 0), 1},
		"several in a minute":         {scatterRestarts(40, 3, 0), stepsPerMinute},
		"in crash loops":              {scatterRestarts(40, 4, 1), rowsPerCrashLoop * stepsPerMinute},
		"in a few crash loops":        {scatterRestarts(4, 4, 1), rowsPerCrashLoop * stepsPerMinute},
		"one by one, and one cluster": {func() map[int]float64 { at := scatterRestarts(60, 1, 0); at[3] += 2; return at }(), 1},
		"in slow crash loops":         {scatterRestarts(40, 3, 8), 1}, // restarts more than five minutes apart count as unrelated
	} {
		baseline, ok := EstimateRateBaseline(weekOfRestarts(3, test.restartsByMinute), errorOptions)
		if !ok || baseline.StepsPerCluster != test.stepsPerCluster {
			t.Errorf("%s: %d steps per cluster, want %d: %+v", name, baseline.StepsPerCluster, test.stepsPerCluster, baseline)
		}
	}
}

func TestRateBaselineSupportsStepsLongerThanAMinute(t *testing.T) {
	options := errorOptions
	options.StepsPerMinute, options.MinutesPerRow = 0.5, 2
	rows := make([]Counts, 7*minutesPerDay/2)
	for i := range rows {
		rows[i].Total = 360
	}
	for i := range 30 {
		rows[100*i].Bad, rows[100*i+1].Bad, rows[100*i+2].Bad = 1, 1, 1
	}
	if baseline, _ := EstimateRateBaseline(rows, options); baseline.StepsPerCluster != rowsPerCrashLoop {
		t.Errorf("%d steps per cluster: %+v", baseline.StepsPerCluster, baseline)
	}
}

func TestRateBaselineSkipsMissingMinutes(t *testing.T) {
	minutes := weekOfRestarts(3, scatterRestarts(40, 1, 0))
	withoutGaps, _ := EstimateRateBaseline(minutes, errorOptions)
	for i := range minutes {
		if i%2 == 0 {
			minutes[i] = MissingCounts
		}
	}
	withGaps, ok := EstimateRateBaseline(minutes, errorOptions)
	if !ok || withGaps.SampleCounts.Total != withoutGaps.SampleCounts.Total/2 || math.Abs(withGaps.UsualShare/withoutGaps.UsualShare-1) > 0.7 {
		t.Errorf("with gaps %+v, without %+v", withGaps, withoutGaps)
	}
}

// crashLoopRate is the regression that must be noticed: a restart every five minutes.
const crashLoopRate = 1.0 / 300

// countStepsToRuleOutCrashLoop returns after how many steps without restarts a crash loop would have been noticed,
// and after how many the version is proven healthy. 0 means not within the bake.
func countStepsToRuleOutCrashLoop(t *testing.T, pods float64) (enoughTrafficStep, provenHealthyStep int) {
	t.Helper()
	baseline, _ := EstimateRateBaseline(weekOfRestarts(pods, nil), errorOptions)
	j := NewJudge(JudgeConfig{TestSettings: halfHourBake, History: baseline, HasHistory: true, Baselines: []Baseline{baseline}, SmallestRegressionShare: 1.25 * baseline.UsualShare, LargeRegressionRate: crashLoopRate})
	for k := 1; k <= halfHourBake.StepsPerBake; k++ {
		j.AddStep(Counts{Total: 15 * pods}, nil, 0)
		f := j.Finding()
		if f.HasEnoughTraffic && enoughTrafficStep == 0 {
			enoughTrafficStep = k
		}
		if f.IsProvenHealthy && provenHealthyStep == 0 {
			provenHealthyStep = k
		}
	}
	return enoughTrafficStep, provenHealthyStep
}

func TestRulingOutCrashLoopTakesLongerWithFewerPods(t *testing.T) {
	for pods, test := range map[float64]struct{ enoughTrafficStep, provenHealthyStep int }{1: {60, 0}, 3: {20, 50}, 30: {2, 5}} {
		// The traffic is enough once a crash loop would have caused three restarts. A proof of health takes longer.
		if enoughTrafficStep, provenHealthyStep := countStepsToRuleOutCrashLoop(t, pods); enoughTrafficStep < test.enoughTrafficStep || enoughTrafficStep > test.enoughTrafficStep+2 || provenHealthyStep > test.provenHealthyStep || provenHealthyStep < test.provenHealthyStep-10 {
			t.Errorf("%v pods: enough traffic after %d steps, want %d; proven healthy after %d, want %d", pods, enoughTrafficStep, test.enoughTrafficStep, provenHealthyStep, test.provenHealthyStep)
		}
	}
}

// If the last day has enough restarts, earlier days don't count.
func TestRateBaselineUsesFewestDaysWithEnoughRestarts(t *testing.T) {
	const day = minutesPerDay
	restartsByMinute := map[int]float64{}
	for i := range day {
		if restartsByMinute[6*day+i] = float64((i + 1) % 2); i%rowsPerCrashLoop == 0 {
			restartsByMinute[i]++ // the first day has crash loops
			restartsByMinute[i+2]++
		}
	}
	baseline, _ := EstimateRateBaseline(weekOfRestarts(3, restartsByMinute), errorOptions)
	if baseline.SampleCounts != (Counts{Total: 3 * 86400, Bad: day / 2}) || baseline.StepsPerCluster != 1 {
		t.Errorf("%+v", baseline)
	}
}

func TestBurstOfRestartsDoesNotChangeClusterLength(t *testing.T) {
	restartsByMinute := scatterRestarts(40, 4, 1) // crash loops
	restartsByMinute[5000] += 100                 // within a minute
	if baseline, _ := EstimateRateBaseline(weekOfRestarts(3, restartsByMinute), errorOptions); baseline.StepsPerCluster != rowsPerCrashLoop*stepsPerMinute || baseline.SampleCounts.Bad > 160 {
		t.Errorf("%+v", baseline)
	}
}
