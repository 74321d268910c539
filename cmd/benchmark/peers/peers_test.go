package peers

import (
	"math"
	"slices"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/watcher/replay"
)

const (
	testObservationInterval   = 15 * time.Second
	testObservationsPerMinute = int(time.Minute / testObservationInterval)
)

// Instead of a percentage of bad requests:
const (
	testBadPercentNoRequests = -1
	testBadPercentNoData     = -2
)

// newTestObservation returns an observation with 200 requests.
func newTestObservation(badPercent int) replay.MeasureObservation {
	switch badPercent {
	case testBadPercentNoRequests:
		return replay.MeasureObservation{}
	case testBadPercentNoData:
		return replay.MeasureObservation{IsMissing: true}
	}
	counts := replay.EventCounts{Total: 200, Bad: 2 * float64(badPercent)}
	return replay.MeasureObservation{NewVersionCounts: counts, AllVersionsCounts: counts}
}

// secondsToAlarmInTest returns when the tool would roll back (0: never), with one minute of each percentage.
func secondsToAlarmInTest(run replay.RunningDetector, badPercentByMinute []int) int {
	for i := range len(badPercentByMinute) * testObservationsPerMinute {
		if run.ObserveAndCheckAlarm([]replay.MeasureObservation{newTestObservation(badPercentByMinute[i/testObservationsPerMinute])}) {
			return (i + 1) * int(testObservationInterval/time.Second)
		}
	}
	return 0
}

func newTestEventCountRunningSums(observations int, c replay.EventCounts) (p replay.EventCountRunningSums) {
	for range observations {
		p.AddObservation(c)
	}
	return p
}

func TestToolsFollowTheirDocumentation(t *testing.T) {
	argo := ArgoAnalysis{MaxBadShare: 0.05, MeasurementInterval: time.Minute, MaxFailedMeasurements: 3, MaxConsecutiveErrors: 4}
	alert := SustainedThresholdAlert{MaxBadShare: 0.01, BadShareWindow: time.Minute, ForDuration: 2 * time.Minute}
	day := newTestEventCountRunningSums(24*60*testObservationsPerMinute, replay.EventCounts{Total: 1000, Bad: 1})
	one := func(j SingleMeasureRun) replay.RunningDetector { return PerMeasureRuns{j} }
	for name, c := range map[string]struct {
		run        replay.RunningDetector
		badPercent []int // by minute
		want       int
	}{
		"argo fails one failure after its limit":          {one(argo.StartRun(testObservationInterval)), []int{9, 9, 9, 9, 9}, 240},
		"argo counts failures that are not in a row":      {one(argo.StartRun(testObservationInterval)), []int{9, 1, 9, 1, 9, 1, 9}, 420},
		"argo passes at its failure limit":                {one(argo.StartRun(testObservationInterval)), []int{9, 9, 9, 1, 1, 1, 1, 1}, 0},
		"argo's success condition includes the limit":     {one(argo.StartRun(testObservationInterval)), []int{5, 5, 5, 5, 5, 5}, 0},
		"argo retries errors every 10s and fails after 4": {one(argo.StartRun(testObservationInterval)), []int{1, testBadPercentNoData, testBadPercentNoData, testBadPercentNoData}, 150},
		"argo passes at its error limit":                  {one(argo.StartRun(testObservationInterval)), []int{1, testBadPercentNoData, 1, 1}, 0},
		"argo fails a measurement without requests":       {one(argo.StartRun(testObservationInterval)), []int{testBadPercentNoRequests, testBadPercentNoRequests, testBadPercentNoRequests, testBadPercentNoRequests}, 240},
		"argo as documented measures every 5 minutes":     {one(DocumentedArgoAnalysis.StartRun(testObservationInterval)), []int{9, 9, 9, 9, 9, 9, 9, 9, 9, 9, 9, 9, 9, 9, 9, 9, 9, 9, 9, 9}, 1200},
		"an alert waits": {one(alert.StartRun(testObservationInterval)), []int{0, 5, 5, 5, 5}, 195},
		"an alert starts again after a good minute":             {one(alert.StartRun(testObservationInterval)), []int{0, 5, 0, 0, 5, 0, 0}, 0},
		"an alert starts again after a minute without requests": {one(alert.StartRun(testObservationInterval)), []int{5, testBadPercentNoRequests, testBadPercentNoRequests, 5}, 0},
		"a burn rate alert needs both windows":                  {one(BurnRateAlert{0.001, 14.4, 6}.StartRun(testObservationInterval, day)), []int{20, 20, 20, 20, 20, 20, 20, 20, 20, 20, 20, 20, 20, 20, 20, 20, 20, 20}, 960},
		"a burn rate alert is silent within the budget":         {one(BurnRateAlert{0.001, 14.4, 6}.StartRun(testObservationInterval, day)), []int{0, 1, 0, 1, 0, 1, 0}, 0},
		"mann-whitney passes equal series":                      {one(DocumentedMannWhitneyAnalysis.StartRunAgainstControl(testObservationInterval)), []int{3, 3, 3, 3, 3}, 0},
		"consecutive checks as documented take ten minutes":     {one(DocumentedSustainedThresholdAlert.StartRun(testObservationInterval)), []int{2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2}, 615},
	} {
		t.Run(name, func(t *testing.T) {
			if got := secondsToAlarmInTest(c.run, c.badPercent); got != c.want {
				t.Errorf("alarm after %ds, want %ds", got, c.want)
			}
		})
	}
}

// The example of the Mann-Whitney test in Hollander, Wolfe and Chicken: permeability of
// membranes, 10 against 5. R: wilcox.test(x, y, conf.int = TRUE, exact = FALSE).
func TestLocationShiftMatchesTheTextbook(t *testing.T) {
	x := []float64{0.80, 0.83, 1.89, 1.04, 1.45, 1.38, 1.91, 1.64, 0.73, 1.46}
	y := []float64{1.15, 0.88, 0.90, 0.74, 1.21}
	lower, estimate := estimateLocationShift(x, y, standardNormalQuantile(0.975))
	if math.Abs(estimate-0.305) > 1e-9 {
		t.Errorf("estimate %.4f, want 0.305", estimate)
	}
	if math.Abs(lower+0.15) > 1e-9 { // the ninth of the differences
		t.Errorf("lower end %.4f", lower)
	}
	if got := standardNormalQuantile(0.99); math.Abs(got-2.3263) > 1e-4 {
		t.Errorf("quantile %.5f", got)
	}
}

func newTestRankStatistic(fresh, old []float64) (r rankStatistic) {
	const many = 1000
	counts := func(share float64) replay.EventCounts {
		return replay.EventCounts{Total: many, Bad: math.Round(share * many)}
	}
	for _, x := range fresh {
		r.addNewVersionPoint(counts(x))
	}
	for _, y := range old {
		r.addControlPoint(counts(y))
	}
	return r
}

func TestRankStatisticIsUpdatedWithEachPoint(t *testing.T) {
	fresh, old := []float64{0.3, 0.1, 0.2, 0.2}, []float64{0.2, 0.1, 0.4}
	r := newTestRankStatistic(fresh, old)
	if r.pairCountWithNewAbove != 5.5 { // 2; ½; 1½; 1½
		t.Errorf("%g pairs above", r.pairCountWithNewAbove)
	}
	if !slices.Equal(r.sortedPoints, []float64{0.1, 0.1, 0.2, 0.2, 0.2, 0.3, 0.4}) {
		t.Errorf("sorted: %v", r.sortedPoints)
	}
	if got, want := mannWhitneyStandardDeviationOfSorted(r.sortedPoints, 4, 3), mannWhitneyStandardDeviation(fresh, old); got != want {
		t.Errorf("deviation %g, want %g", got, want)
	}
}

func TestMannWhitneyFailsOnlyAboveItsTolerance(t *testing.T) {
	for name, c := range map[string]struct {
		fresh, old []float64
		want       bool
	}{
		"clearly higher":                        {[]float64{.11, .12, .13, .14, .15, .16, .17}, []float64{.01, .02, .03, .04, .05, .06, .07}, true},
		"clearly lower":                         {[]float64{.01, .02, .03, .04, .05, .06, .07}, []float64{.11, .12, .13, .14, .15, .16, .17}, false},
		"higher, but within the tolerance":      {[]float64{.08, .09, .16, .3, .4, .5, .6}, []float64{.01, .03, .05, .06, .07, .075, .078}, false},
		"too few points":                        {[]float64{.5}, []float64{.01}, false},
		"no points":                             {nil, []float64{.01}, false},
		"mostly zero on both sides, one higher": {[]float64{0, 0, 0, 0, .1}, []float64{0, 0, 0, 0, 0}, false},
	} {
		t.Run(name, func(t *testing.T) {
			run := DocumentedMannWhitneyAnalysis.newRun(testObservationInterval)
			run.rankStatistic = newTestRankStatistic(c.fresh, c.old)
			if got := run.isClassifiedHigh(); got != c.want {
				t.Errorf("fails: %v", got)
			}
		})
	}
}

func TestErrorBudgetIsTheStrictestThatTheServiceKeeps(t *testing.T) {
	for usual, want := range map[float64]float64{0.001: 0.001, 0.0012: 0.001, 0.0009: 0.001, 0.01: 0.01, 0.00001: 0.00001, 0.5: 0.1} {
		if got := errorBudgetForUsualBadShare(usual); math.Abs(got-want) > want*1e-6 {
			t.Errorf("usual share %g: budget %g, want %g", usual, got, want)
		}
	}
}
