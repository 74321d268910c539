package read

import (
	"testing"

	"github.com/bakewatch/bakewatch/rules/promql"
)

func TestRejectedIsWhatIsNeitherASuccessNorAnError(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ errors, label, good, failed, rejected string }{
		{`r{code=~"5.."}`, "code", "304", "500", "302"},
		{`r{code=~"500|429"}`, "code", "200", "429", "503"},
		{`r{status=~"5.."}`, "status", "2xx", "5xx", "4xx"},
		{`r{grpc_code=~"Internal"}`, "grpc_code", "OK", "Internal", "PermissionDenied"},
		{`r{rpc_grpc_status_code=~"2|13"}`, "rpc_grpc_status_code", "0", "13", "8"},
		{`r{envoy_response_code_class="5"}`, "envoy_response_code_class", "2", "5", "4"},
		{`r{result="failure"}`, "result", "success", "failure", "discarded"},
		{`r{response_code=~"5.."}`, "response_code", "200", "503", "0"},
		{`errors`, "code", "200", "500", "401"},
	} {
		source := Source{Requests: must(promql.ParseSelector("r")), Failures: &Failures{Errors: must(promql.ParseSelector(c.errors))}}
		v := &survey{service: &service{Source: source}, statuses: listing{{c.label: c.good}}}
		v.learnRejected()
		for _, status := range []string{"", c.good, c.failed, c.rejected} {
			expect(t, c.errors+" and "+status, v.rejectedMetric().selector.AcceptsLabelValue(c.label, status), status == c.rejected)
		}
	}
}
