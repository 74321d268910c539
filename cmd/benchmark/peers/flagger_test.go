package peers

import (
	"slices"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/watcher/replay"
)

func TestFlaggerFollowsItsScheduler(t *testing.T) {
	const idle = testBadPercentNoRequests
	for name, c := range map[string]struct {
		badPercent []int // by minute
		want       int   // seconds; 0: never
	}{
		"it rolls back one interval after the fifth failure": {[]int{2, 2, 2, 2, 2, 2}, 360},
		"a recovery in that interval comes too late":         {[]int{2, 2, 2, 2, 2, 0}, 360},
		"failures need not be in a row":                      {[]int{2, 0, 2, 0, 2, 0, 2, 0, 2, 0}, 600},
		"failed checks don't advance the analysis":           {[]int{0, 0, 0, 0, 2, 2, 2, 2, 2, 2}, 600},
		"it promotes at the fifth passed check":              {[]int{0, 0, 0, 0, 0, 2, 2, 2, 2, 2, 2}, 0},
		"four failures don't prevent the promotion":          {[]int{2, 2, 2, 2, 0, 0, 0, 0, 0, 2, 2}, 0},
		"the range includes the limit":                       {[]int{1, 1, 1, 1, 1, 1, 1}, 0},
		"a check without requests fails":                     {[]int{idle, idle, idle, idle, idle, idle}, 360},
	} {
		run := NewDocumentedFlaggerAnalysis(1).StartRun(testObservationInterval)
		if got := secondsToAlarmInTest(run, c.badPercent); got != c.want {
			t.Errorf("%s: alarm after %ds, want %ds", name, got, c.want)
		}
	}
}

func TestOnlyAFlaggerThatStillChecksSeesLateErrors(t *testing.T) {
	late := append(slices.Repeat([][]int{{0}}, 20), []int{9}, []int{9})
	withIterations := func(count int) replay.RunningDetector {
		return FlaggerAnalysis{MaxBadShareByMetric: []float64{0.01}, FailedChecksToRollBack: 1, PassedChecksToPromote: count}.StartRun(time.Minute)
	}
	startTuned := FlaggerTool.StartFuncForSetting(ToolSetting{LimitFactor: 2, FailureCountOrMinutes: 1})
	for name, c := range map[string]struct {
		run  replay.RunningDetector
		want int // minutes; 0: never
	}{
		"20 iterations": {withIterations(20), 0},
		"21 iterations": {withIterations(21), 22},
		"no promotion":  {withIterations(0), 22},
		"tuned":         {startTuned(newTestDetectorInput(time.Minute, newOnePercentErrorTestBaseline(360))), 0},
	} {
		if got := observationsToAlarmInTest(c.run, late); got != c.want {
			t.Errorf("%s: alarm after %dm, want %dm", name, got, c.want)
		}
	}
}
