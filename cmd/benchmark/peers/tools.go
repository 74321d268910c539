package peers

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/watcher/replay"
)

// SingleMeasureRun watches one measure, such as the errors, of one deployment.
type SingleMeasureRun interface {
	// ObserveAndCheckAlarm returns whether the tool would roll back now.
	ObserveAndCheckAlarm(replay.MeasureObservation) (stop bool)
}

// PerMeasureRuns has one run for each measure. One that would roll back is enough. A nil run never does.
type PerMeasureRuns []SingleMeasureRun

// ObserveAndCheckAlarm takes one observation for each run.
func (r PerMeasureRuns) ObserveAndCheckAlarm(observations []replay.MeasureObservation) (stop bool) {
	for i, run := range r {
		if run != nil && run.ObserveAndCheckAlarm(observations[i]) {
			stop = true
		}
	}
	return stop
}

// StartRunFunc starts to watch a deployment. It returns nil if the tool needs to know more about the past.
type StartRunFunc = func(replay.DetectorStartInput) replay.RunningDetector

// ToolSetting holds the two options that are tuned.
type ToolSetting struct {
	LimitFactor           float64 // limit / the service's usual error rate; Mann-Whitney: 1 − confidence level
	FailureCountOrMinutes int     // how many failures, or how long
}

// ConfigurableTool is a tool that can have several settings.
type ConfigurableTool struct {
	ToolName            string
	startDocumentedRun  StartRunFunc
	StartFuncForSetting func(ToolSetting) StartRunFunc
	readsDurations      bool // it needs no limit, so it can judge any series
}

// DocumentedDetector returns the tool with the settings that its documentation shows.
func (t ConfigurableTool) DocumentedDetector() replay.AlternativeDetector {
	return replay.AlternativeDetector{Name: t.ToolName, StartRun: t.startDocumentedRun, ReadsDurations: t.readsDurations}
}

// TunedDetector returns the tool with the fastest setting that has at most 1 false alarm in 1,000 healthy deployments
// of every simulated service.
func (t ConfigurableTool) TunedDetector() replay.AlternativeDetector {
	return replay.AlternativeDetector{Name: t.ToolName + ", tuned", StartRun: t.StartFuncForSetting(tunedSettings[t.ToolName]), ReadsDurations: t.readsDurations}
}

// The tools.
var (
	ArgoRolloutsTool = ConfigurableTool{
		ToolName: "argo rollouts",
		startDocumentedRun: newPerMeasureStartFunc(func(s replay.DetectorStartInput, _ replay.MeasureBaseline) SingleMeasureRun {
			return DocumentedArgoAnalysis.StartRun(s.ObservationInterval)
		}),
		StartFuncForSetting: func(set ToolSetting) StartRunFunc {
			return newStartFuncNeedingUsualShare(func(s replay.DetectorStartInput, b replay.MeasureBaseline) SingleMeasureRun {
				return ArgoAnalysis{MaxBadShare: b.UsualBadShare * set.LimitFactor, MeasurementInterval: time.Minute, MaxFailedMeasurements: set.FailureCountOrMinutes, MaxConsecutiveErrors: 4}.StartRun(s.ObservationInterval)
			})
		},
	}
	FlaggerTool = ConfigurableTool{
		ToolName: "flagger",
		startDocumentedRun: func(s replay.DetectorStartInput) replay.RunningDetector {
			return NewDocumentedFlaggerAnalysis(len(s.PerMeasureBaselines)).StartRun(s.ObservationInterval)
		},
		StartFuncForSetting: newFlaggerStartFunc,
	}
	SustainedThresholdTool = ConfigurableTool{
		ToolName: "consecutive checks",
		startDocumentedRun: newPerMeasureStartFunc(func(s replay.DetectorStartInput, _ replay.MeasureBaseline) SingleMeasureRun {
			return DocumentedSustainedThresholdAlert.StartRun(s.ObservationInterval)
		}),
		StartFuncForSetting: func(set ToolSetting) StartRunFunc {
			return newStartFuncNeedingUsualShare(func(s replay.DetectorStartInput, b replay.MeasureBaseline) SingleMeasureRun {
				return SustainedThresholdAlert{MaxBadShare: b.UsualBadShare * set.LimitFactor, BadShareWindow: time.Minute, ForDuration: minutesToDuration(set.FailureCountOrMinutes)}.StartRun(s.ObservationInterval)
			})
		},
	}
	KayentaTool = ConfigurableTool{
		ToolName:           "mann-whitney",
		readsDurations:     true,
		startDocumentedRun: newPerMeasureStartFunc(DocumentedMannWhitneyAnalysis.startRunAgainstControlOrBaseline),
		StartFuncForSetting: func(set ToolSetting) StartRunFunc {
			return newPerMeasureStartFunc(MannWhitneyAnalysis{ConfidenceLevel: 1 - set.LimitFactor, RelativeTolerance: 0.25, AnalysisInterval: minutesToDuration(set.FailureCountOrMinutes)}.startRunAgainstControlOrBaseline)
		},
	}
	BurnRateTool = ConfigurableTool{
		ToolName: "burn rate",
		startDocumentedRun: newStartFuncNeedingUsualShare(func(s replay.DetectorStartInput, b replay.MeasureBaseline) SingleMeasureRun {
			return NewDocumentedBurnRateAlert(b.UsualBadShare).StartRun(s.ObservationInterval, b.RecentCounts)
		}),
		StartFuncForSetting: func(set ToolSetting) StartRunFunc {
			return newStartFuncNeedingUsualShare(func(s replay.DetectorStartInput, b replay.MeasureBaseline) SingleMeasureRun {
				return BurnRateAlert{ErrorBudget: b.UsualBadShare * set.LimitFactor, FastBurnFactor: 14.4, SlowBurnFactor: 6 / float64(set.FailureCountOrMinutes)}.StartRun(s.ObservationInterval, b.RecentCounts)
			})
		},
	}
)

// AllTools returns all tools.
func AllTools() []ConfigurableTool {
	return []ConfigurableTool{ArgoRolloutsTool, FlaggerTool, SustainedThresholdTool, KayentaTool, BurnRateTool}
}

// AllDetectors returns each tool twice: with its documented and its tuned setting.
func AllDetectors() []replay.AlternativeDetector {
	var all []replay.AlternativeDetector
	for _, t := range AllTools() {
		all = append(all, t.DocumentedDetector(), t.TunedDetector())
	}
	return all
}

func minutesToDuration(n int) time.Duration { return time.Duration(n) * time.Minute }

// newPerMeasureStartFunc watches each measure for which start returns a run.
func newPerMeasureStartFunc(start func(replay.DetectorStartInput, replay.MeasureBaseline) SingleMeasureRun) StartRunFunc {
	return func(s replay.DetectorStartInput) replay.RunningDetector {
		runs, hasRun := make(PerMeasureRuns, len(s.PerMeasureBaselines)), false
		for i, b := range s.PerMeasureBaselines {
			runs[i] = start(s, b)
			hasRun = hasRun || runs[i] != nil
		}
		if !hasRun {
			return nil
		}
		return runs
	}
}

// newStartFuncNeedingUsualShare watches the measures whose usual share of bad events is known.
func newStartFuncNeedingUsualShare(start func(replay.DetectorStartInput, replay.MeasureBaseline) SingleMeasureRun) StartRunFunc {
	return newPerMeasureStartFunc(func(s replay.DetectorStartInput, b replay.MeasureBaseline) SingleMeasureRun {
		if b.UsualBadShare == 0 {
			return nil
		}
		return start(s, b)
	})
}

// newFlaggerStartFunc checks the metrics whose usual share of bad events is known.
func newFlaggerStartFunc(set ToolSetting) StartRunFunc {
	return func(s replay.DetectorStartInput) replay.RunningDetector {
		f := FlaggerAnalysis{FailedChecksToRollBack: set.FailureCountOrMinutes, PassedChecksToPromote: documentedFlaggerSteps}
		for _, b := range s.PerMeasureBaselines {
			f.MaxBadShareByMetric = append(f.MaxBadShareByMetric, b.UsualBadShare*set.LimitFactor)
		}
		if !slices.ContainsFunc(f.MaxBadShareByMetric, func(share float64) bool { return share > 0 }) {
			return nil
		}
		return f.StartRun(s.ObservationInterval)
	}
}

func (m MannWhitneyAnalysis) startRunAgainstControlOrBaseline(s replay.DetectorStartInput, b replay.MeasureBaseline) SingleMeasureRun {
	if s.HasControlGroup {
		return m.StartRunAgainstControl(s.ObservationInterval)
	}
	return m.StartRunAgainstBaseline(s.ObservationInterval, b.RecentCounts)
}
