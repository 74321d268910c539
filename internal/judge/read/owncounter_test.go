package read

import (
	"fmt"
	"testing"

	"github.com/bakewatch/bakewatch/rules"
)

func TestOwnCounterIsToldFromTheServicesRequests(t *testing.T) {
	rule := func(name, errors, requests string) rules.RuleSpec {
		return rules.RuleSpec{Name: name, Kind: errorRateKind, Options: fmt.Appendf(nil, `{"errors": %q, "requests": %q}`, errors, requests)}
	}
	byDefault := []rules.RuleSpec{rule("error-rate", `api_calls_total{ok="false"}`, "api_calls_total")}
	declined, jobs := rule("declined", `payments_total{status="declined"}`, "payments_total"), rule("jobs", "jobs_failed_total", "jobs_total")
	for name, c := range map[string]struct {
		rule   rules.RuleSpec
		others []rules.RuleSpec
		want   bool
	}{
		"payments beside requests":        {declined, byDefault, true},
		"payments alone":                  {declined, nil, true},
		"payments before a worker's jobs": {declined, []rules.RuleSpec{jobs}, true},
		"jobs beside requests":            {jobs, byDefault, true},
		"the jobs of a worker":            {jobs, nil, false},
		"a limit on the same counter":     {rule("pay", `api_calls_total{ok="false", route="/pay"}`, `api_calls_total{route="/pay"}`), byDefault, false},
		"a second protocol":               {rule("admin", `grpc_server_handled_total{grpc_code="Internal"}`, "grpc_server_handled_total"), byDefault, false},
		"statuses of HTTP":                {rule("edge", `hits_total{status=~"5.."}`, "hits_total"), byDefault, false},
		"all but successes":               {rule("api", `calls_total{code!~"2.."}`, "calls_total"), nil, false},
		"failed requests of another name": {rule("api", `shop_requests_total{result="error"}`, "shop_requests_total"), byDefault, false},
		"declined requests":               {rule("declined", `payment_requests_total{code="402", via="grpc"}`, `payment_requests_total{via="grpc"}`), byDefault, true},
		"unknown counters alone":          {rule("api", "misses_total", "hits_total"), nil, false},
		"the default rule":                {rule("error-rate", `payments_total{status="declined"}`, "payments_total"), nil, false},
		"a broken selector":               {rule("broken", "a{", "b{"), byDefault, false},
	} {
		if got := FindOwnCounter(c.rule, FindServiceRequests(rules.Plan{Rules: append([]rules.RuleSpec{c.rule}, c.others...)})).IsSet(); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
