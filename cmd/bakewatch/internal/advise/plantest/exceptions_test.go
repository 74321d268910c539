package plantest_test

import (
	"strings"
	"testing"
)

func TestExceptionsOfASPNETCountAsErrors(t *testing.T) {
	runInParallel(t, false)
	counter := strings.ReplaceAll(loadRequests("1.0", 60, 60, 300, 0)+loadRequests("1.1", 0, 20, 300, 0), "requests_total", "requests_received_total")
	meter := func(usual, now int) string {
		rename := strings.NewReplacer("http_requests_total", "microsoft_aspnetcore_hosting_http_server_request_duration_count", "code=", "http_response_status_code=")
		return rename.Replace(loadRequests("1.0", 60, 60, 300-usual, usual) + loadRequests("1.1", 0, 20, 300-now, now))
	}
	const passes = "expect outcome passed\nexpect no message to=team-chat\n"
	for name, c := range map[string]struct{ plan, meter, want string }{
		"half of the requests throw": {"", meter(0, 150), "expect rollback 1.0"},
		"the rule's severity holds":  {"rule = [{ kind = 'error-rate', severity = 'warning' }]", meter(0, 150), "expect ruling ask\nexpect no rollback"},
		"it has always thrown":       {"rule = [{ kind = 'error-rate', max = '1%' }]", meter(9, 9), passes},
		"it has no meter":            {"rule = [{ kind = 'error-rate', max = '1%', judge = 'threshold' }]", "", passes + `expect message "wasn't judged"`},
	} {
		plan := strings.Replace(presetPlanTOML, "prometheus-http", "aspnet", 1) + autoOrAsk + c.plan
		if got := runOneTest(t, plan, "test t\n"+counter+c.meter+"passed 1.0\nannounce 1.1 by=ana\nadvance 7m\n"+c.want); !strings.HasPrefix(got, "passed") {
			t.Errorf("%s: %s", name, got)
		}
	}
}
