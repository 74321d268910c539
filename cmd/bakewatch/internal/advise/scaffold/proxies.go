package scaffold

import (
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/survey"
	"github.com/bakewatch/bakewatch/rules"
)

// renderProxyRules stands in for the default rules, which would take the proxy's process for the application's.
// The rule work comes last, so that a setting can be offered within it.
func renderProxyRules(c *survey.Candidate) string {
	requests := setting{key: "requests", value: quoteTOML(c.Guess.Requests)}
	unavailable := setting{"unavailable", quoteTOML(c.SelectUnavailable()), "the proxy reaches no instance"}
	return renderRule(rules.KindInstances, requests, unavailable) + renderRule(rules.KindWork, requests)
}

// adviseApplications returns a line if a job counts for applications that get no plan.
func adviseApplications(c *survey.Candidate) []string {
	a := c.Applications
	switch {
	case len(a.LeftOut) == 0:
		return nil
	case a.Planned > 0:
		return []string{fmt.Sprintf("%d of the applications in its label %s have a plan. For %s, run bakewatch init NAME", a.Planned, a.Label, joinFirst(a.LeftOut))}
	}
	return []string{fmt.Sprintf("its label %s has %s. If these are applications behind it, run bakewatch init NAME for each", a.Label, joinFirst(a.LeftOut))}
}

// joinFirst names a few, and counts the rest.
func joinFirst(names []string) string {
	if more := len(names) - maxOtherCandidatesNamed; more > 0 {
		names = append(slices.Clone(names[:maxOtherCandidatesNamed]), fmt.Sprintf("%d more", more))
	}
	return rules.JoinAnd(names)
}
