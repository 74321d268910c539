package configs_test

import (
	"fmt"
	"strings"
	"testing"
)

func TestByDecidesWhatIsJudgedBesidesTheSum(t *testing.T) {
	for keys, want := range map[string]string{
		"":                                       "true [] false",
		"by = []":                                "false [] false",
		"judge = 'threshold'\nmax = '1%'":        "false [] false",
		"by = ['tenant']":                        "true [tenant] false",
		"by = ['tenant']\nseverity = 'critical'": "true [tenant] true",
	} {
		spec := loadOnePlan(t, minimalDaemonTOML, presetPlanTOML+"[[rule]]\nkind = 'error-rate'\n"+keys+"\n").Rules[0]
		if got := fmt.Sprint(spec.JudgesRoutes, spec.By, spec.IsRaised); got != want {
			t.Errorf("%q: got %s, want %s", keys, got, want)
		}
	}
}

func TestWrongByIsExplained(t *testing.T) {
	for keys, want := range map[string]string{
		"kind = 'up', by = ['a']":                        `for rules of kind "up"`,
		"kind = 'latency', by = ['a', 'a']":              "listed twice",
		"kind = 'latency', by = ['le']":                  "doesn't tell",
		"kind = 'latency', by = ['']":                    "not a valid label name",
		"kind = 'latency', by = ['a', 'b', 'c', 'd']":    "at most 3",
		"kind = 'latency', by = ['a'], better_by = '2x'": "with better_by",
	} {
		_, problems := loadPlans(t, minimalDaemonTOML, map[string]string{"a.toml": presetPlanTOML + "rule = [{ " + keys + " }]\n"})
		if !strings.Contains(fmt.Sprint(problems), want) {
			t.Errorf("%s: got %v", keys, problems)
		}
	}
}
