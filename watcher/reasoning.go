package watcher

import (
	"cmp"
	"slices"

	"github.com/bakewatch/bakewatch/rules"
)

// WithEvaluations returns the view with the latest evaluations, and the reasoning that matters most by them.
func (v WatchView) WithEvaluations(latest []rules.Evaluation) WatchView {
	v.Evaluations, v.Reasoning = latest, nil
	if v.RollbackDecision != nil { // they may be of its target
		latest = nil
	}
	if r := v.Ruling; r != nil {
		v.Reasoning = cmp.Or(evaluationOfRule(r.DecidingRuleName, latest).Reasoning, evaluationOfRule(r.DecidingRuleName, r.Evaluations).Reasoning)
	}
	if v.Reasoning == nil {
		v.Reasoning = findReasoningWithoutRuling(latest)
	}
	return v.withDoubtOfBlame()
}

// withDoubtOfBlame lets the result of a rollback overrule what was thought before it.
func (v WatchView) withDoubtOfBlame() WatchView {
	if doubt := v.DescribeDoubtOfBlame(); doubt != "" {
		v.Reasoning = new(*cmp.Or(v.Reasoning, &rules.Reasoning{}))
		v.Reasoning.Blame = doubt
	}
	return v
}

// findReasoningWithoutRuling prefers a wait to grave harm that no rule explains, and that to a remark.
func findReasoningWithoutRuling(evaluations []rules.Evaluation) *rules.Reasoning {
	var wait, harm, remark *rules.Reasoning
	for _, e := range evaluations {
		switch {
		case e.Reasoning != nil && e.Verdict != rules.VerdictHealthy:
			wait = cmp.Or(wait, e.Reasoning)
		case seesGraveHarm(e):
			harm = &rules.Reasoning{Worse: e.GraveHarm.Text, Harm: "Many of the service's users.", Blame: "It isn't known yet whether this deployment is the cause."}
		default:
			remark = cmp.Or(remark, e.Reasoning)
		}
	}
	return cmp.Or(wait, harm, remark)
}

// findLastReasoning returns that of a watch's last breach, or nil.
func findLastReasoning(watch uint64, entries []Entry) *rules.Reasoning {
	for _, e := range slices.Backward(entries) {
		if r := e.Ruling; e.WatchSeq == watch && r != nil && r.DecidingRuleName != "" {
			return evaluationOfRule(r.DecidingRuleName, r.Evaluations).Reasoning
		}
	}
	return nil
}

// evaluationOfRule returns an empty one if there is none.
func evaluationOfRule(rule string, evaluations []rules.Evaluation) rules.Evaluation {
	if i := slices.IndexFunc(evaluations, func(e rules.Evaluation) bool { return e.RuleName == rule }); i >= 0 {
		return evaluations[i]
	}
	return rules.Evaluation{}
}

// haveGuardsChanged reports whether the ruling gives reasons that no longer hold.
func (w *Watch) haveGuardsChanged(latest []rules.Evaluation) bool {
	then, now := evaluationOfRule(w.Ruling.DecidingRuleName, w.Ruling.Evaluations), evaluationOfRule(w.Ruling.DecidingRuleName, latest)
	return now.Verdict == rules.VerdictBreached && !slices.Equal(guardsOf(then), guardsOf(now))
}

// applyVerdicts also rewords the ruling, because a new one would page again and drop the votes.
func applyVerdicts(w *Watch, e Entry) {
	w.followFadingBreach(e)
	w.LastJournaledEvaluations, w.LastEvaluationsJournaledAt = slices.Clone(e.Evaluations), e.At
	w.trouble = w.trouble.with(w, e.Evaluations)
	if w.haveGuardsChanged(e.Evaluations) {
		w.Ruling = new(w.Ruling.WithReasoningOf(evaluationOfRule(w.Ruling.DecidingRuleName, e.Evaluations)))
	}
}
