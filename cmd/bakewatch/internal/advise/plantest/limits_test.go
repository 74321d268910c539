package plantest_test

import (
	"fmt"
	"strings"
	"testing"
)

func TestOnlyTheLimitActs(t *testing.T) {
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
		requirePass(t, withRule("kind = 'error-rate', window = '2m', "+keys), series+want)
	}
}

func TestNoLimitGoesBackToAVersionThatDidWorse(t *testing.T) {
	runInParallel(t, false)
	past := loadRequests("1.0", 60, 60, 920, 80)
	const stays = "announce 1.1 by=ana\nadvance 20m\nexpect no rollback\nexpect no message \"passed\"\nexpect message \"already exceeded\" to=team-chat"
	for _, judge := range []string{"", ", compare_to = []", ", judge = 'threshold'"} {
		rule := "kind = 'error-rate', max = '2%', window = '2m'" + judge
		requirePass(t, withRule(rule), past+loadRequests("1.1", 0, 30, 960, 40)+stays)
		requirePass(t, withRule(rule), past+loadRequests("1.1", 0, 30, 700, 300)+rollsBack)
	}
}

func TestFirstSecondsOfAWindowDoNotStandForAllOfIt(t *testing.T) {
	runInParallel(t, false)
	series := loadRequests("1.0", 60, 60, 1000, 0) + `load 30s
  http_requests_total{job="shop", version="1.1", code="200"} 0+1000x30
  http_requests_total{job="shop", version="1.1", code="500"} 0 0 0 100x27
`
	const rule = "kind = 'error-rate', max = '2%', window = '5m', judge = 'threshold'"
	requirePass(t, withRule(rule), series+passesCalmly)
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
		"one":                   loadSpikes(80) + "advance 36m\nexpect outcome passed\nexpect message \"It had one spike\"",
		"one that was a breach": loadSpikes(80, 81, 82, 83) + "advance 36m\nexpect outcome passed\nexpect message \"It had one spike\"",
		"repeated":              loadSpikes(40, 70, 100, 130, 160) + "advance 45m\nexpect no message \"passed\"",
	} {
		if got := runOneTest(t, plan, "test t\npassed 1.0\n"+script); !strings.HasPrefix(got, "passed") {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func TestALimitThatCannotBeMeasuredLeavesTheComparisonInCharge(t *testing.T) {
	runInParallel(t, false)
	for _, h := range []histogramShape{{edges: nil}, {edges: fineEdges}} {
		series := "load 15s from -1h\n" + h.series("1.0", "x240 stale", []timedRoute{{"/", 600, 0.07}}) + h.serve("1.1", 15, []timedRoute{{"/", 600, 24}})
		requirePass(t, withRule("kind = 'latency', max = '20s', min_requests = 50"), series+"announce 1.1 by=ana\nadvance 12m\nexpect rollback 1.0")
	}
}

func TestALuckyWindowPassesNoVersionThatIsAboveTheLimit(t *testing.T) {
	runInParallel(t, false)
	// 4% fail, and then none for a window, which a service this quiet has by chance.
	series := loadRequests("1.0", 600, 600, 6, 0) + `load 30s
  http_requests_total{job="shop", version="1.1", code="200"} 0+6x200
  http_requests_total{job="shop", version="1.1", code="500"} 0+0.25x50 12.5x11 12.5+0.25x140
`
	// The plan only asks, so the version is still live when the dip comes.
	plan := strings.Replace(presetPlanTOML, `"6m"`, `"30m"`, 1) +
		"authority = [{ decide = 'ask' }]\nrule = [{ kind = 'error-rate', max = '2%', window = '5m' }]"
	script := "test t\npassed 1.0\n" + series + "announce 1.1 by=ana\nadvance 33m\nexpect no message \"passed\"\nexpect no message \"No rule is breached\"\nexpect verdict error-rate breached"
	if got := runOneTest(t, plan, script); !strings.HasPrefix(got, "passed") {
		t.Error(got)
	}
}

func TestAnExceededLimitPagesOnceButHidesNoNewTrouble(t *testing.T) {
	runInParallel(t, false)
	plan := strings.Replace(presetPlanTOML, "reversible = true", "reversible = false", 1) +
		"authority = [{ decide = 'auto' }]\nrule = [{ kind = 'error-rate', max = '2%', window = '2m' }]"
	fix := "test t\npassed 1.0\n" + loadRequests("1.0", 60, 60, 920, 80) + loadRequests("1.1", 0, 40, 940, 60) + "announce 1.1 by=ana\nadvance 40m\nexpect pages 1\n"
	healed := strings.ReplaceAll(loadRequests("1.1", 0, 120, 999, 1), `instance="1.1"`, `instance="healed"`) + "advance 2h\n"
	for name, rest := range map[string]string{
		"a second fix":  loadRequests("1.2", 0, 40, 960, 40) + "announce 1.2 by=ana\nadvance 20m\nexpect outcome left\nexpect pages 0",
		"a new problem": healed + loadRequests("1.2", 0, 40, 940, 60) + "announce 1.2 by=ana\nadvance 20m\nexpect pages 1",
	} {
		if got := runOneTest(t, plan, fix+rest); !strings.HasPrefix(got, "passed") {
			t.Errorf("%s: %s", name, got)
		}
	}
}
