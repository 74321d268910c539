package watcher

import (
	"cmp"
	"strings"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/target"
)

// A plan in shadow mode passes every version. This file keeps such a pass from counting for more than the rules have seen.

// asIfEnforced returns the lane by which to say how its watched version did.
func (l Lane) asIfEnforced() Lane {
	w := *l.OpenWatch
	w.Plan = serving.AsIfEnforced(w.Plan)
	l.OpenWatch = &w
	return l
}

// newShadowPassEntry returns false if the version would have passed anyway.
func (l Lane) newShadowPassEntry(in LaneInput) (Entry, bool) {
	if !serving.IsInShadow(l.OpenWatch.Plan) {
		return Entry{}, false
	}
	enforced, evaluations := l.asIfEnforced(), in.EvaluationRound.Evaluations
	breached, unjudged := enforced.OpenWatch.OneBreachedAndOneUnjudgedReason(verdictsForPass(enforced.OpenWatch.Plan, evaluations))
	if breached != "" {
		breached += " " + describeWithheldAction(authority.DecideRulingOnBreaches(enforced.rulingInput(in, evaluations)))
	}
	text := cmp.Or(breached, l.describeInheritedTrouble(in), unjudged)
	past := l.OpenWatch.toPastWatch(in.Now, OutcomePassed, text)
	past.Record = &target.Record{IsOfShadow: true}
	return Entry{Kind: EntryWatchClosed, Outcome: OutcomePassed, Text: strings.TrimSpace(text), Ledger: new(l.Ledger.withPastWatch(past))}, text != ""
}

func describeWithheldAction(r authority.Ruling) string {
	action := serving.DescribeWithheld(r.Power, r.RollbackTarget.Version)
	if r.Power > rules.PowerAsk && r.FallbackExecutorName != "" {
		action = "run " + r.FallbackExecutorName
	}
	return serving.WithheldText + action + "."
}

// hasPassed is false for a pass that only shadow mode has allowed.
func (p PastWatch) hasPassed() bool {
	return p.Outcome == OutcomePassed && !p.Record.PassedOnlyInShadow()
}

func (p PastWatch) hasFailedInShadow() bool {
	return p.Outcome == OutcomePassed && p.Record.PassedOnlyInShadow() && p.BreachedRuleName != ""
}
