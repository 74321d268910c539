package compare

import (
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eprocess"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// describeUnusableLoadTest returns "" if the rule can compare with its load test.
func (c *Config) describeUnusableLoadTest() string {
	switch s := c.Settings.LoadTestSummary; {
	case s == nil:
		return "No passed load test was reported for this version."
	case s.IsTooSmall():
		return fmt.Sprintf("The load test has only %s.", quantity.FormatCountWithNoun(s.RequestCount, "requests"))
	}
	return ""
}

// reliesOnReportedLoadTest reports whether a load test that came with the version says what is healthy. It may have run
// against a stub, or without the errors that real users cause, and no one has reviewed it as they would a plan.
func (c *Config) reliesOnReportedLoadTest() bool {
	return c.describeUnusableLoadTest() == "" && c.Settings.LoadTestSummary.IsReported && c.Limit == nil
}

// addHistoryToReportedLoadTest keeps such a load test from blaming a version that is as good as the service always was.
func (c *Config) addHistoryToReportedLoadTest() {
	if kinds := c.Settings.ControlGroups; c.reliesOnReportedLoadTest() && !slices.Contains(kinds, rules.ControlBeforeDeployment) {
		c.Settings.ControlGroups = append(slices.Clip(kinds), rules.ControlBeforeDeployment)
	}
}

func (e *evidence) hasOnlyReportedLoadTest(f eprocess.Finding) bool {
	return e.reliesOnReportedLoadTest() && !e.judge.Config().HasHistory && f.HasNoUsableControl
}
