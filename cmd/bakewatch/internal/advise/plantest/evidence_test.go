package plantest_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
)

// runReportScripts takes scripts whose lines are separated by semicolons. Version 1 has passed.
func runReportScripts(t *testing.T, rule string, scripts map[string]string) {
	t.Helper()
	plan := `service = "shop"
owner = "team"
mode = "enforce"
bake = "4m"
rollback = [{ use = "deployer", reversible = true }]
authority = [{ decide = "auto" }, { decide = "ask" }]
rule = [{ name = "it", ` + rule + ` }]`
	for name, script := range testsize.Cases(scripts) {
		if got := runOneTest(t, plan, "passed 1\ntest t\n"+strings.ReplaceAll(script, "; ", "\n")); got != "passed: " {
			t.Errorf("%s: %s", name, got)
		}
	}
}

const (
	thenRollsBack   = "; advance 90s; expect rollback 1"
	thenAsks        = "; advance 5m; expect ruling ask; expect no rollback"
	thenPasses      = "; advance 5m; expect outcome passed"
	thenIsUndecided = "; advance 13m; expect outcome undecided; expect no rollback"
)

func reportsOfOtherVersions() (lines string) {
	for i := range 9 {
		lines += fmt.Sprintf("; evidence 9.%d passed name=unit", i)
	}
	return lines
}

func TestCheckJudgesOnlyItsOwnResultSinceTheDeployment(t *testing.T) {
	const fails, passes = "evidence 2 failed name=smoke", "evidence 2 passed name=smoke"
	runReportScripts(t, `kind = "check", test = "smoke"`, map[string]string{
		"a failure":                "announce 2; " + fails + thenRollsBack + `; advance 2m; expect outcome rolled-back; expect message "has recovered"`,
		"a pass":                   "announce 2; " + passes + thenPasses,
		"a failure at the end":     "announce 2; " + passes + "; advance 3m59s; " + fails + thenRollsBack,
		"a second run in time":     "announce 2; " + fails + "; advance 30s; " + passes + thenPasses,
		"no report":                "announce 2" + thenIsUndecided + `; expect message "No result named"`,
		"no test ran":              "announce 2; evidence 2 incomplete name=smoke" + thenIsUndecided,
		"another test":             "announce 2; evidence 2 failed name=unit" + thenIsUndecided,
		"another version":          "announce 2; evidence 3 failed name=smoke" + thenIsUndecided + `; expect message "A report came for 3"`,
		"another environment":      "announce 2; " + fails + " environment=staging" + thenIsUndecided,
		"another commit":           "announce 2 commit=aaaaaaa; " + fails + " commit=bbbbbbb" + thenIsUndecided,
		"another commit's pass":    "announce 2 commit=aaaaaaa; " + fails + " commit=aaaaaaa; advance 1s; " + passes + " commit=bbbbbbb" + thenRollsBack,
		"an earlier failure":       fails + "; advance 1m; announce 2" + thenIsUndecided,
		"an earlier pass":          passes + "; advance 1m; announce 2" + thenIsUndecided,
		"the same pass again":      passes + "; advance 1m; announce 2; " + passes + thenPasses,
		"it failed before":         "evidence 1 failed name=smoke; announce 2; " + fails + "; advance 2m; expect ruling notify",
		"many other versions come": "announce 2; " + fails + reportsOfOtherVersions() + thenRollsBack,
	})
}

func TestReportedScanNeedsNoExporter(t *testing.T) {
	runReportScripts(t, `kind = "security-scan", new_only = false, scanned_within = "1h"`, map[string]string{
		"a finding":        "announce 2; evidence 2 failed high=CVE-1" + thenRollsBack + `; expect message "1 finding: CVE-1"`,
		"a minor finding":  "announce 2; evidence 2 failed low=CVE-1" + thenPasses,
		"a stated failure": "announce 2; evidence 2 failed kind=security" + thenRollsBack,
		"a broken scanner": "announce 2; evidence 2 incomplete kind=security" + thenIsUndecided,
		"an earlier scan":  "evidence 2 passed kind=security; advance 1m; announce 2" + thenPasses,
		"an outdated scan": "evidence 2 passed kind=security; advance 2h; announce 2" + thenIsUndecided,
	})
}

func TestOnlyNewFindingsOfReportedScansCount(t *testing.T) {
	const old = "evidence 1 failed high=A low=L; "
	runReportScripts(t, `kind = "security-scan"`, map[string]string{
		"the same":          old + "announce 2; evidence 2 failed high=A" + thenPasses,
		"rated higher":      old + "announce 2; evidence 2 failed critical=A,L" + thenPasses,
		"replaced":          old + "announce 2; evidence 2 failed high=B" + thenRollsBack,
		"one more":          old + "announce 2; evidence 2 failed high=A,A" + thenRollsBack,
		"no previous scan":  "announce 2; evidence 2 failed high=A" + thenAsks,
		"another scanner":   old + "announce 2; evidence 2 failed high=B name=other" + thenAsks,
		"a stated failure":  old + "announce 2; evidence 2 failed kind=security" + thenAsks,
		"an old comparison": old + "advance 2d; announce 2 by=ana; evidence 2 failed high=B; advance 2m; expect ruling ask; evidence 1 failed high=B; advance 15s; expect ruling none",
		"after a rollback":  old + "announce 2; evidence 2 failed high=B" + thenRollsBack + "; advance 2m; announce 3; evidence 3 failed high=A" + thenPasses,
		"after many builds": old + "announce 2; evidence 2 failed high=A" + thenPasses + reportsOfOtherVersions() + "; announce 3; evidence 3 failed high=A" + thenPasses,
	})
}
