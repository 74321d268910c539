package eprocess

import (
	"math"
	"math/rand/v2"
	"testing"
)

// weekOfRestarts returns a week of minutes of so many pods, of which some crash at these minutes.
func weekOfRestarts(pods float64, crashed map[int]float64) []Counts {
	minutes := make([]Counts, 7*minutesPerDay)
	for i := range minutes {
		minutes[i] = Counts{Total: 60 * pods, Bad: crashed[i]}
	}
	return minutes
}

func TestWhatNeverHappenedMayStillHappen(t *testing.T) {
	const seconds = 3 * 7 * 86400.0
	m, ok := EstimateRateBaseline(weekOfRestarts(3, nil), errorOptions)
	if !ok || m.UsualShare != 0.5/(seconds+1) || m.StepsPerCluster != 1 || m.MaxBlipSteps != 0 {
		t.Errorf("%+v", m)
	}
	if m.NullShare < m.ShareConfidenceBound || m.ShareConfidenceBound < 2/seconds || m.ShareConfidenceBound > 6/seconds {
		t.Errorf("a week without one is normal up to %v, which is %v in a week", m.NullShare, m.NullShare*seconds)
	}
	if _, ok := EstimateRateBaseline(nil, errorOptions); ok {
		t.Error("no minutes tell something")
	}
}

// scatterRestarts returns so many things that happen in a week, each so many times, minutes apart.
func scatterRestarts(things, times, apart int) map[int]float64 {
	random := rand.New(rand.NewPCG(1, 2))
	at := map[int]float64{}
	for range things {
		minute := random.IntN(7*minutesPerDay-60) / rowsPerCrashLoop * rowsPerCrashLoop
		for i := range times {
			at[minute+i*apart]++
		}
	}
	return at
}

func TestHowRareThingsComeIsLearntFromTheWholeWeek(t *testing.T) {
	for name, test := range map[string]struct {
		crashed map[int]float64
		block   int
	}{
		"one by one":                    {scatterRestarts(40, 1, 0), 1},
		"several in a minute":           {scatterRestarts(40, 3, 0), stepsPerMinute},
		"in runs of minutes":            {scatterRestarts(40, 4, 1), rowsPerCrashLoop * stepsPerMinute},
		"in runs, but a few":            {scatterRestarts(4, 4, 1), rowsPerCrashLoop * stepsPerMinute},
		"one by one, and one run":       {func() map[int]float64 { at := scatterRestarts(60, 1, 0); at[3] += 2; return at }(), 1},
		"in runs longer than one takes": {scatterRestarts(40, 3, 8), 1}, // five minutes apart they are not told from others
	} {
		m, ok := EstimateRateBaseline(weekOfRestarts(3, test.crashed), errorOptions)
		if !ok || m.StepsPerCluster != test.block {
			t.Errorf("%s: %d looks belong together, want %d: %+v", name, m.StepsPerCluster, test.block, m)
		}
	}
}

func TestLooksLongerThanAMinuteAreTheRowsOfTheWeek(t *testing.T) {
	scale := errorOptions
	scale.StepsPerMinute, scale.MinutesPerRow = 0.5, 2
	rows := make([]Counts, 7*minutesPerDay/2)
	for i := range rows {
		rows[i].Total = 360
	}
	for i := range 30 {
		rows[100*i].Bad, rows[100*i+1].Bad, rows[100*i+2].Bad = 1, 1, 1
	}
	if m, _ := EstimateRateBaseline(rows, scale); m.StepsPerCluster != rowsPerCrashLoop {
		t.Errorf("%d looks belong together: %+v", m.StepsPerCluster, m)
	}
}

func TestMinutesWithoutPodsAreGapsInARate(t *testing.T) {
	minutes := weekOfRestarts(3, scatterRestarts(40, 1, 0))
	whole, _ := EstimateRateBaseline(minutes, errorOptions)
	for i := range minutes {
		if i%2 == 0 {
			minutes[i] = MissingCounts
		}
	}
	half, ok := EstimateRateBaseline(minutes, errorOptions)
	if !ok || half.SampleCounts.Total != whole.SampleCounts.Total/2 || math.Abs(half.UsualShare/whole.UsualShare-1) > 0.7 {
		t.Errorf("%+v of half of %+v", half, whole)
	}
}

// crashLoopRate is what the judge must be able to see: a restart every five minutes.
const crashLoopRate = 1.0 / 300

// countStepsToRuleOutCrashLoop returns how many looks at so many calm pods it takes until a loop would have
// been seen, and until it is proved that there is none; 0: more than there are.
func countStepsToRuleOutCrashLoop(t *testing.T, pods float64) (telling, proved int) {
	t.Helper()
	m, _ := EstimateRateBaseline(weekOfRestarts(pods, nil), errorOptions)
	j := NewJudge(JudgeConfig{TestSettings: halfHourBake, History: m, HasHistory: true, Baselines: []Baseline{m}, SmallestRegressionShare: 1.25 * m.UsualShare, LargeRegressionRate: crashLoopRate})
	for k := 1; k <= halfHourBake.StepsPerBake; k++ {
		j.AddStep(Counts{Total: 15 * pods}, nil, 0)
		f := j.Finding()
		if f.HasEnoughTraffic && telling == 0 {
			telling = k
		}
		if f.IsProvenHealthy && proved == 0 {
			proved = k
		}
	}
	return telling, proved
}

func TestALoopThatCouldNotBeSeenYetIsNotRuledOut(t *testing.T) {
	for pods, test := range map[float64]struct{ telling, proved int }{1: {60, 0}, 3: {20, 50}, 30: {2, 5}} {
		// Three restarts must be due for the first, and none of them be there for the second.
		if telling, proved := countStepsToRuleOutCrashLoop(t, pods); telling < test.telling || telling > test.telling+2 || proved > test.proved || proved < test.proved-10 {
			t.Errorf("%v pods: it would have been seen after %d looks, want %d, and is ruled out after %d, want %d", pods, telling, test.telling, proved, test.proved)
		}
	}
}

// A service that crashes all day long is judged by that day.
func TestTheFewestDaysWithEnoughAreTakenOfARateToo(t *testing.T) {
	const day = minutesPerDay
	crashed := map[int]float64{}
	for i := range day {
		if crashed[6*day+i] = float64((i + 1) % 2); i%rowsPerCrashLoop == 0 {
			crashed[i]++ // of the first day, in runs
			crashed[i+2]++
		}
	}
	m, _ := EstimateRateBaseline(weekOfRestarts(3, crashed), errorOptions)
	if m.SampleCounts != (Counts{Total: 3 * 86400, Bad: day / 2}) || m.StepsPerCluster != 1 {
		t.Errorf("%+v", m)
	}
}

func TestAStormOfCrashesTellsNothingOfHowTheyUsuallyCome(t *testing.T) {
	crashed := scatterRestarts(40, 4, 1) // in runs
	crashed[5000] += 100                 // within a minute
	if m, _ := EstimateRateBaseline(weekOfRestarts(3, crashed), errorOptions); m.StepsPerCluster != rowsPerCrashLoop*stepsPerMinute || m.SampleCounts.Bad > 160 {
		t.Errorf("%+v", m)
	}
}
