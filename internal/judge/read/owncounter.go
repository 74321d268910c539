package read

import (
	"encoding/json"
	"regexp"
	"slices"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

const errorRateKind = "error-rate"

var (
	// ofProtocol matches selectors of HTTP or RPC answers. A service may have several such counters.
	ofProtocol = regexp.MustCompile(`(?i)http|rpc|=~?\s*["']\W*[45](\d\d|\.|xx|\[|\\)`)
	// ofFailedWork matches selectors that stand for the service's requests where no default rule does.
	ofFailedWork = regexp.MustCompile(`(?i)request|response|fail|err|exception`)
)

// counters are the options of an error rate that say what it counts.
type counters struct {
	Errors   string `json:"errors"`
	Requests string `json:"requests"`
}

func countersOf(spec rules.RuleSpec) (c counters) {
	_ = json.Unmarshal(spec.Options, &c) // building the rule reports the error
	return c
}

func (c counters) match(pattern *regexp.Regexp) bool {
	return pattern.MatchString(c.Errors) || pattern.MatchString(c.Requests)
}

func isDefaultErrorRule(spec rules.RuleSpec) bool { return spec.Name == spec.Kind || spec.Origin != "" }

// FindServiceRequests returns the selector of the service's own requests, or "" if no error rate of the plan counts them.
func FindServiceRequests(plan rules.Plan) string {
	for _, isOfService := range []func(rules.RuleSpec) bool{
		isDefaultErrorRule,
		func(s rules.RuleSpec) bool { return countersOf(s).match(ofProtocol) },
		func(s rules.RuleSpec) bool { return countersOf(s).match(ofFailedWork) },
	} {
		i := slices.IndexFunc(plan.Rules, func(s rules.RuleSpec) bool { return s.Kind == errorRateKind && isOfService(s) })
		if i >= 0 {
			return countersOf(plan.Rules[i]).Requests
		}
	}
	return ""
}

// FindOwnCounter is zero unless the rule is an error rate of something else than serviceRequests.
func FindOwnCounter(spec rules.RuleSpec, serviceRequests string) picture.OwnCounter {
	if spec.Kind != errorRateKind || isDefaultErrorRule(spec) {
		return picture.OwnCounter{}
	}
	c := countersOf(spec)
	metric := metricNameOf(c.Requests)
	mayStandForService := serviceRequests == "" && c.match(ofFailedWork)
	if mayStandForService || c.match(ofProtocol) || metric == "" || metric == metricNameOf(serviceRequests) {
		return picture.OwnCounter{}
	}
	return picture.OwnCounter{Metric: metric, Rule: spec.Name}
}

// HasOwnCounter is FindOwnCounter for a rule of the plan.
func HasOwnCounter(plan rules.Plan, spec rules.RuleSpec) bool {
	return spec.Kind == errorRateKind && !isDefaultErrorRule(spec) && FindOwnCounter(spec, FindServiceRequests(plan)).IsSet()
}

func metricNameOf(text string) string {
	selector, err := promql.ParseSelector(text)
	if err != nil {
		return ""
	}
	return selector.MetricName()
}
