package loop

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// A rule that goes on without a part of its past is a stand-in. Its successor keeps reading, then takes its place and
// catches up. So a failed or slow request delays what the past would show, but never loses it.

// maxIntervalsLimitWaits is how long a plain limit waits for its past. Without that, it asks at most.
const maxIntervalsLimitWaits = 4

type ruleBuilder = func(rules.Plan) ([]rules.Rule, error)

// startAnew returns the same rule without any evidence.
func (m ruleRef) startAnew(build ruleBuilder) *ruleState {
	all := newWatchEvaluator(m.watchEvaluator.lastMatchingWatch, m.lane.Ledger, build).ruleStates
	return all[slices.IndexFunc(all, func(f *ruleState) bool { return f.Name == m.ruleState.Name })]
}

// addSuccessor is for a rule that skips an optional baseline.
func (m ruleRef) addSuccessor(build ruleBuilder) {
	if f := m.ruleState; f.successor == nil {
		f.successor = m.startAnew(build)
		f.successor.needsWholePast = true
	}
}

// addStandInIfLate lets a plain limit work while its past is slow or unreadable. In an outage, that would gain nothing.
func (m ruleRef) addStandInIfLate(build ruleBuilder, last time.Time) {
	f := m.ruleState
	if f.pendingBaseline == nil || !f.HasPlainLimit {
		return
	}
	if f.waitsForPastSince.IsZero() || f.Err != nil && f.pendingBaseline.failureCount == 0 {
		f.waitsForPastSince = last
	}
	if last.Sub(f.waitsForPastSince) >= maxIntervalsLimitWaits*f.evaluationInterval {
		standIn := m.startAnew(build)
		standIn.UseLimitAlone()
		standIn.pendingBaseline, standIn.successor = nil, f
		m.watchEvaluator.replaceRule(standIn)
	}
}

func (s *watchEvaluator) replaceRule(with *ruleState) {
	for i, f := range s.ruleStates {
		if f.Name == with.Name && f != with {
			s.ruleStates[i], s.plan.Rules[i] = with, with.Rule
			s.follow(s.lastMatchingWatch)
		}
	}
}
