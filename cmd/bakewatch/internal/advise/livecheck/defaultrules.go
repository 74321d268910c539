package livecheck

import "github.com/bakewatch/bakewatch/rules"

// checkAddedErrorRule finds no mistakes, because the plan never asked for this rule.
func (c *ruleCheck) checkAddedErrorRule() {
	if c.hadSeries(c.selectorOf("requests")) {
		c.report(newFinding(LevelNote, "sensitivity", "kind", "the plan's rules replace the preset's, so a rollback for failing requests needs approval").
			withHint("to keep the preset's rules, set merge_rules = true at the top of the plan"))
	}
}

const exceptionsRuleName = "exceptions"

// checkExceptionsRule only notes what is missing, because the plan works without it.
func (c *ruleCheck) checkExceptionsRule() {
	if c.spec.Name != exceptionsRuleName { // a counter of retries may begin with the first one
		return
	}
	if requests := c.selectorOf("requests"); !c.hadSeries(requests) {
		c.report(newFinding(LevelNote, "sensitivity", "kind", "there is no %s, so an unhandled exception may count as a success", requests.Metric).
			withHint("export it (ASP.NET Core 8 with prometheus-net does), or count requests outside the exception handler"))
	}
}

// adviseMerging ends a hint that leads to the plan's first [[rule]], if that would take the others away.
func (c *ruleCheck) adviseMerging() string {
	if c.plan.MergesRules || c.spec.Origin != rules.OriginPreset {
		return ""
	}
	return " (before you add a [[rule]], set merge_rules = true at the top of the plan)"
}
