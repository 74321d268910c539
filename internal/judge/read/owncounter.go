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
	// ofProtocol matches the names of HTTP and RPC metrics and labels, and statuses that mean a server's failure.
	ofProtocol = regexp.MustCompile(`(?i)(?:^|[{,])\s*[\w:]*(?:http|rpc)|=~?\s*["']\W*5(?:\d\d|\.|xx|\[|\\)|![=~]\s*["']\W*2`)
	// ofFailures matches what selects failures, or leaves out successes.
	ofFailures = regexp.MustCompile(`(?i)fail|err|exception|timeout|unavailable|abort|panic|bad|false|![=~]\s*["']\W*(?:ok|succe)`)
	ofRequests = regexp.MustCompile(`(?i)request|response`)
	ofRefusals = regexp.MustCompile(`(?i)declin|reject|refus|denied`)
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

// areSurelyRequests holds beside the default rule too, because a service may have several such counters.
func (c counters) areSurelyRequests() bool {
	areFailedRequests := ofRequests.MatchString(c.Requests) && ofFailures.MatchString(c.Errors)
	return areFailedRequests || ofProtocol.MatchString(c.Errors) || ofProtocol.MatchString(c.Requests)
}

// mayBeRequests is enough where no other rule counts them.
func (c counters) mayBeRequests() bool {
	hasCounterOfFailures := metricNameOf(c.Errors) != metricNameOf(c.Requests) && !ofRefusals.MatchString(c.Errors)
	return c.areSurelyRequests() || hasCounterOfFailures || ofRequests.MatchString(c.Requests) || ofFailures.MatchString(c.Errors)
}

func isDefaultErrorRule(spec rules.RuleSpec) bool { return spec.Name == spec.Kind || spec.Origin != "" }

// FindServiceRequests returns the selector of the service's own requests, or "" if no error rate of the plan counts them.
func FindServiceRequests(plan rules.Plan) string {
	for _, isOfService := range []func(rules.RuleSpec) bool{
		isDefaultErrorRule,
		func(s rules.RuleSpec) bool { return countersOf(s).areSurelyRequests() },
		func(s rules.RuleSpec) bool { return countersOf(s).mayBeRequests() },
	} {
		i := slices.IndexFunc(plan.Rules, func(s rules.RuleSpec) bool { return s.Kind == errorRateKind && isOfService(s) })
		if i >= 0 {
			return countersOf(plan.Rules[i]).Requests
		}
	}
	return ""
}

// RetriesRuleName is that of the rule that a preset's counter of retries adds.
const RetriesRuleName = "retries"

// FindOwnCounter is zero unless the rule is an error rate of something else than serviceRequests.
func FindOwnCounter(spec rules.RuleSpec, serviceRequests string) picture.OwnCounter {
	if spec.Origin == rules.OriginExceptions && spec.Name == RetriesRuleName {
		return picture.OwnCounter{AreRetries: true}
	}
	if spec.Kind != errorRateKind || isDefaultErrorRule(spec) {
		return picture.OwnCounter{}
	}
	c := countersOf(spec)
	metric := metricNameOf(c.Requests)
	mayStandForService := serviceRequests == "" && c.mayBeRequests()
	if mayStandForService || c.areSurelyRequests() || metric == "" || metric == metricNameOf(serviceRequests) {
		return picture.OwnCounter{}
	}
	return picture.OwnCounter{Metric: metric, Rule: spec.Name, MayBeRequests: c.mayBeRequests()}
}

// CountsBesideService is true for a rule with its own counter, if another rule of the plan counts the service's requests.
func CountsBesideService(plan rules.Plan, spec rules.RuleSpec) bool {
	if spec.Kind != errorRateKind || isDefaultErrorRule(spec) {
		return false
	}
	requests := FindServiceRequests(plan)
	return requests != "" && FindOwnCounter(spec, requests).IsSet()
}

func metricNameOf(text string) string {
	selector, err := promql.ParseSelector(text)
	if err != nil {
		return ""
	}
	return selector.MetricName()
}
