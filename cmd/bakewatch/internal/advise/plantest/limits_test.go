package plantest_test

import (
	"fmt"
	"strings"
	"testing"
)

const edition = "edition = '2027'\n"

// passesLater allows for a bake that waits for clean windows.
const passesLater = "announce 1.1 by=ana\nadvance 12m\nexpect outcome passed\nexpect no message to=team-chat"

func withEditionRule(keys string) string { return edition + autoOrAsk + "rule = [{ " + keys + " }]" }

func TestUnderTheEditionOnlyTheLimitActs(t *testing.T) {
	runInParallel(t, false)
	series := loadRequests("1.0", 60, 60, 1999, 1) + loadRequests("1.1", 0, 20, 1960, 40)
	const isTold = passesCalmly + "\nexpect message topic=within-limit"
	for keys, want := range map[string]string{
		"max = '5%'":                      isTold,
		"max = '5%', worse_by = '2x'":     rollsBack,
		"max = '1%'":                      rollsBack,
		"max = '1%', for = '5m'":          "announce 1.1 by=ana\nadvance 4m30s\nexpect no rollback\nadvance 3m\nexpect rollback 1.0",
		"max = '1%', min_requests = 1000": rollsBack,
		"max = '1%', min_requests = 9000": "announce 1.1 by=ana\nadvance 7m\nexpect no rollback\nexpect verdict error-rate low-traffic\nexpect outcome open",
	} {
		requirePass(t, withEditionRule("kind = 'error-rate', window = '2m', "+keys), series+want)
	}
	requirePass(t, "max_decides = false\n"+withEditionRule("kind = 'error-rate', max = '5%'"), series+rollsBack)
}

func TestNoLimitGoesBackToAVersionThatDidWorse(t *testing.T) {
	runInParallel(t, false)
	past := loadRequests("1.0", 60, 60, 920, 80)
	const stays = "announce 1.1 by=ana\nadvance 20m\nexpect no rollback\nexpect no message \"passed\"\nexpect message \"already exceeded\" to=team-chat"
	for _, judge := range []string{"", ", compare_to = []", ", judge = 'threshold'"} {
		rule := "kind = 'error-rate', max = '2%', window = '2m'" + judge
		for _, plan := range []string{withRule(rule), withEditionRule(rule)} {
			requirePass(t, plan, past+loadRequests("1.1", 0, 30, 960, 40)+stays)
			requirePass(t, plan, past+loadRequests("1.1", 0, 30, 700, 300)+rollsBack)
		}
	}
}

func TestFirstSecondsOfAWindowDoNotStandForAllOfIt(t *testing.T) {
	runInParallel(t, false)
	series := loadRequests("1.0", 60, 60, 1000, 0) + `load 30s
  http_requests_total{job="shop", version="1.1", code="200"} 0+1000x30
  http_requests_total{job="shop", version="1.1", code="500"} 0 0 0 100x27
`
	const rule = "kind = 'error-rate', max = '2%', window = '5m', judge = 'threshold'"
	requirePass(t, withRule(rule), series+rollsBack)
	requirePass(t, withEditionRule(rule), series+passesCalmly)
}

// loadSpikes has 1.1 fail a fifth of its requests in some steps of 15s.
func loadSpikes(steps ...int) string {
	var failed strings.Builder
	total := 0
	for step := range 400 {
		for _, spike := range steps {
			if step == spike {
				total += 200
			}
		}
		fmt.Fprintf(&failed, " %d", total+step)
	}
	return loadRequests("1.0", 60, 60, 2000, 2) + "load 15s\n  http_requests_total{job=\"shop\", version=\"1.1\", code=\"200\"} 0+1000x400\n" +
		"  http_requests_total{job=\"shop\", version=\"1.1\", code=\"500\"}" + failed.String() + "\nannounce 1.1 by=ana\n"
}

func TestOneSpikeDoesNotDoubleTheBakeButRepeatedOnesDoNotPass(t *testing.T) {
	runInParallel(t, false)
	plan := strings.NewReplacer(`"6m"`, `"30m"`, `"30s"`, `"15s"`).Replace(presetPlanTOML) + autoOrAsk
	for name, script := range map[string]string{
		"one":      loadSpikes(80) + "advance 36m\nexpect outcome passed\nexpect message \"It had one spike\"",
		"repeated": loadSpikes(40, 70, 100, 130, 160) + "advance 45m\nexpect no message \"passed\"",
	} {
		if got := runOneTest(t, plan, "test t\npassed 1.0\n"+script); !strings.HasPrefix(got, "passed") {
			t.Errorf("%s: %s", name, got)
		}
	}
}
