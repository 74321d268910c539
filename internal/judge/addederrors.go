package judge

import (
	"slices"

	"github.com/bakewatch/bakewatch/rules"
)

func (r *Rule) isAddedErrorRule() bool {
	return rules.RuleSpec{Kind: r.Kind, Origin: r.origin}.IsAddedErrorRule()
}

// withoutAddedErrorRule returns the rules that a pass can rest on.
func (s signs) withoutAddedErrorRule() signs {
	if i := slices.IndexFunc(s, func(j judged) bool { return j.rule.isAddedErrorRule() }); i >= 0 {
		return slices.Concat(s[:i], s[i+1:])
	}
	return s
}

// standAsideUnlessInDoubt lets a version pass when it would without this rule, neither sooner nor later.
func standAsideUnlessInDoubt(e *rules.Evaluation) {
	verdict := e.Verdict
	if verdict == rules.VerdictInconclusive && e.Sign == "" {
		verdict = e.BakeEndVerdictIfInconclusive
	}
	switch verdict {
	case rules.VerdictHealthy:
		e.Verdict, e.SequentialTest, e.IsProvenHealthy = verdict, nil, false // an early pass waits for tests, and rests on them
	case rules.VerdictNoData, rules.VerdictLowTraffic:
		e.Verdict, e.Sign = verdict, rules.SignNotJudged
	case rules.VerdictInconclusive, rules.VerdictBreached, rules.VerdictBlind:
	}
}
