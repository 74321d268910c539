package plantest

import (
	"cmp"

	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/watcher"
)

// The states of a control that has no result.
const controlRunning, controlUnanswered control.Result = "running", "unanswered"

var controlStates = []control.Result{controlRunning, control.Fine, control.AsBad, control.Worse, control.Broken, control.Failed, controlUnanswered}

// startControl refuses one that neither the plan nor the test speaks of.
func (r *testRun) startControl(o control.Order) error {
	if o.IsUnasked && len(r.controlLoad.series) == 0 {
		return control.ErrRefused
	}
	return nil
}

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
	hadNone := run.Key == "" || !run.IsWorthTelling()
	switch {
	case hadNone && want == "":
		return nil
	case hadNone:
		return unmetExpectationError("no control was started")
	case run.HasEnded():
		got = cmp.Or(run.Result, controlUnanswered)
	}
	if got != want {
		return unmetExpectationError("the control's state is " + string(got) + ". " + run.String())
	}
	return nil
}
