// Package guessed tells people what a derived plan has guessed from the shape of metrics, and how to confirm it.
package guessed

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"

	"github.com/bakewatch/bakewatch/internal/judge/ownsigns"
	"github.com/bakewatch/bakewatch/rules"
)

// Metrics are the selectors of a plan's guessed rules. Only Requests is always set.
type Metrics struct {
	Requests, Errors, Histogram string
	RequestsExcludeErrors       bool `json:"requests_exclude_errors"`
}

// Find returns the plan's guess, if it has one.
func Find(plan rules.Plan) (m Metrics, isFound bool) {
	for _, spec := range plan.Rules {
		var own Metrics
		if spec.Origin == rules.OriginShape && json.Unmarshal(spec.Options, &own) == nil {
			m = Metrics{cmp.Or(m.Requests, own.Requests), cmp.Or(m.Errors, own.Errors), cmp.Or(m.Histogram, own.Histogram), m.RequestsExcludeErrors || own.RequestsExcludeErrors}
		}
	}
	return m, m.Requests != ""
}

// String completes "Bakewatch guessed that".
func (m Metrics) String() string {
	if m.Histogram == "" {
		return m.Requests + " counts requests"
	}
	return m.Requests + " counts requests and " + m.Histogram + " times them"
}

// Explain returns lines that end with what to write if the guess is right.
func (m Metrics) Explain() []string {
	guess := fmt.Sprintf("Bakewatch guessed that %s. A guess only tells chat.", m)
	if m.Errors == "" { // no workload gets a preset without errors
		return []string{guess, "To make it a rule, give the workload a plan file: bakewatch init"}
	}
	return append([]string{guess, "To make it a rule for all workloads with this metric, add at the end of bakewatch.toml:"}, m.Preset()...)
}

var notInNames = regexp.MustCompile(`\W+`)

// Preset returns the lines of a preset with these metrics.
func (m Metrics) Preset() []string {
	lines := []string{
		"[preset.own-" + notInNames.ReplaceAllString(m.Requests, "-") + "]",
		"rule.error-rate.requests = " + ownsigns.QuoteTOML(m.Requests),
		"rule.error-rate.errors = " + ownsigns.QuoteTOML(m.Errors),
	}
	if m.RequestsExcludeErrors {
		lines = append(lines, "rule.error-rate.requests_exclude_errors = true")
	}
	if m.Histogram != "" {
		lines = append(lines, "rule.latency.histogram = "+ownsigns.QuoteTOML(m.Histogram))
	}
	return lines
}
