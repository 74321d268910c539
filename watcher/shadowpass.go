package watcher

import (
	"slices"
	"strings"
	"time"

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

func (l Lane) newShadowPassEntry(in LaneInput) (Entry, bool) {
	if !serving.IsInShadow(l.OpenWatch.Plan) {
		return Entry{}, false
	}
	why := l.describeWhyNoEnforcedPass(in)
	text := strings.TrimSpace(why.reason + " " + why.withheld)
	past := l.OpenWatch.toPastWatch(in.Now, OutcomePassed, text)
	past.Record = &target.Record{IsOfShadow: true}
	return Entry{Kind: EntryWatchClosed, Outcome: OutcomePassed, Text: text, Withheld: why.withheld, Ledger: new(l.Ledger.withPastWatch(past))}, text != ""
}

// objection says why the version wouldn't pass under enforce, and what Bakewatch would have done about it.
type objection struct{ reason, withheld string }

func (l Lane) describeWhyNoEnforcedPass(in LaneInput) objection {
	enforced, evaluations := l.asIfEnforced(), in.EvaluationRound.Evaluations
	verdicts := withVerdictsAtBakeEnd(evaluations)
	breached, unjudged := enforced.OpenWatch.OneBreachedAndOneUnjudgedReason(verdicts)
	isBlind := func(e rules.Evaluation) bool {
		return e.Verdict != rules.VerdictHealthy && e.Verdict != rules.VerdictInconclusive && e.Sign != rules.SignNotJudged
	}
	harm := target.Record{}.WithWatch(describeWatch(enforced, in, successor{})).Harm
	switch inherited := l.describeInheritedTrouble(in); {
	case breached != "":
		return objection{breached, describeWithheldAction(authority.DecideRulingOnBreaches(enforced.rulingInput(in, evaluations)))}
	case l.OpenWatch.withheldRollback != objection{}:
		return l.OpenWatch.withheldRollback
	case inherited != "":
		return objection{reason: inherited}
	case unjudged != "" && harm != "":
		return objection{unjudged, serving.WithheldText + "gone on watching."}
	case slices.ContainsFunc(verdicts, isBlind): // a longer bake would settle what is only inconclusive
		return objection{reason: unjudged}
	}
	return objection{}
}

// followWithheldRollback is called when a ruling ends. In shadow mode, more evidence doesn't renew it, so its forecast must do.
func (w *Watch) followWithheldRollback(endedAt time.Time) {
	r := w.Ruling
	if !serving.IsInShadow(w.Plan) || r == nil || r.DecidingRuleName == "" {
		return
	}
	dueAt := r.DecidingEvaluation().AutoRollbackExpectedAt
	spec, _ := w.Plan.FindRule(r.DecidingRuleName)
	hasOutlastedWait := !dueAt.IsZero() && endedAt.Sub(dueAt) > time.Duration(spec.Window) // a breach ends that long after its trouble
	wasOnlyWaiting := r.PowerIfEnforced() == rules.PowerAsk && r.MatchedAuthority.Power == rules.PowerAuto && hasOutlastedWait
	if wasOnlyWaiting || r.PowerIfEnforced() == rules.PowerAuto {
		action := serving.DescribeWithheld(rules.PowerAuto, r.RollbackTarget.Version)
		w.withheldRollback = objection{"It was degraded for a while: " + target.FirstSentence(r.DecidingEvaluation().Reason), serving.WithheldText + action + "."}
	}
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
	return p.Outcome == OutcomePassed && p.Record.HasFailedInShadow(p.BreachedRuleName)
}
