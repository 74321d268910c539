// Package controlduty says what becomes of a control next. It is pure, and each of its steps is a note in the journal:
//
//	starts → serves → ends → stopped
//	                       ↘ stuck ↗
//
// It may end before it serves.
package controlduty

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/rules"
)

// Topic is that of a step's note.
type Topic string

// The topics of the notes.
const (
	Starts  = "control-starts"
	Serves  = "control-serves"
	Ends    = "control-ends"
	Stopped = "control-stopped"
	Stuck   = "control-stuck"
	Barred  = "control-barred" // instead of Starts
)

const (
	// timeToStop ends the attempts, so that an executor which was removed doesn't keep the service from all later controls.
	timeToStop = time.Hour
	// maxErrorLength fits into a page.
	maxErrorLength = 600
)

// Duty is a lane's last control, with all that it takes to stop it, and to page about it, once its watch and its plan are gone.
type Duty struct {
	control.Run
	WatchSeq uint64                     `json:"watch"`
	Rollback rules.RollbackSpec         `json:"rollback"`
	Subject  actions.RollbackSubject    `json:"subject"`
	Notify   rules.NotificationChannels `json:"notify"`
}

// IsOpen reports whether an instance may be running. It is false for nil.
func (d *Duty) IsOpen() bool { return d != nil && d.StoppedAt.IsZero() }

// Report is all that the executor has said about a control so far.
type Report struct {
	Key string
	// IsInterrupted says that another process has started it, or that this one couldn't follow it.
	IsInterrupted bool
	Serves        bool
	StartErr      error
	IsStopped     bool
	StopErr       error
}

// Facts are what the next step depends on.
type Facts struct {
	Now    time.Time
	Report Report
	// Obstacle says why it must not run any longer, in sentences.
	Obstacle string
	// Evaluations are nil between rounds. With IsRoundPartial, a rule that is silent may still be in trouble.
	Evaluations    []rules.Evaluation
	IsRoundPartial bool
}

// Step is a note, and the control after it.
type Step struct {
	Topic Topic
	Text  string
	Run   control.Run
}

// Next returns the step to journal now, or false.
func Next(run control.Run, f Facts) (Step, bool) {
	if f.Report.Key != run.Key {
		f.Report = Report{}
	}
	if run.HasEnded() {
		return stop(run, f)
	}
	if end := findEnd(run, f); end.text != "" {
		run.EndedAt, run.Result, run.Text = end.at, end.result, end.text
		run.Errors, run.WasRefused = end.errors, errors.Is(f.Report.StartErr, control.ErrRefused)
		return Step{Ends, run.Text, run}, true
	}
	if f.Report.Serves && run.ServesAt.IsZero() {
		run.ServesAt = f.Now
		text := fmt.Sprintf("%s It shows whether the release causes the regression, and is stopped within %s.", run, rules.Duration(control.Lifetime))
		return Step{Serves, text, run}, true
	}
	return Step{}, false
}

func stop(run control.Run, f Facts) (Step, bool) {
	switch {
	case f.Report.IsStopped && errors.Is(f.Report.StartErr, control.ErrRefused):
		run.StoppedAt = f.Now
		return Step{Stopped, "No control has to be stopped.", run}, true
	case f.Report.IsStopped:
		run.StoppedAt = f.Now
		return Step{Stopped, "The control is stopped.", run}, true
	case f.Report.StopErr == nil:
	case !run.IsStuck:
		run.IsStuck = true
		text := fmt.Sprintf("The control, one instance of %s, can't be stopped and may still serve users. Stop it yourself. Its key is %s. Bakewatch keeps trying for %s. The error: %s",
			run.Version, run.Key, rules.Duration(timeToStop), describeError(f.Report.StopErr))
		return Step{Stuck, text, run}, true
	case f.Now.Sub(run.EndedAt) >= timeToStop:
		run.StoppedAt = f.Now
		return Step{Stuck, "Bakewatch no longer tries to stop the control. Check that no instance of " + run.Version + " is left.", run}, true
	}
	return Step{}, false
}

func describeError(err error) string {
	return strings.TrimSuffix(actions.TruncateText(actions.ToPrintableSingleLine(err.Error()), maxErrorLength), ".") + "."
}
