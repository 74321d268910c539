package protection

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

var seeds = flag.Uint64("seeds", 12, "how many plans and pasts to draw")

// wholeWatch is the drawn plans' bake, and a little more.
const wholeWatch = 11 * time.Minute

var pastEvents = map[string]func(*site){
	"good release": func(s *site) { s.announce(s.deploy(false), wholeWatch) },
	"baking":       func(s *site) { s.announce(s.deploy(false), 3*time.Minute) },
	"bad release":  func(s *site) { s.announce(s.deploy(true), wholeWatch) },
	"unannounced":  func(s *site) { s.deploy(false); s.serve(wholeWatch) },
	"migration": func(s *site) {
		d := s.deploy(false)
		d.IsReversible = new(false)
		s.announce(d, time.Minute)
	},
	"restart":     func(s *site) { s.stop(); s.start(); s.serve(time.Minute) },
	"restore":     func(s *site) { s.loseEntries(); s.serve(time.Minute) },
	"disarm":      func(s *site) { s.locked(func() { s.guards.DisarmedReason = "moving" }) },
	"broken tool": func(s *site) { s.locked(func() { s.toolErr = actions.MarkErrorPermanent(errors.New("forbidden")) }) },
}

// drawSite mostly draws what allows a rollback, so that one obstacle seldom hides another.
func drawSite(t *testing.T, random *rand.Rand) *site {
	t.Helper()
	mostly := func(usual string, others ...string) string {
		if random.IntN(5) > 0 {
			return usual
		}
		return others[random.IntN(len(others))]
	}
	s := &site{T: t, hasLabel: random.IntN(3) > 0, tellsLive: random.IntN(2) > 0, statusLabel: mostly("code", "code", "code", "status")}
	w := newProtectedWorld()
	w.daemon = append(w.daemon, mostly("", `policy = [{ most = "ask" }]`, "", "shadow = true"))
	top := table{`interval = "1m"`, `bake = "10m"`, mostly(`mode = "enforce"`, "", `mode = "shadow"`), mostly("", "discover = false", "implicit_rules = false")}
	top = append(top, mostly(`budget = "1 in 24h"`, ""))
	if s.hasLabel {
		top.set(`select.version = "version"`)
	}
	if !s.tellsLive {
		w.daemon.set(executorWithoutLive)
	}
	if random.IntN(2) == 0 {
		w.plan["rule"] = [][]table{
			{{`kind = "instances"`}},
			{{`kind = "latency"`}, {`kind = "error-rate"`, "enabled = false"}},
			{{`kind = "latency"`}, {`kind = "error-rate"`, mostly(`mode = "notify"`, `mode = "shadow"`)}},
			{{`kind = "error-rate"`, mostly(`severity = "warning"`, `severity = "info"`)}},
			{{`kind = "error-rate"`, `max = "5%"`, mostly("", `judge = "threshold"`, `on_no_data = "ask"`)}},
		}[random.IntN(5)]
	}
	w.plan[""] = []table{top}
	w.plan["rollback"] = []table{{`use = "deployer"`, mostly("reversible = true", "", "reversible = false"), mostly("", `target = "previous"`)}}
	w.plan["authority"] = []table{{mostly(`decide = "auto"`, `decide = "ask"`), mostly("", `environments = ["staging"]`, `severity = ["critical"]`)}, {mostly(`decide = "ask"`, `decide = "notify"`)}}
	f := w.load(t, t.TempDir())
	s.daemon, s.plan = f.Daemon, f.Plan
	t.Logf("%q\n%q\nstatus in %s", w.daemon, w.plan, s.statusLabel)
	return s
}

// response is the most that is done about a release.
type response struct {
	power  rules.Power
	target string
}

// failTotally deploys a version that fails every request. A rollback that fails or would fail counts as a report.
func (s *site) failTotally() (done response) {
	var before int
	s.locked(func() { before = len(s.entries) })
	bad := s.deploy(true)
	s.announce(bad, 0)
	for end, isLive := time.Now().Add(wholeWatch), true; isLive && time.Now().Before(end); {
		s.serve(scrapeInterval)
		s.locked(func() { isLive = s.live == bad.Version })
	}
	s.stop()
	for _, e := range s.entries[before:] {
		if r := e.Ruling; r != nil && r.Power >= done.power {
			s.Log(r.Power, r.Reasons, r.PowerLimits)
			done = response{r.Power, r.RollbackTarget.Version}
		}
	}
	if done.power < rules.PowerAsk || done.power == rules.PowerAuto && s.live != done.target || done.power == rules.PowerAsk && s.toolErr != nil {
		return response{power: min(done.power, rules.PowerNotify)}
	}
	return done
}

func TestForecastIsWhatTheLoopThenDoesWithATotalFailure(t *testing.T) {
	t.Parallel()
	count := *seeds
	if testing.Short() {
		count /= 4
	}
	for seed := range testsize.Seeds(count) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { compareForecastWithLoop(t, rand.New(rand.NewPCG(seed, 5))) })
		})
	}
}

func TestForecastOfAProtectedServiceFollowsItsPast(t *testing.T) {
	t.Parallel()
	for event, want := range map[string]response{
		"restart":     {rules.PowerAuto, "v1.1"}, // only the metrics know it
		"bad release": {rules.PowerAsk, "v1.1"},  // the budget is spent
		"restore":     {rules.PowerAsk, "v1.1"},
		"broken tool": {power: rules.PowerNotify},
	} {
		t.Run(event, func(t *testing.T) {
			t.Parallel()
			w := newProtectedWorld()
			w.plan[""] = append(w.plan[""], table{`interval = "1m"`, `select.version = "version"`, `budget = "1 in 24h"`, "implicit_rules = false"})
			f := w.load(t, t.TempDir())
			synctest.Test(t, func(t *testing.T) {
				s := &site{T: t, hasLabel: true, statusLabel: "code", daemon: f.Daemon, plan: f.Plan}
				s.open(time.Hour)
				pastEvents[event](s)
				p := s.forecast(s.owner)
				if done := s.failTotally(); done != want || done != (response{p.Power, p.Target}) {
					t.Errorf("the forecast said %+v, and the loop did %v, want %v", p, done, want)
				}
			})
		})
	}
}

func compareForecastWithLoop(t *testing.T, random *rand.Rand) {
	t.Helper()
	s := drawSite(t, random)
	history := []time.Duration{2 * time.Minute, 10 * time.Minute, time.Hour, time.Hour, 2 * time.Hour}[random.IntN(5)]
	s.open(history)
	var past []string
	for range random.IntN(4) {
		event := slices.Sorted(maps.Keys(pastEvents))[random.IntN(len(pastEvents))]
		past = append(past, event)
		pastEvents[event](s)
	}
	forecasts := map[string]watcher.Protection{"list": s.forecast(s.owner)}
	if len(past) == 0 {
		forecasts["check --live"] = s.forecast(nil)
	}
	done := s.failTotally()
	for command, p := range forecasts {
		if strings.Contains(p.Outcome, "only if it breaches") { // a plan that reads no requests; the instances stay up
			p.Power, p.Target = rules.PowerNone, ""
		}
		if p.Power != done.power || p.Target != done.target {
			t.Errorf("after %s and %s, %s said %+v, but the loop did %v %s", history, strings.Join(past, ", "), command, p, done.power, done.target)
		}
	}
}
