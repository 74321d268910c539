package plantest_test

import (
	"fmt"
	"math"
	"strings"
	"testing"
)

// requirePass adds the lines to presetPlanTOML.
func requirePass(t *testing.T, planLines, script string) {
	t.Helper()
	if got := runOneTest(t, presetPlanTOML+planLines, "test t\npassed 1.0\n"+script); !strings.HasPrefix(got, "passed") {
		t.Errorf("%s\n%s", planLines, got)
	}
}

func withRule(keys string) string { return autoOrAsk + "rule = [{ " + keys + " }]" }

const (
	passesCalmly = "announce 1.1 by=ana\nadvance 7m\nexpect outcome passed\nexpect no message to=team-chat"
	rollsBack    = "announce 1.1 by=ana\nadvance 7m\nexpect rollback 1.0"
	onlyAsks     = "announce 1.1 by=ana\nadvance 5m\nexpect no rollback\nexpect ruling ask"
)

func TestOnlyAStricterMarginSkipsGuards(t *testing.T) {
	runInParallel(t, false)
	h := histogramShape{edges: []float64{0.005, 0.01, 0.025, 0.1, math.Inf(1)}}
	series := "load 15s from -1h\n" + h.series("1.0", "x240 stale", []timedRoute{{"/", 600, 0.004}}) + h.serve("1.1", 9, []timedRoute{{"/", 600, 0.012}})
	for keys, want := range map[string]string{"'2x'": passesCalmly, "'1.25x'": passesCalmly, "'+1pp'": passesCalmly, "'1.1x'": rollsBack, "'2x', severity = 'critical'": rollsBack} {
		requirePass(t, withRule("kind = 'latency', worse_by = "+keys), series+want)
	}
}

func TestErrorsWithinWhatThePlanAllowsPass(t *testing.T) {
	runInParallel(t, false)
	series := loadRequests("1.0", 60, 60, 1999, 1) + loadRequests("1.1", 0, 20, 1960, 40)
	for keys, want := range map[string]string{
		"max = '5%', compare_to = []":    passesCalmly,
		"worse_by = '+5pp'":              passesCalmly,
		"max = '5%'":                     passesCalmly,
		"max = '5%', worse_by = '1.25x'": rollsBack + "\nexpect no message \"Limit: 5%\" to=team-chat",
		"max = '1%'":                     rollsBack + "\nexpect message \"Limit: 1%\" to=team-chat",
	} {
		requirePass(t, withRule("kind = 'error-rate', "+keys), series+want)
	}
}

func TestWrittenWindowDecidesWhenALimitIsBroken(t *testing.T) {
	runInParallel(t, false)
	series := loadRequests("1.0", 60, 60, 1000, 1) + `load 30s
  http_requests_total{job="shop", version="1.1", code="200"} 0+1000x6 6880+880x2 9640+1000x10
  http_requests_total{job="shop", version="1.1", code="500"} 0x6 120+120x2 360x10
`
	for keys, want := range map[string]string{"": passesCalmly, ", window = '1m'": rollsBack, ", window = '5m'": passesCalmly} {
		requirePass(t, "wait_if_unsure = '0s'\n"+withRule("kind = 'error-rate', max = '5%', compare_to = []"+keys), series+want)
	}
}

func TestNoScanGoesBackUnaskedToFindingsThatAreAsBad(t *testing.T) {
	runInParallel(t, false)
	for _, c := range []struct{ before, now, want string }{
		{"", "High:A", rollsBack + "\nexpect message \"Vulnerabilities found: 1 high\" to=team-chat"},
		{"High:A", "High:A High:B", rollsBack + "\nexpect message \"New in this version: 1, such as B\" to=team-chat"},
		{"High:A High:B", "Critical:C", rollsBack},
		{"High:A", "High:B", rollsBack},
		{"High:A", "High:A", onlyAsks},
		{"High:", "High:", onlyAsks},
		{"Critical:A", "High:B", onlyAsks + "\nexpect message \"same findings or worse\" to=team-chat"},
	} {
		series := loadRequests("1.0", 60, 60, 300, 0) + loadRequests("1.1", 0, 20, 300, 0)
		for version, findings := range map[string]string{"1.0": c.before, "1.1": c.now} {
			for finding := range strings.FieldsSeq(findings) {
				severity, id, _ := strings.Cut(finding, ":")
				series += fmt.Sprintf("  findings{tag=%q, severity=%q, vuln_id=%q} 1x40\n", version, severity, id)
			}
		}
		requirePass(t, withRule(scanRule+", new_only = false"), series+c.want)
	}
}

func TestEmptyNumeratorIsZero(t *testing.T) {
	runInParallel(t, false)
	expand := strings.NewReplacer("ALL", `sum(rate(http_requests_total{version="$version"}[2m]))`,
		"NONE", `sum(rate(http_requests_total{version="$version", code="503"}[2m]))`, "OTHER", `sum(rate(orders_total[2m]))`).Replace
	for keys, want := range map[string]string{
		"'NONE / ALL', max = 0.01":              passesCalmly,
		"'100 - NONE / ALL * 100', min = 99":    passesCalmly,
		"'(ALL - NONE) / ALL', min = 0.99":      passesCalmly,
		"'NONE / ALL or vector(1)', min = 0.99": passesCalmly,
		"'OTHER / ALL', max = 0.01":             passesCalmly,
		"'OTHER / ALL', min = 0.999":            onlyAsks + "\nexpect message \"Minimum: 0.999\"",
		"'NONE / OTHER', max = 0.01":            "announce 1.1\nadvance 5m\nexpect verdict query no-data",
	} {
		requirePass(t, withRule("kind = 'query', expr = "+expand(keys)), loadRequests("1.0", 60, 60, 300, 0)+loadRequests("1.1", 0, 20, 300, 0)+want)
	}
}

func TestPageNamesARuleThatCannotCount(t *testing.T) {
	runInParallel(t, false)
	requirePass(t, withRule("kind = 'query', name = 'queue', expr = 'sum(depth)', max = 1"),
		loadRequests("1.0", 60, 60, 300, 0)+loadRequests("1.1", 0, 20, 250, 50)+rollsBack+"\nexpect message \"can't count, so more may be wrong\" to=team-chat")
}

func TestScanAsksBeforeItGoesPastTheVersionThatItWasComparedWith(t *testing.T) {
	runInParallel(t, false)
	requirePass(t, withRule(`kind = 'security-scan', findings = 'findings{tag="$version"}'`), loadRequests("1.0", 60, 60, 300, 0)+loadRequests("1.1", 0, 20, 300, 0)+
		"  findings{tag=\"1.1\", severity=\"high\"} 1x40\nannounce 1.0.1 step=started\nadvance 1s\n"+onlyAsks)
}

func TestAnotherToolsPlaceholderPassesNothing(t *testing.T) {
	runInParallel(t, false)
	const all, none = `sum(rate(http_requests_total[2m]))`, `sum(rate(http_requests_total{job="{{args.name}}"}[2m]))`
	const waits = "announce 1.1\nadvance 7m\nexpect no rollback\nexpect verdict r no-data\nexpect message \"another tool's placeholder\"\nexpect no message \"passed\""
	for keys, want := range map[string]string{
		"'query', min = 0.9, expr = '1 - " + none + " / " + all + "'":                                 waits,
		"'query', max = 2, expr = '" + none + " or vector(1)'":                                        waits,
		"'query', min = 1, expr = '" + none + " or vector(0)'":                                        waits,
		`'error-rate', requests = 'http_requests_total', errors = 'failures_total{app="${service}"}'`: waits,
		`'query', max = 1, expr = 'sum(http_requests_total{code="500", pod!="{{ target }}"})'`:        passesCalmly,
	} {
		requirePass(t, withRule("name = 'r', kind = "+keys), loadRequests("1.0", 60, 60, 300, 0)+loadRequests("1.1", 0, 20, 300, 0)+want)
	}
}
