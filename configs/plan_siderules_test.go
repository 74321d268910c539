package configs_test

import (
	"fmt"
	"strings"
	"testing"
)

func TestMistakesInAlertsAndComparedGaugesAreNamed(t *testing.T) {
	for line, want := range map[string]string{
		`alerts = ["High.*"]`:                                                          "can't be a pattern",
		`rule = [{ kind = "resources", worse_by = "+5pp" }]`:                           "must be a factor",
		`rule = [{ kind = "query", expr = "sum(x)", compare_to = ["previous"] }]`:      "needs $version",
		`rule = [{ kind = "query", expr = "sum(x)", compare_to = [] }]`:                "can be compared with",
		`rule = [{ kind = "query", expr = "sum(x)", worse = "2x" }]`:                   `"higher" or "lower"`,
		`rule = [{ kind = "query", expr = 'sum(x{v="$previous"})', worse_by = "2x" }]`: "can't contain $previous",
	} {
		_, problems := loadPlans(t, minimalDaemonTOML, map[string]string{"a.toml": presetPlanTOML + line + "\n"})
		if got := fmt.Sprint(problems); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %q", line, got, want)
		}
	}
}
