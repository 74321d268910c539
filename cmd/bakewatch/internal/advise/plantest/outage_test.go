package plantest_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/plantest"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/audit"
)

// outage begins at a request, so that it can fall between any two. It loses no sample.
type outage struct {
	rules.Sampler
	firstRequest  int
	length        time.Duration
	hidesOnlyPast bool
	// losesDays answers requests by the minute as a replica with a new disk does.
	losesDays bool
	now       func() time.Time

	mu       sync.Mutex
	requests int
	beganAt  time.Time
}

var unavailable = []rules.QueryResult{{Err: rules.NewQueryError(rules.QueryServerError, "503")}}

func (o *outage) hides(at time.Time) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.requests++; o.requests == o.firstRequest {
		o.beganAt = o.now()
	}
	return o.now().Sub(o.beganAt) < o.length && (!o.hidesOnlyPast || o.beganAt.Sub(at) > time.Minute)
}

func (o *outage) QueryInstant(ctx context.Context, at time.Time, queries []rules.Query) []rules.QueryResult {
	if o.hides(at) {
		return slices.Repeat(unavailable, len(queries))
	}
	return o.Sampler.QueryInstant(ctx, at, queries)
}

func (o *outage) QueryRange(ctx context.Context, from, to time.Time, step time.Duration, queries []rules.Query) [][]rules.QueryResult {
	if o.hides(from) {
		return slices.Repeat([][]rules.QueryResult{slices.Repeat(unavailable, int(to.Sub(from)/step)+1)}, len(queries))
	}
	if o.losesDays && step >= time.Minute {
		return slices.Repeat([][]rules.QueryResult{make([]rules.QueryResult, int(to.Sub(from)/step)+1)}, len(queries))
	}
	return o.Sampler.QueryRange(ctx, from, to, step, queries)
}

// run returns the rulings and outcomes up to the decision.
func (o *outage) run(t *testing.T, plan, text string) string {
	t.Helper()
	folder := t.TempDir()
	for _, service := range []string{"shop", "cart", "mail"} {
		whole := fmt.Sprintf(`service = %q
owner = "team"
mode = "enforce"
bake = "6m"
preset = "prometheus-http"
select.version = "version"
rollback = [{ use = "deployer", reversible = true, takes = "4m" }]
notify.page = ["pager"]
`, service) + plan
		if err := os.WriteFile(filepath.Join(folder, service+".toml"), []byte(whole), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	script, err := plantest.ParseScript(filepath.Join(folder, "shop.plantest"), "plan shop.toml\nplan cart.toml\nplan mail.toml\ntest t\n"+text+"\nadvance 13m\nexpect no message \"panicked\"")
	if err != nil {
		t.Fatal(err)
	}
	journal, err := newRunner("testdata/life/bakewatch.toml").RunBehind(t.Context(), script, func(s rules.Sampler, now func() time.Time) rules.Sampler {
		o.Sampler, o.now = s, now
		return o
	})
	if findings := audit.CheckEntries(journal).Findings; err != nil || len(findings) > 0 {
		t.Fatal(err, findings)
	}
	var steps []string
	for _, e := range journal {
		switch {
		case e.Kind == watcher.EntryRollbackDecided:
			return strings.Join(append(slices.Compact(steps), "back to", e.Ruling.RollbackTarget.Version), " ")
		case e.Ruling != nil:
			steps = append(steps, e.Ruling.Power.String())
		case e.Outcome != "":
			steps = append(steps, string(e.Outcome))
		}
	}
	return strings.Join(slices.Compact(steps), " ")
}

// failing returns the series of an instance that fails so many percent before and after it gets 1.1.
func failing(job, instance string, before, after int) string {
	const series = "  http_requests_total{job=%q, instance=%q, version=%q, code=\"%d\"} 0+%dx160 stale\n"
	load := func(version string, percent int) string {
		return fmt.Sprintf(series+series, job, instance, version, 200, 2*(100-percent), job, instance, version, 500, 2*percent)
	}
	return "load 15s from -40m\n" + load("1.0", before) + "load 15s\n" + load("1.1", after)
}

const (
	limitRule   = "rule = [{ kind = \"error-rate\", judge = \"threshold\", max = \"5%\" }]\n"
	testRule    = "rule = [{ kind = \"error-rate\" }]\n"
	decidesAuto = `authority = [{ decide = "auto" }]`
	release     = "passed 1.0\nannounce 1.1 by=eve"
)

func TestOutageChangesWhenButNotWhatIsDecided(t *testing.T) { tryOutages(t, 1) }

func tryOutages(t *testing.T, seeds uint64) {
	t.Helper()
	bad := failing("shop", "a", 0, 40)
	oneHost := failing("shop", "a", 0, 90)
	for _, instance := range []string{"b", "c", "d", "e"} {
		oneHost += failing("shop", instance, 0, 0)
	}
	for name, c := range map[string]struct{ rule, script, want string }{
		"bad":            {limitRule, bad + release, "back to 1.0"},
		"good":           {limitRule, failing("shop", "a", 1, 1) + release, "passed"},
		"hotfix":         {limitRule, failing("shop", "a", 30, 10) + release, "notify left"},
		"first release":  {limitRule, bad + "announce 1.1", "back to 1.0"},
		"other spelling": {limitRule, bad + "passed v1.0\nannounce v1.1", "back to v1.0"},
		"one bad host":   {limitRule, oneHost + release, "notify left"},
		"shared trouble": {limitRule, bad + failing("cart", "b", 0, 40) + failing("mail", "c", 0, 40) + release, "notify left"},
		"compared":       {testRule, bad + release, "back to 1.0"},
	} {
		t.Run(name, func(t *testing.T) {
			runInParallel(t, name == "one bad host" || name == "shared trouble" || name == "first release")
			for seed := range seeds {
				r := rand.New(rand.NewPCG(seed, uint64(len(c.script))))
				o := &outage{firstRequest: 1 + int(seed*7%30), length: time.Duration(60+r.IntN(120)) * time.Second}
				got := o.run(t, c.rule+decidesAuto, c.script)
				if c.rule == testRule { // its time of weak evidence may fall into the outage
					got = strings.TrimPrefix(got, "notify ")
				}
				if got != c.want {
					t.Errorf("%s from request %d on: %q, want %q", o.length, o.firstRequest, got, c.want)
				}
			}
		})
	}
}

func TestPlainLimitWarnsWithoutItsPastAndActsOnceThatIsRead(t *testing.T) {
	runInParallel(t, true)
	const crashRule = `rule = [{ kind = "crash", restarts = "restarts_total", max = 2, compare_to = ["before"] }]` + "\n"
	restarts := func(n int) string {
		return failing("shop", "a", 0, 0) + fmt.Sprintf("  restarts_total{job=\"shop\", version=\"1.1\"} 0+%dx60\n", n)
	}
	for _, c := range []struct {
		rule, series string
		length       time.Duration
		want         string
	}{
		{limitRule, failing("shop", "a", 0, 40), 3 * time.Minute, "notify back to 1.0"},
		{crashRule, restarts(1), 3 * time.Minute, "notify back to 1.0"},
		{crashRule, restarts(0), time.Hour, ""},
	} {
		if got := (&outage{firstRequest: 1, length: c.length, hidesOnlyPast: true}).run(t, c.rule+decidesAuto, c.series+release); got != c.want {
			t.Errorf("%s%q, want %q", c.rule, got, c.want)
		}
	}
}

func TestEmptyDayDoesNotReplaceTheHalfHourThatWasRead(t *testing.T) {
	runInParallel(t, false)
	if got := (&outage{losesDays: true}).run(t, testRule+decidesAuto, failing("shop", "a", 1, 10)+release); !strings.HasSuffix(got, "back to 1.0") {
		t.Errorf("got %q", got)
	}
}
