// Package check is the rule kind check: whether a test that ran after the deployment has passed. Its Rule also serves
// scans without an exporter. It queries nothing.
//
// Start reading at Options, then rule.go.
package check

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/bakewatch/bakewatch/rules"
)

// Options are those of a [[rule]] of kind check.
type Options struct {
	TestName string `json:"test" toml:"test" doc:"Name of the result, as in bakewatch evidence --name. Required."`
}

// NewRuleKind returns the kind of rule "check".
func NewRuleKind() rules.ComponentKind {
	return rules.ComponentKind{Name: "check", NewDefaultOptions: func() rules.ComponentOptions { return &Options{} }}
}

const maxNameLength = 120

// Check implements rules.ComponentOptions.
func (o *Options) Check() error {
	switch {
	case strings.TrimSpace(o.TestName) == "":
		return &rules.ConfigKeyError{Key: "test", Err: errors.New("the name of a result is required"), Hint: `test = "smoke", for bakewatch evidence --name smoke`}
	case utf8.RuneCountInString(o.TestName) > maxNameLength:
		return &rules.ConfigKeyError{Key: "test", Err: fmt.Errorf("is longer than %d characters", maxNameLength)}
	}
	return nil
}

// Traits implements rules.RuleOptions.
func (o *Options) Traits() rules.EvaluationTraits { return rules.EvaluationTraits{IgnoresWindow: true} }

// BuildRule implements rules.RuleOptions.
func (o *Options) BuildRule(settings rules.RuleSettings) (rules.Rule, error) {
	return Rule{
		Settings: settings, Reads: o.reads, Judge: o.judge,
		Missing: fmt.Sprintf("No result named %q was reported since the deployment.", o.TestName),
	}, nil
}

// reads also takes "smoke 2", which is the second file of one command.
func (o *Options) reads(r rules.Report) bool {
	number, isNumbered := strings.CutPrefix(r.Name, o.TestName+" ")
	return r.IsAfterDeployment && (r.Name == o.TestName || isNumbered && strings.Trim(number, "0123456789") == "")
}

func (o *Options) judge(r rules.Report, previous []rules.Report, _ time.Time) rules.Evaluation {
	describe := func(result string) string {
		if r.Summary != "" {
			result += ": " + strings.TrimSuffix(r.Summary, ".")
		}
		return fmt.Sprintf("The check %q %s.", r.Name, result)
	}
	switch {
	case r.IsIncomplete:
		return rules.Evaluation{Verdict: rules.VerdictNoData, Reason: describe("tested nothing")}
	case r.HasPassed:
		return rules.Evaluation{Verdict: rules.VerdictHealthy, Reason: describe("passed")}
	}
	e := rules.Evaluation{Verdict: rules.VerdictBreached, Reason: describe("failed")}
	if slices.ContainsFunc(previous, func(old rules.Report) bool { return old.Name == r.Name && !old.HasPassed && !old.IsIncomplete }) {
		e.Reason += " It failed for the previous version too."
		e.Attribution.Cause = rules.CauseAffectsAllVersions
	}
	return e
}
