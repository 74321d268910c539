package judge

import "github.com/bakewatch/bakewatch/rules"

// AssumeBreaches returns the evaluations of rules whose evidence leaves no doubt, with the limits that a watch would put on them.
func AssumeBreaches(specs []rules.RuleSpec) []rules.Evaluation {
	evaluations, all := make([]rules.Evaluation, len(specs)), make(signs, len(specs))
	for i, spec := range specs {
		evaluations[i] = rules.Evaluation{
			RuleName: spec.Name, Verdict: rules.VerdictBreached, MaxPower: rules.PowerAuto, Attribution: rules.BreachAttribution{Cause: rules.CauseThisDeployment},
		}
		all[i] = judged{newRule(spec), &evaluations[i]}
	}
	all.share()
	return evaluations
}
