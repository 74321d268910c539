package plantest_test

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/plantest"
	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// signStory deploys a service whose requests are fine.
type signStory struct {
	daemon, plan  string // further lines
	series, steps string
}

func (s signStory) prepare(t *testing.T) (plantest.Runner, *plantest.Script) {
	t.Helper()
	folder := t.TempDir()
	daemon, err := os.ReadFile("testdata/life/bakewatch.toml")
	daemonFile := filepath.Join(folder, "bakewatch.toml")
	err = cmp.Or(err, os.WriteFile(daemonFile, []byte(s.daemon+"\n"+strings.ReplaceAll(string(daemon), "plans/", "")), 0o600),
		os.WriteFile(filepath.Join(folder, "shop.toml"), []byte("service = 'shop'\nowner = 'team'\nextends = 'auto'\ninterval = '30s'\n"+s.plan), 0o600))
	series := strings.ReplaceAll(sinceTenMinutes("up{} 1x60", `http_requests_total{code="200"} 0+300x60`)+s.series, "{", `{job="shop", instance="a", `)
	script, errScript := plantest.ParseScript(filepath.Join(folder, "shop.plantest"), "plan shop.toml\ntest t\n"+series+"passed 1.0\nannounce 1.1 by=eve\n"+s.steps)
	if err := cmp.Or(err, errScript); err != nil {
		t.Fatal(err)
	}
	return newRunner(daemonFile), script
}

func (s signStory) run(t *testing.T) {
	t.Helper()
	runner, script := s.prepare(t)
	if r := runner.RunScript(t.Context(), script)[0]; r.Status != "passed" {
		t.Error(strings.Join(r.Details, "\n"))
	}
}

// runFailing lets some queries time out, and returns the notes about signs.
func (s signStory) runFailing(t *testing.T, fails func(query string, from, now time.Duration) bool) []watcher.Entry {
	t.Helper()
	runner, script := s.prepare(t)
	journal, err := runner.RunBehind(t.Context(), script, func(behind rules.Sampler, now func() time.Time) rules.Sampler {
		return &badServer{Sampler: behind, reason: rules.QueryTimedOut, fails: fails, now: now}
	})
	if err != nil {
		t.Fatal(err)
	}
	return slices.DeleteFunc(journal, func(e watcher.Entry) bool { return len(e.OwnSigns) == 0 })
}

func queriesWith(text string) func(string, time.Duration, time.Duration) bool {
	return func(query string, _, _ time.Duration) bool { return strings.Contains(query, text) }
}

func sinceTenMinutes(series ...string) string {
	return "load 30s from -10m\n  " + strings.Join(series, "\n  ") + "\n"
}

const (
	passesUnpaged = "advance 11m\nexpect outcome passed\nexpect no message to=pager\n"
	namesNoSign   = passesUnpaged + `expect no message "a minute, up from"`
)

func namesSign(text string) string {
	return passesUnpaged + fmt.Sprintf("expect message %q to=chat\n", text)
}

var failingWrites = sinceTenMinutes(`writes_total{result="ok"} 0+100x20 2040+40x39`, `writes_total{result="error"} 0x20 60+60x39`)

// hourlyBursts fail 20 times a minute in the first quarter of each of eight hours, and then so often.
func hourlyBursts(now int) string {
	text := "load 1m from -8h\n  sync_failed_total{}"
	for hour := range 8 {
		text += fmt.Sprintf(" %d+20x15 %dx43", 300*hour, 300*hour+300)
	}
	return text + fmt.Sprintf(" 2400+%dx15\n", now)
}

func TestOwnSignsOnlyTellChatIfARuleSeesErrors(t *testing.T) {
	t.Parallel()
	for name, story := range testsize.Cases(map[string]signStory{
		"writes fail":                    {series: failingWrites, steps: namesSign(`writes_total{result="error"} counts 120 a minute, up from 0`) + `expect message "Too little of its past"` + "\n" + `expect message "[[rule]]"`},
		"a counter is new":               {series: sinceTenMinutes(`log_total{level="ERROR"} _x22 5+5x38`), steps: namesSign(`log_total{level="ERROR"} counts 10 a minute`)},
		"a start is cold":                {series: sinceTenMinutes(`db_errors_total{} 0x20 50+50x4 250x35`), steps: namesNoSign},
		"there is more work":             {series: sinceTenMinutes(`jobs_done_total{} 0+900x20 22500+4500x39`, `jobs_failed_total{} 0+90x20 2250+450x39`), steps: namesNoSign},
		"a series is renamed":            {series: sinceTenMinutes(`db_errors_total{role="a"} 9000+5x26 stale`, `db_errors_total{role="b"} _x27 9135+5x33`), steps: namesNoSign},
		"values are odd":                 {series: sinceTenMinutes(`a_errors_total{} NaN NaN 0x20 Inf Inf NaN`, `b_errors_total{} 0-5x60`), steps: namesNoSign},
		"a burst is ordinary":            {series: hourlyBursts(25), steps: namesNoSign},
		"a burst is far larger":          {series: hourlyBursts(2000), steps: namesSign("In the last 7h, nothing rose further than from 0 to 20 a minute.")},
		"they are the kubelet's":         {series: sinceTenMinutes(`container_memory_failures_total{} 0x20 60+60x39`, `prober_probe_total{result="failed"} 0x20 60+60x39`), steps: namesNoSign},
		"they are switched off":          {plan: "own_signs = false", series: failingWrites, steps: namesNoSign},
		"a mesh counts requests":         {plan: "preset = 'istio'", series: failingWrites, steps: "advance 6m\nexpect message \"writes_total\""},
		"they are another environment's": {plan: "select.match = { job = '$service', env = 'eu' }", series: failingWrites, steps: "advance 6m\nexpect no message \"writes_total\""},
		"no rule counts requests":        {plan: "preset = ''\nrule = [{ kind = 'query', expr = 'sum(up)', min = 1 }]", series: failingWrites, steps: "advance 11m\nexpect ruling ask\nexpect message \"writes_total\" to=pager"},
	}) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			story.run(t)
		})
	}
}

func TestOwnSignsThatCantBeReadHoldNothingBack(t *testing.T) {
	t.Parallel()
	for failing, want := range map[string]int{"bakewatch_counter": 0, "increase(writes_total": 1} {
		notes := signStory{series: failingWrites, steps: passesUnpaged}.runFailing(t, queriesWith(failing))
		if len(notes) != want {
			t.Errorf("without %s: got %d notes, want %d", failing, len(notes), want)
		}
	}
}

func TestOwnSignsAreNamedBesideABreach(t *testing.T) {
	t.Parallel()
	signStory{
		series: failingWrites + sinceTenMinutes(`http_requests_total{code="200"} 0+300x20 6000x39`, `http_requests_total{code="500"} 0x20 300+300x39`),
		steps:  "advance 2m\nexpect verdict error-rate breached\nexpect message \"own counters: writes_total\" to=pager\nexpect no message \"500\\\"} counts\"",
	}.run(t)
}

func TestTheRuleOfAnOwnSignWorks(t *testing.T) {
	t.Parallel()
	for counter, rule := range testsize.Cases(map[string]string{
		`writes_total{result="error"}`:                      "own-writes",
		`writes_total{exception="IOException"}`:             "own-writes",
		`writes_total{result="it's \"$version\" failed\\"}`: "own-writes",
		`mails_failed_total{}`:                              "own-mails-failed",
		`{"mails.failed"}`:                                  "own-mails-failed",
	}) {
		t.Run(counter, func(t *testing.T) {
			t.Parallel()
			bad := sinceTenMinutes(`writes_total{result="ok"} 0+100x20 2040+40x39`, counter+" _x21 60+60x39")
			notes := signStory{series: bad, steps: passesUnpaged}.runFailing(t, queriesWith("no such text"))
			if len(notes) != 1 {
				t.Fatalf("got %d notes, want 1", len(notes))
			}
			if name := notes[0].OwnSigns[0].Rule[1]; !strings.Contains(name, rule) {
				t.Errorf("got %s, want %s", name, rule)
			}
			plan := "" + strings.Join(notes[0].OwnSigns[0].Rule, "\n")
			signStory{plan: plan, series: bad, steps: "advance 7m\nexpect message to=pager\nexpect no message \"a minute, up from\""}.run(t)
			signStory{plan: plan, series: sinceTenMinutes(`writes_total{result="ok"} 0+100x60`), steps: passesUnpaged}.run(t)
		})
	}
}
