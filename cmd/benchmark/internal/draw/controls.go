package draw

import (
	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/watcher"
)

// stage answers the daemon's queries. When that starts or stops a control, the world is played anew with it. Each instance
// has its own dice, so the samples up to then stay the same.
type stage struct {
	*harness.Sampler
	release  Release
	users    map[int]experience
	controls control.Runs
}

func (s *stage) followControl(e watcher.Entry) {
	if e.Control == nil || e.Lane.Service != watched {
		return
	}
	run := e.Control.Run
	isNew := run.Key != s.controls.Last().Key
	if isNew {
		s.controls = append(s.controls, run)
	}
	s.controls[len(s.controls)-1] = run
	hasChanged := isNew || !run.StoppedAt.IsZero()
	if !hasChanged || s.Err() != nil {
		return
	}
	w := newWorld(s.release)
	for _, run := range s.controls {
		w.addControl(run)
	}
	store, users := w.play()
	s.Sampler, s.users = harness.NewSampler(store, readAhead), users
}

// addControl adds an old instance that starts like any other, and gets an equal share.
func (w *world) addControl(run control.Run) {
	i := w.addInstance(watched, run.Version, harness.SecondOf(run.StartedAt)+tick, w.service.usualDelay+w.service.startTime)
	i.down, i.unready = append(i.down, w.allDown), w.allUnready
	if !run.StoppedAt.IsZero() {
		i.routed.until = harness.SecondOf(run.StoppedAt) + tick
		i.listed.until = i.routed.until + drainTime
	}
}
