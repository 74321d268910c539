package evaluate

import (
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// reportReader is evidence that comes from the journal. It is never scheduled, so Prometheus can't hold it up.
type reportReader interface{ FollowReports(rules.Reports) }

// FollowReports tells the rules which test results are known now.
func (w *Watch) FollowReports(reports rules.Reports) {
	for _, f := range w.Rules {
		if reader, is := f.Evidence.(reportReader); is {
			reader.FollowReports(reports)
		}
	}
}

func (r *Rule) readsReports() bool {
	_, is := r.Evidence.(reportReader)
	return is
}

// evaluateReports runs in every round, so that none is ruled on without the latest report.
func (w *Watch) evaluateReports(at time.Time) {
	for _, f := range w.Rules {
		if !f.readsReports() {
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
