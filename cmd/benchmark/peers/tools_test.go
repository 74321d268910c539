package peers

import (
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/watcher/replay"
)

// observationsToAlarmInTest returns at which observation the tool would roll back (0: never). Each has a percentage of
// bad requests for each metric.
func observationsToAlarmInTest(run replay.RunningDetector, badPercent [][]int) int {
	for i, percentages := range badPercent {
		var observations []replay.MeasureObservation
		for _, p := range percentages {
			observations = append(observations, newTestObservation(p))
		}
		if run.ObserveAndCheckAlarm(observations) {
			return i + 1
		}
	}
	return 0
}

// newOnePercentErrorTestBaseline returns a baseline with 200 requests in each observation.
func newOnePercentErrorTestBaseline(observations int) replay.MeasureBaseline {
	return replay.MeasureBaseline{UsualBadShare: 0.01, RecentCounts: newTestEventCountRunningSums(observations, replay.EventCounts{Total: 200, Bad: 2})}
}

func newTestDetectorInput(step time.Duration, measures ...replay.MeasureBaseline) replay.DetectorStartInput {
	return replay.DetectorStartInput{ObservationInterval: step, PerMeasureBaselines: measures}
}

func TestSeveralMetrics(t *testing.T) {
	one := newOnePercentErrorTestBaseline(360)
	unknown := replay.MeasureBaseline{}
	limits := ToolSetting{LimitFactor: 2, FailureCountOrMinutes: 2}
	for name, c := range map[string]struct {
		run        replay.RunningDetector
		badPercent [][]int
		want       int
	}{
		"flagger counts a check once if both metrics fail":      {NewDocumentedFlaggerAnalysis(2).StartRun(time.Minute), [][]int{{9, 9}, {9, 9}, {9, 9}, {9, 9}, {0, 0}, {0, 0}}, 0},
		"flagger adds up the failures of all metrics":           {NewDocumentedFlaggerAnalysis(2).StartRun(time.Minute), [][]int{{9, 0}, {0, 9}, {9, 0}, {0, 9}, {9, 0}, {0, 0}}, 6},
		"argo counts the failures of each metric":               {ArgoRolloutsTool.StartFuncForSetting(limits)(newTestDetectorInput(time.Minute, one, one)), [][]int{{9, 0}, {0, 9}, {9, 0}, {0, 9}, {9, 0}}, 5},
		"argo fails if one metric does":                         {ArgoRolloutsTool.StartFuncForSetting(limits)(newTestDetectorInput(time.Minute, one, one)), [][]int{{0, 9}, {0, 9}, {0, 9}}, 3},
		"limits are multiples of the usual error rate":          {FlaggerTool.StartFuncForSetting(limits)(newTestDetectorInput(time.Minute, one)), [][]int{{2}, {2}, {2}, {3}, {3}, {3}}, 6},
		"flagger skips a metric without a usual error rate":     {FlaggerTool.StartFuncForSetting(limits)(newTestDetectorInput(time.Minute, unknown, one)), [][]int{{9, 0}, {9, 0}, {9, 0}}, 0},
		"consecutive checks of two metrics do not add up":       {SustainedThresholdTool.StartFuncForSetting(limits)(newTestDetectorInput(time.Minute, one, one)), [][]int{{9, 0}, {0, 9}, {9, 0}, {0, 9}}, 0},
		"consecutive checks skip a metric without a usual rate": {SustainedThresholdTool.StartFuncForSetting(limits)(newTestDetectorInput(time.Minute, unknown, one)), [][]int{{9, 0}, {9, 0}, {9, 0}, {9, 0}}, 0},
		"burn rate within the budget":                           {BurnRateTool.StartFuncForSetting(ToolSetting{LimitFactor: 1, FailureCountOrMinutes: 1})(newTestDetectorInput(time.Minute, one)), [][]int{{20}, {20}}, 0},
		"burn rate above the budget":                            {BurnRateTool.StartFuncForSetting(ToolSetting{LimitFactor: 0.1, FailureCountOrMinutes: 1})(newTestDetectorInput(time.Minute, one)), [][]int{{20}, {20}}, 1},
		"mann-whitney compares with the last half hour":         {KayentaTool.StartFuncForSetting(ToolSetting{LimitFactor: 0.02, FailureCountOrMinutes: 5})(newTestDetectorInput(time.Minute, one)), [][]int{{9}, {9}, {9}, {9}, {9}}, 5},
		"mann-whitney passes what is not worse":                 {KayentaTool.DocumentedDetector().StartRun(newTestDetectorInput(time.Minute, one)), [][]int{{1}, {1}, {1}, {1}, {1}}, 0},
		"mann-whitney fails if one metric does":                 {KayentaTool.DocumentedDetector().StartRun(newTestDetectorInput(time.Minute, one, one)), [][]int{{1, 9}, {1, 9}, {1, 9}, {1, 9}, {1, 9}}, 5},
		"consecutive checks with long rows":                     {PerMeasureRuns{DocumentedSustainedThresholdAlert.StartRun(5 * time.Minute)}, [][]int{{9}, {9}, {9}}, 3},
		"argo with long rows":                                   {ArgoRolloutsTool.StartFuncForSetting(ToolSetting{LimitFactor: 2, FailureCountOrMinutes: 1})(newTestDetectorInput(5*time.Minute, one)), [][]int{{1}, {9}, {9}}, 3},
		"flagger with long rows":                                {NewDocumentedFlaggerAnalysis(1).StartRun(5 * time.Minute), [][]int{{9}, {9}, {9}, {9}, {9}}, 5},
		"mann-whitney with long rows":                           {KayentaTool.DocumentedDetector().StartRun(newTestDetectorInput(5*time.Minute, newOnePercentErrorTestBaseline(72))), [][]int{{9}, {9}, {9}, {9}}, 2},
	} {
		t.Run(name, func(t *testing.T) {
			if got := observationsToAlarmInTest(c.run, c.badPercent); got != c.want {
				t.Errorf("alarm at observation %d, want %d", got, c.want)
			}
		})
	}
}

func TestMannWhitneyComparesWithTheControlOrThePast(t *testing.T) {
	worse := newTestDetectorInput(time.Minute, newOnePercentErrorTestBaseline(360))
	withControl := worse
	withControl.HasControlGroup = true
	for name, c := range map[string]struct {
		input   replay.DetectorStartInput
		control replay.EventCounts
		want    bool
	}{
		"worse than the past, no control":       {worse, replay.EventCounts{}, true},
		"worse than the past, like the control": {withControl, replay.EventCounts{Total: 100, Bad: 9}, false},
		"worse than the past and the control":   {withControl, replay.EventCounts{Total: 100, Bad: 1}, true},
	} {
		t.Run(name, func(t *testing.T) {
			run, alarm := KayentaTool.DocumentedDetector().StartRun(c.input), false
			for range 10 {
				o := newTestObservation(9)
				o.ControlCounts = c.control
				alarm = alarm || run.ObserveAndCheckAlarm([]replay.MeasureObservation{o})
			}
			if alarm != c.want {
				t.Errorf("alarm: %v", alarm)
			}
		})
	}
}

func TestOnlyToolsWithFixedLimitsWorkWithoutAPast(t *testing.T) {
	noPast := replay.MeasureBaseline{RecentCounts: newTestEventCountRunningSums(360, replay.EventCounts{})}
	for _, d := range AllDetectors() {
		hasFixedLimit := d.Name == ArgoRolloutsTool.ToolName || d.Name == FlaggerTool.ToolName || d.Name == SustainedThresholdTool.ToolName
		if starts := d.StartRun(newTestDetectorInput(time.Minute, noPast)) != nil; starts != hasFixedLimit {
			t.Errorf("%s starts: %v", d.Name, starts)
		}
	}
}

func TestEveryToolIsTuned(t *testing.T) {
	for _, tool := range AllTools() {
		if s := tunedSettings[tool.ToolName]; s.LimitFactor <= 0 {
			t.Errorf("%s: %+v", tool.ToolName, s)
		}
	}
}

func TestObservationsNeedNotDivideAMinute(t *testing.T) {
	for _, c := range []struct {
		step time.Duration
		want int // the last observation within a minute of the fifth failed check
	}{{10 * time.Second, 36}, {25 * time.Second, 14}, {45 * time.Second, 8}, {90 * time.Second, 5}} {
		run, alarm := NewDocumentedFlaggerAnalysis(1).StartRun(c.step), 0
		for i := 1; alarm == 0 && i < 100; i++ {
			if run.ObserveAndCheckAlarm([]replay.MeasureObservation{newTestObservation(9)}) {
				alarm = i
			}
		}
		if alarm != c.want {
			t.Errorf("every %s: alarm at observation %d, want %d", c.step, alarm, c.want)
		}
	}
}

func TestWindowsAreRoundedUp(t *testing.T) {
	for step, want := range map[time.Duration]int{15 * time.Second: 4, 45 * time.Second: 2, time.Minute: 1, 5 * time.Minute: 1} {
		if got := observationCountWithin(time.Minute, step); got != want {
			t.Errorf("every %s: a minute has %d observations, want %d", step, got, want)
		}
	}
	run := DocumentedMannWhitneyAnalysis.newRun(45 * time.Second)
	for range 4 {
		run.ObserveAndCheckAlarm(newTestObservation(9))
	}
	if len(run.rankStatistic.newVersionBadShares) != 2 {
		t.Errorf("every 45s: %d points in 3 minutes, want 2", len(run.rankStatistic.newVersionBadShares))
	}
}
