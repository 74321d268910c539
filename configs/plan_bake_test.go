package configs_test

import (
	"regexp"
	"strings"
	"testing"
)

func TestBakeThatIsTooShortForARuleGetsAWarningWithAFix(t *testing.T) {
	for name, test := range map[string]struct{ bake, rest, want string }{
		"test":                 {"bake = '1m'\n", errorRateRuleTOML, `a.toml:3:8: .*bake \(1m\) is too short for rule "error-rate", which needs 1m after its warm-up \(15s\)`},
		"few evaluations":      {"bake = '4m'\n", "interval = '1m'\n" + errorRateRuleTOML, "needs 4m after"},
		"warm-up and for":      {"bake = '5m'\n", thresholdRuleTOML + "for = '4m'\n", "needs 4m15s after"},
		"default bake":         {"", errorRateRuleTOML + "warm_up = '29m30s'\n", `a.toml:5:8: .*bake \(30m\) is too short`},
		"enough for a test":    {"bake = '80s'\n", errorRateRuleTOML, ""},
		"enough for the limit": {"bake = '20s'\n", thresholdRuleTOML, ""},
	} {
		t.Run(name, func(t *testing.T) {
			findProblems := func(bake string) string {
				_, problems := loadPlans(t, minimalDaemonTOML, map[string]string{"a.toml": planHeaderTOML + bake + test.rest + notifySectionTOML})
				if problems.HasErrors() {
					t.Fatal(problems)
				}
				return problems.String()
			}
			got := findProblems(test.bake)
			fix := regexp.MustCompile(`bake = "\w+"`).FindString(got)
			if !regexp.MustCompile(test.want).MatchString(got) || (fix == "") != (test.want == "") {
				t.Fatalf("got\n%s\nwant %q", got, test.want)
			}
			if got := findProblems(fix + "\n"); strings.Contains(got, "too short") {
				t.Errorf("with %s: %s", fix, got)
			}
		})
	}
}
