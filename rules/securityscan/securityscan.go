// Package securityscan is the rule kind security-scan: how many findings a scanner has for the version,
// by its metrics or by its report.
//
// Start reading at Options, then exported.go and reported.go.
package securityscan

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"strings"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
	"github.com/bakewatch/bakewatch/rules/quantity"
	"github.com/bakewatch/bakewatch/rules/threshold"
)

// Options are those of a [[rule]] of kind security-scan.
type Options struct {
	FindingsSelector     string            `json:"findings" toml:"findings" doc:"Number of findings, with $version: trivy_image_vulnerabilities{image_repository=\"acme/shop\", image_tag=\"$version\"}. A version without findings needs a series with the value 0, or it looks unscanned. If you reuse tags, select by digest. Default: the scans that bakewatch evidence reports."`
	CountedSeverities    []string          `json:"severities" toml:"severities" doc:"Values of the label severity that count, in any case."`
	MaxFindings          quantity.Quantity `json:"max" toml:"max" doc:"Allowed number of findings."`
	CountNewFindingsOnly bool              `json:"new_only,omitempty" toml:"new_only" doc:"Count only findings that the previous version didn't have. Default: true."`
	FindingIDLabel       string            `json:"id,omitempty" toml:"id" doc:"For new_only: label that identifies findings, such as vulnerability_id. Default: compare numbers per severity."`
	MaxScanAge           rules.Duration    `json:"scanned_within,omitzero" toml:"scanned_within" doc:"Older scans count as no data. With findings, it needs scanned. Default: any age."`
	ScanTimeSelector     string            `json:"scanned,omitempty" toml:"scanned" doc:"Unix time of the scan."`
}

// NewRuleKind returns the kind of rule "security-scan".
func NewRuleKind() rules.ComponentKind {
	return rules.ComponentKind{
		Name: "security-scan",
		NewDefaultOptions: func() rules.ComponentOptions {
			return &Options{CountedSeverities: []string{"critical", "high"}, MaxFindings: quantity.MustParse("0")}
		},
	}
}

// Check implements rules.ComponentOptions.
func (o *Options) Check() error {
	if o.FindingsSelector == "" {
		return errors.Join(o.checkReportedOptions(), o.checkMaxFindings(), o.checkFindingIDLabel())
	}
	_, errFindings := o.parseFindingsSelector()
	_, errScanned := o.parseScanTimeSelector()
	return errors.Join(errFindings, errScanned, o.checkMaxFindings(), o.checkSeverities(), o.checkFindingIDLabel())
}

func (o *Options) parseFindingsSelector() (*promql.Selector, error) {
	findings, err := promql.ParseRequiredSelectorOption("findings", o.FindingsSelector)
	if err == nil && !findings.SelectsPlaceholderValue("version") {
		return nil, &rules.ConfigKeyError{Key: "findings", Hint: `such as image_tag="$version"`, Err: errors.New("does not select the version")}
	}
	return findings, err
}

// parseScanTimeSelector returns nil if the option is not set.
func (o *Options) parseScanTimeSelector() (*promql.Selector, error) {
	switch {
	case o.MaxScanAge < 0:
		return nil, &rules.ConfigKeyError{Key: "scanned_within", Err: fmt.Errorf("%s is negative", o.MaxScanAge)}
	case o.ScanTimeSelector == "" && o.MaxScanAge > 0:
		return nil, &rules.ConfigKeyError{
			Key: "scanned_within", Hint: "set scanned to a metric whose value is the Unix time of the scan",
			Err: errors.New("needs scanned"),
		}
	case o.ScanTimeSelector == "":
		return nil, nil
	case o.MaxScanAge == 0:
		return nil, &rules.ConfigKeyError{Key: "scanned", Hint: `scanned_within = "24h"`, Err: errors.New("has no effect without scanned_within")}
	}
	return promql.ParseRequiredSelectorOption("scanned", o.ScanTimeSelector)
}

func (o *Options) checkMaxFindings() error {
	if o.MaxFindings.IsZero() || o.MaxFindings.Unit() != quantity.UnitNone || o.MaxFindings.Value() < 0 || o.MaxFindings.Value() != math.Trunc(o.MaxFindings.Value()) {
		return &rules.ConfigKeyError{Key: "max", Hint: "max = 0", Err: fmt.Errorf("%q is not a number of findings", o.MaxFindings)}
	}
	return nil
}

func (o *Options) checkSeverities() error {
	for _, severity := range o.CountedSeverities {
		if strings.TrimSpace(severity) == "" {
			return &rules.ConfigKeyError{Key: "severities", Err: errors.New("a severity is empty")}
		}
	}
	return nil
}

func (o *Options) checkFindingIDLabel() error {
	fieldError := func(hint, format string, args ...any) error {
		return &rules.ConfigKeyError{Key: "id", Hint: hint, Err: fmt.Errorf(format, args...)}
	}
	switch {
	case o.FindingIDLabel == "":
		return nil
	case !o.CountNewFindingsOnly:
		return fieldError("new_only = true", "has no effect without new_only")
	case o.FindingIDLabel == "instance" || o.FindingIDLabel == "pod":
		return fieldError("such as vulnerability_id", "%s is the label of the exporter, not of a finding", o.FindingIDLabel)
	}
	return promql.CheckLabelName("id", o.FindingIDLabel)
}

// Traits implements rules.RuleOptions.
func (o *Options) Traits() rules.EvaluationTraits { return rules.EvaluationTraits{IgnoresWindow: true} }

// BuildRule implements rules.RuleOptions. It ignores [select], because scans are about images and
// not about running targets.
func (o *Options) BuildRule(setting rules.RuleSettings) (rules.Rule, error) {
	if o.FindingsSelector == "" {
		return o.newReportedRule(setting), nil
	}
	findings, errFindings := o.parseFindingsSelector()
	scanned, errScanned := o.parseScanTimeSelector()
	if err := errors.Join(errFindings, errScanned); err != nil {
		return nil, err
	}
	counted := *o
	if findings.HasMatcherFor("severity") { // that replaces severities
		counted.CountedSeverities = nil
	}
	rule := exportedRule{options: &counted, findings: findings, scanned: scanned, name: setting.Name, source: setting.PrometheusName}
	limit, err := threshold.NewRule(threshold.Config{
		RuleSettings:    setting,
		MeasureKind:     threshold.MeasureCurrentValue,
		Limits:          threshold.Limits{Max: new(o.MaxFindings.Value())},
		DescribeSymptom: o.describeCount,
		BuildQueries:    rule.Queries,
	})
	if err != nil {
		return nil, err
	}
	rule.limit = limit
	return rule, nil
}

// describeCount knows new findings by their total, which only a comparison has.
func (o *Options) describeCount(e rules.Evaluation) string {
	if o.CountNewFindingsOnly && e.TotalEvents >= e.BadEvents {
		return quantity.FormatCountWithNoun(*e.MeasuredValue, "new findings")
	}
	return quantity.FormatCountWithNoun(*e.MeasuredValue, "findings")
}

func (o *Options) filterByCountedSeverities(findings *promql.Selector) *promql.Selector {
	if len(o.CountedSeverities) == 0 {
		return findings
	}
	quoted := make([]string, len(o.CountedSeverities))
	for i, severity := range o.CountedSeverities {
		quoted[i] = promql.EscapeDollars(regexp.QuoteMeta(severity))
	}
	return findings.WithDefaultRegexMatcher("severity", "(?i:"+strings.Join(quoted, "|")+")")
}
