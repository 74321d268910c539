package livecheck

import (
	"slices"

	"github.com/bakewatch/bakewatch/rules"
)

// checkInstances says whether the rule can see an instance that doesn't run.
func (c *ruleCheck) checkInstances() {
	key := c.findKey([]string{"targets", "healthy"})
	switch {
	case key != "" && c.hadSeries(c.selectorOf(key)):
		c.report(newFinding(LevelNote, "sensitivity", "kind", "it sees instances that are down in %s", c.selectorOf(key)))
	case c.option("unavailable") != "":
		c.report(newFinding(LevelNote, "sensitivity", "kind", "it sees instances that are down only in %s", c.selectorOf("unavailable")))
	case key != "" && c.spec.Origin == "" && c.option(key) != "up": // pushed metrics have no up
		c.findSeries(key, c.selectorOf(key))
	case slices.ContainsFunc(c.plan.Rules, func(s rules.RuleSpec) bool { return s.Kind == rules.KindPods }): // the cluster tells
	default:
		c.report(newFinding(LevelNote, "sensitivity", "kind", "no series tells which instances are up, so a version that never starts is asked about, not rolled back").
			withHint(`if a job scrapes the instances, list a rule with kind = %q, select = "none" and targets = 'up{job="JOB"}'`, rules.KindInstances))
	}
}

// isCheckedByOtherRule reports whether the rule only counts the requests of an earlier one.
func (c *ruleCheck) isCheckedByOtherRule() bool {
	return c.spec.Kind == rules.KindWork && c.spec.Origin != ""
}
