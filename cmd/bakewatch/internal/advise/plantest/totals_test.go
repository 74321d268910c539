package plantest_test

import (
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
	"github.com/bakewatch/bakewatch/watcher/report"
)

// reportIncident lets the trouble of a release end some seconds after its rollback has begun.
func reportIncident(t *testing.T, a app, code string, share, from, timeToGoBack float64) (r *report.Release, bad float64, lasted time.Duration) {
	t.Helper()
	a.answer = answering(code, share, minutes{from, appFuture})
	during := minutes{from, findRollback(withDefaults("advance 12m\nexpect rollback 1.0", a).readJournal(t)) + timeToGoBack}
	a.answer = answering(code, share, during)
	var history report.History
	for _, e := range withDefaults("advance 22m\nexpect outcome rolled-back", a).readJournal(t) {
		history.AddEntry(e)
	}
	_, rises := a.load()
	return history.ListLanes("shop")[0].NewestRelease(), rises[code], time.Duration((during.until - during.from) * float64(time.Minute))
}

// The truth is the rise of the counters that Prometheus' engine is given. Each instance is scraped at a moment of its own.
func TestAReportHasTheFiguresOfTheCounters(t *testing.T) {
	runInParallel(t, false)
	var count, inexactTotals, inexactTimes int
	for seed := range testsize.Seeds(100) {
		random := rand.New(rand.NewPCG(uint64(seed), 4))
		a := app{name: "shop", seed: uint64(seed), instances: 1 + random.IntN(6), scrape: 15 * time.Second << (seed % 3), routes: map[string]float64{"": 5 + 25*random.Float64()}}
		code, share := "503", 0.3+0.7*random.Float64()
		if random.IntN(2) == 0 {
			code, share = "404", 0.7+0.3*random.Float64()
		}
		r, bad, lasted := reportIncident(t, a, code, share, 2*random.Float64(), 0.05+random.Float64()/2)
		counted := r.Totals.Failed
		if code == "404" {
			counted = r.Totals.Refused
		}
		count++
		if counted == nil || math.Abs(counted.Bad-bad) > 0.03*bad || counted.IsLowerBound() {
			inexactTotals++
			t.Logf("seed %d: %.0f got %s, and the count is %+v", seed, bad, code, counted)
		}
		if (time.Duration(r.DegradedFor) - lasted).Abs() > a.scrape {
			inexactTimes++
			t.Logf("seed %d: it lasted %s with scrapes of %s, and was degraded for %s", seed, lasted, a.scrape, r.DegradedFor)
		}
	}
	t.Logf("of %d, %d totals and %d times are off", count, inexactTotals, inexactTimes)
	if 20*max(inexactTotals, inexactTimes) > count {
		t.Error("that is more than 5%")
	}
}

func TestATotalThatIsNotKnownIsALowerBound(t *testing.T) {
	runInParallel(t, false)
	for name, a := range map[string]app{
		"a scrape fails with the service": {name: "shop", routes: oneRoute, unscraped: []minutes{{1, 1.6}}},
		"a counter restarts":              {name: "shop", routes: oneRoute, restarts: []minutes{{-0.05, 0}, {1, 1.02}}},
	} {
		for code, figure := range map[string]string{"503": "Failed", "404": "Refused"} {
			r, _, _ := reportIncident(t, a, code, 1, 0, 0.2)
			if text := r.Markdown(time.UTC); !strings.Contains(text, figure+" requests: At least") {
				t.Errorf("%s:\n%s", name, text)
			}
		}
	}
}

func TestAScannerIsNoPartOfAnIncident(t *testing.T) {
	runInParallel(t, false)
	var history report.History
	scanned := shop(map[string]float64{"/list": 8, "other": 0}, onRoute("/list", answering("500", 0.5, minutes{0, 4})), onRoute("other", func(d *demand) {
		if d.minute > 1 {
			d.rate, d.codes["404"] = 4, 1
		}
	}))
	for _, e := range withDefaults("advance 22m\nexpect outcome rolled-back", scanned).readJournal(t) {
		history.AddEntry(e)
	}
	r := history.ListLanes("shop")[0].NewestRelease()
	if r.Totals.Refused != nil || time.Duration(r.DegradedFor) > 5*time.Minute {
		t.Error(r.Markdown(time.UTC))
	}
}
