package ownsigns

import (
	"strings"
	"testing"
)

func TestFailuresAreKnownByTheirWords(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		metric, label, value string
		want                 bool
	}{
		{"jobs_failed_total", "", "", true},
		{"db_errors_total", "kind", "x", true},
		{"logback_events_total", "level", "error", true},
		{"log_total", "severity", "CRITICAL", true},
		{"calls_total", "outcome", "SERVER_ERROR", true},
		{"calls_total", "result", "TimedOut", true},
		{"calls_total", "success", "false", true},
		{"calls_total", "error_type", "ECONNRESET", true},
		{"http_client_requests_seconds_count", "status", "503", true},
		{"http_client_requests_seconds_count", "status", "401", true},
		{"grpc_client_handled_total", "grpc_code", "DeadlineExceeded", true},
		{"http_client_requests_seconds_count", "status", "404", false},
		{"logins_total", "status", "401", false},
		{"grpc_client_handled_total", "grpc_code", "NotFound", false},
		{"failovers_total", "", "", false},
		{"transferred_total", "result", "deferred", false},
		{"lookups_total", "result", "NoError", false},
		{"calls_total", "exception", "None", false},
		{"log_total", "level", "warn", false},
		{"calls_total", "result", "error\x1b[2J", false},
		{"calls_total", "result", strings.Repeat("error ", 99), false},
	} {
		if got := classify(c.metric, map[string]string{c.label: c.value}); got.isFailure != c.want {
			t.Errorf("%s{%s=%q} counts failures: %t", c.metric, c.label, c.value, got.isFailure)
		}
	}
}
