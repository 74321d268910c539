package evaluate

import (
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

const (
	// maxLateness is how much longer than settle a watch waits for samples.
	maxLateness = 2 * time.Minute
	// maxLostShare of the requests may stay uncounted, because counting again costs as much as starting a watch.
	maxLostShare = 0.01
)

// lateness follows the requests whose samples arrive after their instant was evaluated. No later increase has them, so the
// watch waits longer from then on, and counts again from the deployment.
type lateness struct {
	wait          time.Duration // a multiple of the interval, so that the instants stay the same
	counted, lost float64
	// skew is how much lower an instant's counters were when they were read again. Replicas behind one address differ both ways.
	skew         float64
	at, lastLate time.Time
}

// Lateness returns how much longer than settle the watch waits for samples.
func (w *Watch) Lateness() time.Duration { return w.lateness.wait }

func (f *Progress) noteArrivals(at time.Time) {
	if e, is := f.Evidence.(interface {
		Arrivals() (counted, late float64)
	}); is && slices.Contains(f.Watch.Rules, f) {
		counted, late := e.Arrivals()
		f.Watch.lateness.add(at, counted, late)
	}
}

func (l *lateness) add(at time.Time, counted, late float64) {
	l.at, l.counted = at, l.counted+counted
	switch {
	case late < 0 && -late <= l.counted: // a larger fall is a series that has ended
		l.skew = -2 * late
	case late > l.skew:
		l.lost, l.lastLate = l.lost+late, at
	case late > 0:
		l.skew = 0
	}
}

func (l *lateness) hasLost() bool { return l.lost > maxLostShare*l.counted }

// recountLateSamples doubles the wait. At the longest one, it counts again only once samples are in time.
func (w *Watch) recountLateSamples() {
	l := &w.lateness
	if !l.hasLost() || l.wait >= maxLateness && l.at.Sub(l.lastLate) < maxLateness {
		return
	}
	wait := (min(max(2*l.wait, 1), maxLateness) + w.Interval - 1).Truncate(w.Interval)
	w.Delay += wait - l.wait
	*l = lateness{wait: wait}
	for _, f := range w.Rules {
		if f.learning == nil && !f.IsBroken && !f.JudgesPods() {
			w.replaceRule(f.startAnew())
		}
	}
}

// markLateSamples lets incomplete counts neither pass a version nor roll it back.
func (w *Watch) markLateSamples() {
	if w.lateness.wait == 0 {
		return
	}
	delay := rules.Duration(w.Delay)
	tooLate := fmt.Sprintf("Samples arrive more than %s late, so requests are missing. Raise settle in the daemon's file.", delay)
	for i, f := range w.Rules {
		switch e := &w.Evaluations[i]; {
		case !f.judgesRequests() && f.kind != rules.KindWork && f.kind != rules.KindInstances, e.Sign == rules.SignNotJudged:
		case !w.lateness.hasLost():
			e.Reason += fmt.Sprintf(" Samples arrive late, so this is as of %s ago.", delay)
		case e.Verdict == rules.VerdictBreached && f.judgesRequests():
			e.LimitPower(rules.PowerAsk, tooLate)
		default:
			*e = rules.Evaluation{RuleName: e.RuleName, Verdict: rules.VerdictBlind, MaxPower: rules.PowerAuto, EvaluatedInstant: e.EvaluatedInstant, Reason: tooLate}
		}
	}
}
