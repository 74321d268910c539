package plantest_test

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/plantest"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// app is a service without a version label, whose users come at random. Times are minutes after the deployment of shop.
type app struct {
	name      string
	instances int                // 0: one
	scrape    time.Duration      // 0: 15s
	past      float64            // 0: 40 minutes
	routes    map[string]float64 // requests a second; the route "" has no label
	answer    func(*demand)
	codeLabel string // empty: code
	success   string // empty: 200
	// Scrapes fail in these times. After a restart, another process answers.
	unscraped, restarts []minutes
	seed                uint64
}

type minutes struct{ from, until float64 }

func (m minutes) contains(minute float64) bool { return m.from < minute && minute <= m.until }

// demand is one second of a route. What isn't in codes succeeds.
type demand struct {
	minute float64
	route  string
	rate   float64
	codes  map[string]float64 // shares
}

// answering returns a story in which a share of the requests gets a status.
func answering(code string, share float64, during minutes, routes ...string) func(*demand) {
	return func(d *demand) {
		isHit := len(routes) == 0 || slices.Contains(routes, d.route)
		if isHit && during.contains(d.minute) {
			d.codes[code] = share
		}
	}
}

const appFuture = 25

// load returns its series, and the rise of the counters of each status since the deployment.
func (a app) load() (text string, rises map[string]float64) {
	rises = map[string]float64{}
	scrape, count := cmp.Or(a.scrape, 15*time.Second), max(1, a.instances)
	for instance := range count {
		random := rand.New(rand.NewPCG(a.seed, uint64(instance)))
		from := -time.Duration(cmp.Or(a.past, 40)*float64(time.Minute)) + time.Duration(random.Int64N(int64(scrape/time.Second)))*time.Second
		text += fmt.Sprintf("load %s from -%s\n", rules.Duration(scrape), rules.Duration(-from))
		values := a.scrapeInstance(random, from, scrape, rises)
		for _, series := range slices.Sorted(maps.Keys(values)) {
			text += fmt.Sprintf("  %sjob=%q, instance=\"%s-%d:80\"} %s\n", series, a.name, a.name, instance, strings.Join(values[series], " "))
		}
	}
	return text, rises
}

func (a app) scrapeInstance(random *rand.Rand, from, scrape time.Duration, rises map[string]float64) map[string][]string {
	const startTime = "process_start_time_seconds{"
	values, sums, scrapes := map[string][]string{}, map[string]float64{startTime: 1e9}, 0
	for at := from; at < appFuture*time.Minute; at += time.Second {
		isNow := func(m minutes) bool { return m.contains(at.Minutes()) }
		if slices.ContainsFunc(a.restarts, isNow) {
			sums = map[string]float64{startTime: float64(plantest.DefaultStart.Add(at).Unix())}
		} else {
			a.serve(random, at.Minutes(), sums, rises)
		}
		if (at-from)%scrape != 0 {
			continue
		}
		seen := map[string]float64{"up{": 0}
		if !slices.ContainsFunc(a.restarts, isNow) && !slices.ContainsFunc(a.unscraped, isNow) {
			seen = maps.Clone(sums)
			seen["up{"] = 1
		}
		for series, value := range seen {
			values[series] = append(values[series], slices.Repeat([]string{"_"}, scrapes-len(values[series]))...)
			values[series] = append(values[series], fmt.Sprintf("%.0f", value))
		}
		scrapes++
		for series, list := range values {
			if len(list) == scrapes-1 && list[len(list)-1] != "stale" {
				values[series] = append(list, "stale")
			}
		}
	}
	return values
}

func (a app) serve(random *rand.Rand, minute float64, sums, rises map[string]float64) {
	for _, route := range slices.Sorted(maps.Keys(a.routes)) {
		d := demand{minute, route, a.routes[route], map[string]float64{}}
		if a.answer != nil {
			a.answer(&d)
		}
		good := 1.0
		for _, share := range d.codes {
			good -= share
		}
		d.codes[cmp.Or(a.success, "200")] = max(0, good)
		for _, code := range slices.Sorted(maps.Keys(d.codes)) {
			count := drawCount(random, d.codes[code]*d.rate/float64(max(1, a.instances)))
			if count > 0 {
				sums[fmt.Sprintf("http_requests_total{handler=%q, %s=%q, ", route, cmp.Or(a.codeLabel, "code"), code)] += count
			}
			if minute > 0 {
				rises[code] += count
			}
		}
	}
}

// drawCount follows Poisson's distribution.
func drawCount(random *rand.Rand, mean float64) (count float64) {
	for rest := random.Float64(); rest > math.Exp(-mean); count++ {
		rest *= random.Float64()
	}
	return count
}

// appStory has some apps, of which shop gets the version 1.1.
type appStory struct {
	apps                 []app
	plan, before, script string
	labels               string // of the event
}

func (s appStory) parse(t *testing.T) *plantest.Script {
	t.Helper()
	folder, plans, loads := t.TempDir(), "", ""
	for _, a := range s.apps {
		plan := fmt.Sprintf("service = %q\nowner = 'team'\nextends = 'auto'\nselect.version = ''\n%s", a.name, s.plan)
		if err := os.WriteFile(filepath.Join(folder, a.name+".toml"), []byte(plan), 0o600); err != nil {
			t.Fatal(err)
		}
		series, _ := a.load()
		plans, loads = plans+"plan "+a.name+".toml\n", loads+series
	}
	text := plans + loads + "test t\npassed 1.0 service=shop\n" + s.before + "announce 1.1 by=eve service=shop " + s.labels + "\n" + s.script
	script, err := plantest.ParseScript(filepath.Join(folder, "a.plantest"), text)
	if err != nil {
		t.Fatal(err)
	}
	return script
}

func runAppStories(t *testing.T, stories map[string]appStory) {
	t.Helper()
	runInParallel(t, false)
	for name, s := range stories {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			runAndCheckPages(t, "testdata/life/bakewatch.toml", s.parse(t))
		})
	}
}

func (s appStory) readJournal(t *testing.T) []watcher.Entry {
	t.Helper()
	directly := func(behind rules.Sampler, _ func() time.Time) rules.Sampler { return behind }
	journal, err := newRunner("testdata/life/bakewatch.toml").RunBehind(t.Context(), s.parse(t), directly)
	if err != nil {
		t.Fatalf("%v\n%s", err, strings.Join(newRunner("testdata/life/bakewatch.toml").RunScript(t.Context(), s.parse(t))[0].Details, "\n"))
	}
	return journal
}

// findRollback returns the minute in which one began; 0: none did.
func findRollback(journal []watcher.Entry) float64 {
	for _, e := range journal {
		if e.RollbackIntent != nil {
			return e.At.Sub(plantest.DefaultStart).Minutes()
		}
	}
	return 0
}
