package evaluate

import (
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	// maxLateness is how much longer than settle a watch waits for samples.
	maxLateness = 2 * time.Minute
	// harmlessLateness only delays counts. Later samples make instances look dead, and versions idle.
	harmlessLateness = 45 * time.Second
	// maxSecondLooks limits how often a watch reads its gaps again, which costs as much as catching up.
	maxSecondLooks = 3
)

// lateness follows the samples that arrive after their instant was evaluated. They count at a later one, so the bake ends
// that much later. If they are very late, the watch waits for them from then on, and judges again from the deployment.
type lateness struct {
	wait time.Duration // a multiple of the interval, so that the instants stay the same
	// lag is how late samples are even so, and lagAt when they last were.
	lag   time.Duration
	lagAt time.Time

	gapEndedAt  time.Time
	secondLooks int
}

// Lateness returns how much longer than settle the watch's samples take.
func (w *Watch) Lateness() time.Duration { return w.lateness.wait + w.lateness.lag }

func (f *Progress) noteArrivals(at time.Time) {
	if f.Group == nil || !slices.Contains(f.Watch.Rules, f) {
		return
	}
	l, a := &f.Watch.lateness, f.Group.Arrivals
	if a.Lateness >= l.lag || at.Sub(l.lagAt) >= maxLateness {
		l.lag, l.lagAt = a.Lateness, at
	}
	if a.EndsGap && !f.HasJustCaughtUp && at.After(l.gapEndedAt) && l.secondLooks < maxSecondLooks { // a queue may have filled the gap
		l.gapEndedAt = at
		l.secondLooks++
		f.addSuccessor()
	}
}

func (l *lateness) isTooLate() bool { return l.lag > harmlessLateness }

func (w *Watch) waitForLateSamples() {
	l := &w.lateness
	if !l.isTooLate() || l.wait >= maxLateness {
		return
	}
	wait := min(l.wait+l.lag+w.Interval, maxLateness+w.Interval-1).Truncate(w.Interval)
	w.Delay += wait - l.wait
	l.wait, l.lag = wait, 0
	for _, f := range slices.Clone(w.Rules) {
		if f.learning == nil && !f.IsBroken && !f.JudgesPods() && !f.Follows() {
			w.replaceRule(f.startAnew(false))
		}
	}
}

// markLateSamples lets incomplete counts neither pass a version nor roll it back.
func (w *Watch) markLateSamples() {
	if w.lateness.wait == 0 {
		return
	}
	delay := rules.Duration(w.Delay)
	tooLate := fmt.Sprintf("Samples arrive more than %s late, so requests are missing. Raise settle in the config file.", delay)
	for i, f := range w.Rules {
		switch e := &w.Evaluations[i]; {
		case !f.JudgesRequests() && f.Kind != rules.KindWork && f.Kind != rules.KindInstances, e.Sign == rules.SignNotJudged:
		case !w.lateness.isTooLate():
			e.Reason += fmt.Sprintf(" Samples arrive late, so this is as of %s ago.", delay)
		case e.Verdict == rules.VerdictBreached && f.JudgesRequests():
			guard.Doubt{Name: guard.UnsoundData, Reason: tooLate}.Limit(e)
		default:
			*e = rules.Evaluation{RuleName: e.RuleName, Verdict: rules.VerdictBlind, MaxPower: rules.PowerAuto, EvaluatedInstant: e.EvaluatedInstant, Reason: tooLate}
		}
	}
}
