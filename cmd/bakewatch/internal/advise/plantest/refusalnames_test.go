package plantest_test

import (
	"fmt"
	"strings"
	"testing"
)

func TestRefusalsAreNamed(t *testing.T) {
	runInParallel(t, false)
	// Each series is its labels, and what it gains in 30s under 1.0 and under 1.1.
	type series struct {
		labels        string
		before, after int
	}
	for name, c := range map[string]struct {
		all  []series
		want string
	}{
		"without routes": {[]series{{`code="200"`, 1000, 400}, {`code="403"`, 0, 600}}, `Of the refusals, 100% have code="403".`},
		"two statuses": {
			[]series{{`code="200"`, 1000, 0}, {`code="403"`, 0, 500}, {`code="404"`, 0, 450}, {`code="400"`, 0, 50}}, `50% have code="403" and 45% have code="404".`,
		},
		"with routes": {
			[]series{{`code="200", path="/a"`, 500, 0}, {`code="401", path="/a"`, 0, 500}, {`code="200", path="/b"`, 490, 490}, {`code="404", path="/b"`, 10, 10}},
			"Usual: 1%. Affected routes: /a.",
		},
		"a route is gone": {
			[]series{{`code="200", path="/a"`, 500, 0}, {`code="404", path="unmatched"`, 0, 500}, {`code="200", path="/b"`, 500, 500}},
			"Most of the refusals match no route. Affected routes: /a.",
		},
	} {
		before, after := "load 30s from -3601s\n", "load 30s\n"
		for _, s := range c.all {
			const line = "  http_requests_total{job=\"shop\", instance=%[1]q, version=%[1]q, %s} 0+%dx120 stale\n"
			before += fmt.Sprintf(line, "1.0", s.labels, s.before)
			after += fmt.Sprintf(line, "1.1", s.labels, s.after)
		}
		script := fmt.Sprintf("test t\n%s%spassed 1.0\nannounce 1.1 by=ana\nadvance 4m\nexpect verdict throughput breached\nexpect message %q", before, after, c.want)
		if got := runOneTest(t, presetPlanTOML+autoOrAsk, script); !strings.HasPrefix(got, "passed") {
			t.Errorf("%s: %s", name, got)
		}
	}
}
