package plantest

import (
	"cmp"

	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/watcher"
)

// The states of a control that has no result.
const controlRunning, controlUnanswered control.Result = "running", "unanswered"

var controlStates = []control.Result{controlRunning, control.Fine, control.AsBad, control.Worse, control.Broken, control.Failed, controlUnanswered}

// followControl lets the series of "load … as control" begin with each control, and end with it.
func (r *testRun) followControl(e watcher.Entry) {
	run, w := e.Control.Run, r.watchesByLane[e.Lane]
	isNew := run.Key != w.control.Key && !run.HasEnded()
	if isNew || run.Key == w.control.Key {
		w.control = run
	}
	for _, s := range r.controlLoad.series {
		switch {
		case isNew:
			r.samples.replaceFrom(e.At.Add(r.controlLoad.step), r.controlLoad.step, s)
		case !run.StoppedAt.IsZero():
			r.samples.replaceFrom(e.At.Add(r.controlLoad.step), r.controlLoad.step, describedSeries{labels: s.labels, text: "{} stale"})
		}
	}
}

// checkControl is about the last one of the current watch; empty: it must have had none.
func (r *testRun) checkControl(want control.Result) error {
	run, got := r.currentWatch().control, controlRunning
	switch {
	case run.Key == "" && want == "":
		return nil
	case run.Key == "":
		return unmetExpectationError("no control was started")
	case run.HasEnded():
		got = cmp.Or(run.Result, controlUnanswered)
	}
	if got != want {
		return unmetExpectationError("the control's state is " + string(got) + ". " + run.String())
	}
	return nil
}
