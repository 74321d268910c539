package peers

import (
	"time"

	"github.com/bakewatch/bakewatch/watcher/replay"
)

// FlaggerAnalysis is a Canary of Flagger with an interval of one minute. A check without requests fails ("probably
// not receiving traffic"). If several metrics fail at once, it is one failed check.
//
// Flagger compares its failed checks with the threshold before it checks again, so it rolls back one interval after
// the last of them. Only a passed check advances the analysis. After the promotion, Flagger checks no more.
//
// Sources: https://docs.flagger.app/usage/how-it-works, https://docs.flagger.app/usage/metrics and, for the order of
// its steps, pkg/controller/scheduler.go of Flagger 1.44.0.
type FlaggerAnalysis struct {
	MaxBadShareByMetric    []float64 // 1 − thresholdRange.min of each metric; 0: it isn't checked
	FailedChecksToRollBack int
	PassedChecksToPromote  int // its iterations, or maxWeight / stepWeight; 0: it never promotes
}

const (
	flaggerInterval = time.Minute
	// The tutorials for Istio and the Gateway API have this interval, and raise the weight to 50 in steps of 10.
	documentedFlaggerSteps = 5
)

// NewDocumentedFlaggerAnalysis has the settings of the documentation's tutorials.
func NewDocumentedFlaggerAnalysis(metrics int) FlaggerAnalysis {
	f := FlaggerAnalysis{FailedChecksToRollBack: 5, PassedChecksToPromote: documentedFlaggerSteps}
	for range metrics {
		f.MaxBadShareByMetric = append(f.MaxBadShareByMetric, 0.01)
	}
	return f
}

// StartRun starts an analysis with one observation every step.
func (f FlaggerAnalysis) StartRun(step time.Duration) replay.RunningDetector {
	run := &flaggerRun{FlaggerAnalysis: f, observationInterval: step, intervalTimer: newIntervalTimer(flaggerInterval)}
	for range f.MaxBadShareByMetric {
		run.perMeasureCountHistories = append(run.perMeasureCountHistories, eventCountHistory{observationInterval: step})
	}
	return run
}

type flaggerRun struct {
	FlaggerAnalysis
	intervalTimer
	observationInterval, timeSinceDeployment time.Duration
	perMeasureCountHistories                 []eventCountHistory
	failedChecks, passedChecks               int
	rollbackAt                               time.Duration // after the deployment; 0: none is due
}

func (f *flaggerRun) ObserveAndCheckAlarm(observations []replay.MeasureObservation) bool {
	f.timeSinceDeployment += f.observationInterval
	if f.rollbackAt == 0 && !f.isPromoted() {
		f.analyze(observations)
	}
	nextObservationAt := f.timeSinceDeployment + f.observationInterval
	return f.rollbackAt > 0 && f.rollbackAt < nextObservationAt
}

func (f *flaggerRun) isPromoted() bool {
	return f.PassedChecksToPromote > 0 && f.passedChecks >= f.PassedChecksToPromote
}

func (f *flaggerRun) analyze(observations []replay.MeasureObservation) {
	for i := range f.perMeasureCountHistories {
		f.perMeasureCountHistories[i].addObservation(observations[i].NewVersionCounts, observations[i].IsMissing)
	}
	isDue := f.checkDueAndAdvance(f.timeSinceDeployment)
	if !isDue {
		return
	}
	if !f.hasFailingCheck() {
		f.passedChecks++
		return
	}
	f.failedChecks++
	if f.failedChecks >= f.FailedChecksToRollBack {
		f.rollbackAt = f.timeSinceDeployment + flaggerInterval
	}
}

func (f *flaggerRun) hasFailingCheck() bool {
	for i := range f.perMeasureCountHistories {
		if f.MaxBadShareByMetric[i] == 0 {
			continue
		}
		c, _ := f.perMeasureCountHistories[i].countsWithinLast(flaggerInterval)
		if share, ok := c.BadShare(); !ok || share > f.MaxBadShareByMetric[i] {
			return true
		}
	}
	return false
}
