package evaluate

import (
	"slices"
	"time"
)

// A rule that goes on without a part of its past is a stand-in. Its successor keeps reading, then takes its place and
// catches up. So a failed or slow request delays what the past would show, but never loses it.

// maxIntervalsLimitWaits is how long a plain limit waits for its past. Without that, it asks at most.
const maxIntervalsLimitWaits = 4

// startAnew returns the same rule without any evidence.
func (f *Progress) startAnew() *Progress {
	c := f.Watch.subject.Describe()
	plan := Start(c)
	plan.FollowRollout(f.Watch.rollout)
	return f.Watch.newProgress(plan.Rules[slices.IndexFunc(plan.Rules, func(r *Rule) bool { return r.Name == f.Name })], c)
}

// addSuccessor is for a rule that skips an optional baseline.
func (f *Progress) addSuccessor() {
	if f.successor == nil {
		f.successor = f.startAnew()
		f.successor.needsWholePast = true
	}
}

// addStandInIfLate lets a plain limit work while its past is slow or unreadable. In an outage, that would gain nothing.
func (f *Progress) addStandInIfLate(last time.Time) {
	if f.learning == nil || !f.HasPlainLimit {
		return
	}
	if f.waitsForPastSince.IsZero() || f.Err != nil && f.learning.failureCount == 0 {
		f.waitsForPastSince = last
	}
	if last.Sub(f.waitsForPastSince) >= maxIntervalsLimitWaits*f.Watch.Interval {
		standIn := f.startAnew()
		standIn.UseLimitAlone()
		standIn.learning, standIn.successor = nil, f
		f.Watch.replaceRule(standIn)
	}
}

func (w *Watch) replaceRule(with *Progress) {
	for i, f := range w.Rules {
		if f.Name == with.Name && f != with {
			w.Rules[i], w.plan.Rules[i] = with, with.Rule
			w.plan.FollowRollout(w.rollout)
		}
	}
}
