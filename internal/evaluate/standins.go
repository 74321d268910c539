package evaluate

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/read"
	"github.com/bakewatch/bakewatch/rules"
)

// A rule that goes on without a part of its past is a stand-in. Its successor keeps reading, then takes its place and
// catches up. So a failed or slow request delays what the past would show, but never loses it.

const (
	// maxIntervalsLimitWaits is how long a plain limit waits for its past. Without that, it asks at most.
	maxIntervalsLimitWaits = 4
	// maxIntervalsGroupWaits is shorter than a test needs to prove a total failure.
	maxIntervalsGroupWaits = 2
)

// startAnew returns the same rule, with its followers, without any evidence.
func (f *Progress) startAnew(isStandIn bool) *Progress {
	c := f.Watch.subject.Describe()
	c.SkipsDays, c.SkipsPast = isStandIn, isStandIn && f.Group != nil && f.Group.Depth == read.RecentPast
	plan := c.StartSome(func(spec rules.RuleSpec) bool {
		return slices.ContainsFunc(f.Members, func(member *Progress) bool { return member.Name == spec.Name })
	})
	plan.FollowRollout(f.Watch.rollout)
	return f.Watch.newProgresses(plan, c)[0]
}

// addSuccessor is for a rule that skips an optional baseline.
func (f *Progress) addSuccessor() {
	if f.successor == nil {
		f.successor = f.startAnew(false)
		f.successor.needsWholePast = true
	}
}

// addStandInIfLate lets a rule work while its past is slow or unreadable. In an outage, that would gain nothing.
func (f *Progress) addStandInIfLate(last time.Time) {
	canReadLess := f.CanSkipDays || f.Group != nil && f.Group.Depth > read.NoPast
	canHaveStandIn := canReadLess || f.HasPlainLimit
	if f.learning == nil || f.standIn != nil || !canHaveStandIn {
		return
	}
	isPrometheusDown := f.Err != nil && f.learning.failureCount == 0 // an outage doesn't count as a failure of the request
	if f.waitsForPastSince.IsZero() || isPrometheusDown {
		f.waitsForPastSince = last
	}
	patience := maxIntervalsLimitWaits * f.Watch.Interval
	wantsDays := f.CanSkipDays || canReadLess && f.Group.WantedDepth == read.WholePast // a test does, and a plain limit doesn't
	if wantsDays {
		patience = maxIntervalsGroupWaits * f.Watch.Interval
	}
	if last.Sub(f.waitsForPastSince) < patience {
		return
	}
	standIn := f.startAnew(true)
	standIn.successor = f
	if canReadLess {
		f.standIn = standIn // it has a little to read too
		return
	}
	standIn.UseLimitAlone()
	standIn.learning = nil
	f.Watch.replaceRule(standIn)
}

// takeOver puts a rule that has learned its past in place, unless it is a stand-in that is no longer needed.
func (f *Progress) takeOver() {
	f.standIn = nil
	mayTakeOver := f.refusals.endPast()
	if mayTakeOver && !f.isNeedless() {
		f.Watch.replaceRule(f)
	}
}

func (f *Progress) isNeedless() bool {
	next := f.successor
	return next != nil && (next.learning == nil && !next.IsBroken || next.isNeedless())
}

// readers yields those that may read the past for this rule: itself, its stand-ins and, once it works, its successors.
func (f *Progress) readers(yield func(*Progress) bool) {
	for one := f; one != nil; one = one.standIn {
		if !yield(one) {
			return
		}
	}
	for one := f.successor; one != nil && f.learning == nil; one = one.successor {
		if !yield(one) {
			return
		}
	}
}

func (w *Watch) replaceRule(leader *Progress) {
	for _, with := range leader.Members {
		i := slices.IndexFunc(w.Rules, func(f *Progress) bool { return f.Name == with.Name })
		w.Rules[i], w.plan.Rules[i] = with, with.Rule
	}
	w.plan.FollowRollout(w.rollout)
}
