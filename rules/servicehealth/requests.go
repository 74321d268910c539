package servicehealth

import (
	"cmp"
	"encoding/json"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// maxTimeToFirstRequest is how long a version may get no requests. Short bakes allow less.
const maxTimeToFirstRequest = 90 * time.Second

// FirstTrafficCheckDelay returns how long after the end of a rollout the first check is due.
func FirstTrafficCheckDelay(plan rules.Plan) time.Duration {
	return max(min(maxTimeToFirstRequest, time.Duration(plan.BakeDuration)/2), time.Duration(plan.EvaluationInterval))
}

// findRequestsSelector returns the first counter of requests in the plan's rules, else the first histogram,
// else nil. It skips rules in shadow mode and rules on metrics of other exporters.
func findRequestsSelector(plan rules.Plan) (selector *promql.Selector, isHistogram bool) {
	for _, spec := range plan.Rules {
		if spec.EnforcementMode == rules.ModeShadow || spec.PlanSeriesSelectionUse == rules.IgnorePlanSeriesSelection || spec.IsSideRule() {
			continue
		}
		found := parseRequestSelectors(spec.Options)
		if found.requests != nil {
			return found.requests, false
		}
		selector = cmp.Or(selector, found.histogram)
	}
	return selector, selector != nil
}

// requestSelectors are those of a rule's options. Each is nil if it is missing or invalid.
type requestSelectors struct{ requests, histogram *promql.Selector }

// recentRequestSelectors spares parsing the same few options for thousands of services, at each look for new versions.
var recentRequestSelectors, _ = lru.New[string, requestSelectors](1000) // fails only for a size below 1

func parseRequestSelectors(ruleOptions json.RawMessage) requestSelectors {
	found, isKnown := recentRequestSelectors.Get(string(ruleOptions))
	var options struct{ Requests, Histogram string }
	if !isKnown && json.Unmarshal(ruleOptions, &options) == nil {
		found.requests, _ = promql.ParseSelector(options.Requests)
		found.histogram, _ = promql.ParseSelector(options.Histogram)
		recentRequestSelectors.Add(string(ruleOptions), found)
	}
	return found
}
