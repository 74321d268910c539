// Package controls starts and stops the controls that lanes have journaled. What to do follows from the journal alone, so
// a replica that finds a control which it hasn't started just stops it.
package controls

import (
	"context"
	"errors"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/internal/controlduty"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/tasks"
)

const (
	// maxWait is how long a rollback, or a daemon that exits, waits for a control to go.
	maxWait = 10 * time.Second
	// A stop that has failed is tried again after firstPause. If that fails too, people are paged.
	firstPause, laterPause = 5 * time.Second, 30 * time.Second
)

// Finder is implemented by actions.RollbackRunner.
type Finder interface {
	FindControlStarter(rules.RollbackSpec, actions.RollbackSubject) (control.Starter, error)
}

// Keeper is a job of the loop.
type Keeper struct {
	Loop         *tasks.Loop
	Lanes        *lanes.Table
	Apply        lanes.ApplyFunc
	Runner       Finder // nil: none can start, as in a replay
	ConfirmLease func(context.Context) error

	turns lanes.Slots[turn]
}

type turn struct {
	wasOffered bool // so the next control in the journal is this process's
	instance   *instance
}

// instance is what this process knows of a control.
type instance struct {
	report      controlduty.Report
	cancelStart func()
	startDone   chan struct{} // nil: another process has started it
	stopDone    chan struct{} // nil: no stop runs
	hasFailed   bool          // to stop
	nextStopAt  time.Time
}

// Visit journals what has become of the lane's control. One that the journal can't follow is stopped.
func (k *Keeper) Visit(ctx context.Context, h *lanes.State) {
	c := k.find(h)
	if c == nil {
		return
	}
	err := k.Apply(ctx, h.ID, watcher.LaneInput{Control: c.report})
	if err != nil || h.SuspendedReason != "" {
		c.report.IsInterrupted = true
	}
	k.Follow(h)
}

// Follow calls the executor if the lane's entries ask for that.
func (k *Keeper) Follow(h *lanes.State) {
	c := k.find(h)
	switch {
	case c == nil, c.report.IsStopped, c.stopDone != nil:
	case h.Ledger.Control.HasEnded(), c.report.IsInterrupted:
		k.stopIfDue(h, c)
	case c.startDone == nil:
		k.start(h, c)
	}
}

// find returns nil if the lane has no control that may be running.
func (k *Keeper) find(h *lanes.State) *instance {
	duty := h.Ledger.Control
	if !duty.IsOpen() || k.Runner == nil {
		return nil
	}
	t := k.turns.Of(h)
	if t.instance == nil || t.instance.report.Key != duty.Key {
		t.instance = &instance{report: controlduty.Report{Key: duty.Key, IsInterrupted: !t.wasOffered}}
		t.wasOffered = false
	}
	return t.instance
}

func (k *Keeper) start(h *lanes.State, c *instance) {
	duty := h.Ledger.Control
	ctx, cancel := context.WithCancel(k.Loop.Ctx)
	c.cancelStart, c.startDone = cancel, make(chan struct{})
	k.Loop.Go(func() {
		defer cancel()
		err := k.callStart(ctx, duty)
		close(c.startDone)
		if ctx.Err() != nil { // the stop has taken over
			return
		}
		k.Loop.Send(func(ctx context.Context) {
			c.report.Serves, c.report.StartErr = err == nil, err
			c.report.IsStopped = c.report.IsStopped || errors.Is(err, control.ErrRefused)
			k.Visit(ctx, h)
		})
	})
}

func (k *Keeper) stopIfDue(h *lanes.State, c *instance) {
	duty, now, done := h.Ledger.Control, k.Loop.Now(), make(chan struct{})
	if now.Before(c.nextStopAt) {
		return
	}
	// The script of a daemon that has died may still be at work, and bring the instance up after this stop.
	mayStillStart := c.startDone == nil && duty.ServesAt.IsZero() && now.Sub(duty.StartedAt).Abs() < control.StartTimeout
	c.stopDone = done
	k.Loop.Go(func() {
		ctx, cancel := withTimeToFinish(k.Loop.Ctx)
		defer cancel()
		c.endStart()
		err := k.callStop(ctx, duty)
		close(done)
		k.Loop.Send(func(ctx context.Context) {
			c.endStop(err, k.Loop.Now())
			c.report.IsStopped = c.report.IsStopped || err == nil && !mayStillStart
			k.Visit(ctx, h)
		})
	})
}

func (c *instance) endStart() {
	if c.startDone != nil {
		c.cancelStart()
		<-c.startDone
	}
}

func (c *instance) endStop(err error, now time.Time) {
	c.stopDone, c.nextStopAt = nil, now.Add(laterPause)
	switch {
	case c.hasFailed:
		c.report.StopErr = err
	case err != nil:
		c.hasFailed, c.nextStopAt = true, now.Add(firstPause)
	}
}

// MakeRoom stops the lane's control. The function that it returns waits some seconds for that, outside the loop.
func (k *Keeper) MakeRoom(h *lanes.State) (wait func()) {
	c := k.find(h)
	if c == nil {
		return func() {}
	}
	c.report.IsInterrupted, c.nextStopAt = true, time.Time{}
	k.Follow(h)
	done, late := c.stopDone, time.After(maxWait)
	if done == nil {
		return func() {}
	}
	return func() {
		select {
		case <-done:
		case <-late:
		}
	}
}

// StopAll is MakeRoom for a daemon that exits. The next one journals the end.
func (k *Keeper) StopAll() (wait func()) {
	var waits []func()
	for _, h := range k.Lanes.All {
		waits = append(waits, k.MakeRoom(h))
	}
	return func() {
		for _, wait := range waits {
			wait()
		}
	}
}
