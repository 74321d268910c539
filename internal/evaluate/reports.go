package evaluate

import (
	"time"

	"github.com/bakewatch/bakewatch/internal/judge"
	"github.com/bakewatch/bakewatch/rules"
)

// FollowReports tells the rules which test results are known now.
func (w *Watch) FollowReports(reports rules.Reports) {
	for _, f := range w.Rules {
		if reader, is := f.Evidence.(judge.ReportReader); is {
			reader.FollowReports(reports)
		}
	}
}

// evaluateReports runs in every round, so that none is ruled on without the latest report.
func (w *Watch) evaluateReports(at time.Time) {
	for _, f := range w.Rules {
		if !f.ReadsReports() {
			continue
		}
		before := f.Last.EvaluatedInstant
		f.Add(at, nil)
		f.updateTroubleStart(f.Last, w.Interval)
		if f.Last.EvaluatedInstant.After(before) {
			f.curveRecorder.Record(f.Last)
		}
	}
}
