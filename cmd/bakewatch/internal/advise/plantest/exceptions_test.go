package plantest_test

import (
	"fmt"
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

func TestARetryOfCeleryIsNoSuccess(t *testing.T) {
	runInParallel(t, false)
	// load takes the attempts of 30s, under 1.0 and under 1.1.
	load := func(event string, before, after int) string {
		const line = "  celery_task_%s_total{job=\"exporter\", queue_name=\"shop\", name=\"sync\", version=%q} 0+%dx120 stale\n"
		return "load 30s from -3601s\n" + fmt.Sprintf(line, event, "1.0", before) + "load 30s\n" + fmt.Sprintf(line, event, "1.1", after)
	}
	const passes = "expect outcome passed\nexpect no message to=team-chat\n"
	for name, c := range map[string]struct{ plan, series, want string }{
		"all are retried later":   {"", load("started", 300, 300) + load("retried", 1, 300), "expect rollback 1.0"},
		"all are retried at once": {"", load("started", 300, 900) + load("retried", 1, 890), "expect rollback 1.0"},
		"retries are usual":       {"rule = [{ kind = 'error-rate', max = '1%' }]", load("started", 300, 300) + load("retried", 90, 90), passes},
		"none was ever retried":   {"", load("started", 300, 300), passes},
		"the rule is off":         {"rule = [{ kind = 'error-rate', name = 'retries', enabled = false }]", load("started", 300, 300) + load("retried", 1, 300), passes},
	} {
		plan := strings.Replace(presetPlanTOML, "prometheus-http", "celery", 1) + autoOrAsk + c.plan
		script := "test t\n" + c.series + load("failed", 0, 0) + "passed 1.0\nannounce 1.1 by=ana\nadvance 7m\n" + c.want
		if got := runOneTest(t, plan, script); !strings.HasPrefix(got, "passed") {
			t.Errorf("%s: %s", name, got)
		}
	}
}
