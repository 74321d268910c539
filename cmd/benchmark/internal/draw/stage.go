package draw

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/watcher"
)

// timeAfterRollback outlasts the check of a recovery.
const timeAfterRollback = 15 * minute

// stage answers the daemon's queries. When that starts or stops a control, or rolls back, the world is played anew with it.
// Each instance has its own dice, so the samples up to then stay the same.
type stage struct {
	*harness.Sampler
	release      Release
	users        map[int]experience
	controls     control.Runs
	rolledBackAt int
}

func (s *stage) follow(e watcher.Entry) {
	switch {
	case e.Lane.Service != watched:
	case e.Kind == watcher.EntryRollbackDecided:
		s.rolledBackAt = harness.SecondOf(e.At)
		s.playAnew()
	case e.Control != nil:
		run := e.Control.Run
		hasChanged := run.Key != s.controls.Last().Key || !run.StoppedAt.IsZero()
		s.controls = s.controls.With(run)
		if hasChanged {
			s.playAnew()
		}
	}
}

func (s *stage) playAnew() {
	if s.Err() != nil {
		return
	}
	w := newWorld(s.release)
	planned := slices.Clone(w.instances)
	for _, run := range s.controls {
		w.addControl(run)
	}
	if s.rolledBackAt < forever {
		w.undoRollout(planned, s.rolledBackAt)
	}
	store, users := w.play()
	s.Sampler, s.users = harness.NewSampler(store, readAhead), users
}

// addControl adds an old instance that gets an equal share.
func (w *world) addControl(run control.Run) {
	i := w.startOldInstance(harness.SecondOf(run.StartedAt))
	if !run.StoppedAt.IsZero() {
		i.routed.until = harness.SecondOf(run.StoppedAt) + tick
		i.listed.until = i.routed.until + drainTime
	}
}

// startOldInstance adds one that starts like any other.
func (w *world) startOldInstance(t int) *instance {
	i := w.addInstance(watched, oldVersion, t+tick, w.service.usualDelay+w.service.startTime)
	i.down, i.unready = append(i.down, w.allDown), w.allUnready
	return i
}

// rollbackEndsAt is when the old version serves again.
func (s service) rollbackEndsAt(decidedAt int) int {
	if !starts(s) {
		return decidedAt + tick
	}
	return decidedAt + tick + s.usualDelay + s.startTime
}

func (r Release) findRollbackEnd(w *watcher.Watch) time.Time {
	return harness.TimeOf(r.service.rollbackEndsAt(harness.SecondOf(w.RollbackIntendedAt)))
}

// undoRollout keeps the old instances that still serve, and replaces all others at once.
func (w *world) undoRollout(planned []*instance, t int) {
	w.goneAt = w.service.rollbackEndsAt(t)
	w.lastsUntil = max(w.lastsUntil, w.goneAt+timeAfterRollback)
	if !starts(w.service) {
		return
	}
	missing := w.service.instances
	for _, i := range planned {
		switch {
		case i.job != watched:
		case i.listed.from > t:
			i.listed.until = i.listed.from
		case i.version == oldVersion && i.listed.has(t) && i.routed.has(t):
			i.listed.until, i.routed.until = forever, forever
			missing--
		default:
			i.routed.until = min(i.routed.until, w.goneAt)
			i.listed.until = min(i.listed.until, w.goneAt+drainTime)
		}
	}
	for range missing {
		w.startOldInstance(t)
	}
}
