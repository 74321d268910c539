package authority

import (
	"cmp"
	"slices"

	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
)

// WithReasoningOf returns the ruling in the words of a later evaluation of its deciding rule. It allows exactly what it did before.
func (r Ruling) WithReasoningOf(later rules.Evaluation) Ruling {
	i := slices.IndexFunc(r.Evaluations, func(e rules.Evaluation) bool { return e.RuleName == later.RuleName })
	if i < 0 || later.Reasoning == nil {
		return r
	}
	r.Evaluations, r.PowerLimits = slices.Clone(r.Evaluations), slices.Clone(r.PowerLimits)
	r.Evaluations[i].Reasoning = later.Reasoning
	reason := later.Reasoning.Blame
	if later.Attribution.Cause == rules.CauseThisDeployment {
		reason = cmp.Or(later.MaxPowerReason, reason)
	}
	for i, limit := range r.PowerLimits {
		if limit.Name == causePowerLimitName || limit.Name == evidencePowerLimitName {
			r.PowerLimits[i].Reason = reason
		}
	}
	return r
}

// WithoutReasoning returns the ruling for a page that shows the reasoning beside it: the guards' limits don't repeat their figures.
func (r Ruling) WithoutReasoning() Ruling {
	i := slices.IndexFunc(r.Evaluations, func(e rules.Evaluation) bool { return e.RuleName == r.DecidingRuleName && e.Reasoning != nil })
	if i < 0 {
		return r
	}
	why := r.Evaluations[i].Reasoning
	r.PowerLimits = slices.Clone(r.PowerLimits)
	for i, limit := range r.PowerLimits {
		switch {
		case phrase.Quotes(why.Harm, limit.Reason):
			r.PowerLimits[i].Reason = "Users may not be affected."
		case phrase.Quotes(why.Blame, limit.Reason), limit.Name == causePowerLimitName:
			r.PowerLimits[i].Reason = rules.FirstSentenceWithoutPeriod(why.Blame) + "."
		}
	}
	return r
}
