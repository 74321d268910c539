package ownsigns

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

var metricNames = regexp.MustCompile(`[\w.:]+`)

// listJudged returns the metrics whose failures are the business of a rule, and that of the service's requests.
func listJudged(plan *rules.Plan) (judged []string, requests string) {
	for _, spec := range plan.Rules {
		var o struct{ Errors, Expr, Histogram, Requests string }
		_ = json.Unmarshal(spec.Options, &o) // building the rule reports the error
		requests = cmp.Or(requests, metricNames.FindString(o.Requests))
		judged = append(judged, metricNames.FindAllString(o.Errors+" "+o.Expr, -1)...)
		if spec.Kind == "latency" { // it counts the same requests again
			judged = append(judged, metricNames.FindString(o.Histogram)+"_count")
		}
	}
	return judged, requests
}

// writeRule returns the lines of a rule that this rise would breach. It compares shares if the metric counts enough successes
// too. The metric may lack the plan's version label, so the rule judges all versions together.
func (t *Tracker) writeRule(r rise) []string {
	lines := []string{"[[rule]]", "name = " + strconv.Quote(nameRule(t.Plan, r.metric))}
	failures := r.within(t.service).String()
	isShare := r.label != "" && !slices.Contains(levelLabels, r.label) && t.before.rates[counter{metric: r.metric}] >= busyRate
	// With select = "none", an error-rate couldn't find pods.
	if isShare && t.Plan.SeriesSelection.PodLabel == "" {
		all := t.service.WithMetricName(r.metric).String()
		return append(lines, `kind = "error-rate"`, `select = "none"`, "errors = "+QuoteTOML(failures), "requests = "+QuoteTOML(all))
	}
	window := max(weekStep, 4*time.Duration(t.Plan.EvaluationInterval))
	halfway := (r.now + r.usual) / 2 * window.Minutes()
	expr := fmt.Sprintf("sum(increase(%s[%s])) or vector(0)", failures, rules.Duration(window))
	return append(lines, `kind = "query"`, "expr = "+QuoteTOML(expr), fmt.Sprintf("max = %.0f", math.Ceil(halfway)), `severity = "warning"`)
}

var notInNames = regexp.MustCompile(`[^a-z0-9]+`)

// nameRule returns a name that is valid and free, and no default rule's.
func nameRule(plan *rules.Plan, metric string) string {
	const maxLength = 40
	name := notInNames.ReplaceAllString("own-"+strings.ToLower(strings.TrimSuffix(metric, "_total")), "-")
	name = strings.TrimSuffix(name[:min(len(name), maxLength)], "-")
	for slices.ContainsFunc(plan.Rules, func(s rules.RuleSpec) bool { return s.Name == name }) {
		name += "-2"
	}
	return name
}

// QuoteTOML returns PromQL as a string that people can paste into their files.
func QuoteTOML(text string) string {
	if strings.Contains(text, "'") {
		return strconv.Quote(text) // a selector has only printable characters, which Go and TOML escape alike
	}
	return "'" + text + "'"
}

// selectService returns the series of all versions.
func selectService(plan *rules.Plan) (*promql.Selector, promql.SeriesScope, error) {
	scope, err := promql.NewSeriesScope(rules.SeriesSelection{PodLabel: plan.SeriesSelection.PodLabel})
	if err != nil {
		return nil, scope, err
	}
	targets, err := promql.ParseSelector(plan.OwnSigns)
	if err != nil {
		return nil, scope, err
	}
	all, _ := scope.SeriesOfAllVersions(targets)
	service, _ := all.Parts()
	return service, scope, nil
}
