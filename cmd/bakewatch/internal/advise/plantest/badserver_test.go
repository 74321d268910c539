package plantest_test

import (
	"context"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/plantest"
	"github.com/bakewatch/bakewatch/internal/partial"
	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// badServer fails for some queries. Its times count from the deployment.
type badServer struct {
	rules.Sampler
	reason rules.QueryErrorReason
	fails  func(query string, from, now time.Duration) bool
	now    func() time.Time
	// lacks chooses the series that a partial answer leaves out; nil: a failure has none.
	lacks func(rules.Sample) bool
}

func (s *badServer) QueryInstant(ctx context.Context, at time.Time, queries []rules.Query) []rules.QueryResult {
	return slices.Concat(s.QueryRange(ctx, at, at, time.Second, queries)...)
}

func (s *badServer) QueryRange(ctx context.Context, from, to time.Time, step time.Duration, queries []rules.Query) (all [][]rules.QueryResult) {
	for _, q := range queries {
		switch {
		case !s.fails(q.PromQLTemplate, from.Sub(plantest.DefaultStart), s.now().Sub(plantest.DefaultStart)):
			all = append(all, s.Sampler.QueryRange(ctx, from, to, step, []rules.Query{q})...)
		case s.lacks == nil:
			all = append(all, slices.Repeat([]rules.QueryResult{{Err: rules.NewQueryError(s.reason, "out of order")}}, int(to.Sub(from)/step)+1))
		default:
			results := slices.Clone(s.Sampler.QueryRange(ctx, from, to, step, []rules.Query{q})[0])
			for i, r := range results {
				results[i] = partial.Hide(slices.DeleteFunc(slices.Clone(r.Samples), s.lacks), partial.NewError("a store is down"))
			}
			all = append(all, results)
		}
	}
	return all
}

// decide returns how the default rules end the watch, if they do, and when.
func (s *badServer) decide(t *testing.T, series, steps string, planLines ...string) (decision string, after time.Duration) {
	t.Helper()
	return findDecision(watchBehind(t, []*badServer{s}, series, steps, append([]string{selectsVersion}, planLines...)...))
}

const selectsVersion = "select.version = 'version'"

// watchBehind sends each query through all servers.
func watchBehind(t *testing.T, servers []*badServer, series, steps string, planLines ...string) []watcher.Entry {
	t.Helper()
	folder := t.TempDir()
	const plan = "service = 'shop'\nowner = 'team'\nextends = 'auto'\nbake = '6m'\n"
	if err := os.WriteFile(filepath.Join(folder, "shop.toml"), []byte(plan+strings.Join(planLines, "\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	script, err := plantest.ParseScript(filepath.Join(folder, "shop.plantest"), "plan shop.toml\ntest t\n"+series+release+"\n"+steps+"\nexpect no message \"panicked\"")
	if err != nil {
		t.Fatal(err)
	}
	journal, err := newRunner("testdata/life/bakewatch.toml").RunBehind(t.Context(), script, func(behind rules.Sampler, now func() time.Time) rules.Sampler {
		for _, s := range servers {
			s.Sampler, s.now = behind, now
			behind = s
		}
		return behind
	})
	if err != nil {
		t.Error(err)
	}
	return journal
}

func findDecision(journal []watcher.Entry) (decision string, after time.Duration) {
	for _, e := range journal {
		switch after := e.At.Sub(plantest.DefaultStart); {
		case e.Kind == watcher.EntryRollbackDecided:
			return "rolled back", after
		case e.Outcome != "":
			return string(e.Outcome), after
		}
	}
	return "", 0
}

// replacedInPlace returns three hours of a good version, and then one with so many percent of failed and of slow requests.
func replacedInPlace(failed, slow int) string {
	load := func(version string, failed, slow int) string {
		return strings.NewReplacer("{", `{job="shop", instance="a", version="`+version+`", `, "\n", "x719 stale\n").Replace(fmt.Sprintf(`  up{} 1
  http_requests_total{code="200"} 0+%d
  http_requests_total{code="500"} 0+%d
  http_request_duration_seconds_bucket{le="0.1"} 0+%[3]d
  http_request_duration_seconds_bucket{le="1"} 0+%[3]d
  http_request_duration_seconds_bucket{le="+Inf"} 0+1000
  http_request_duration_seconds_count{} 0+1000
  http_request_duration_seconds_sum{} 0+%d
`, 999-10*failed, 1+10*failed, 999-10*slow, 50+20*slow))
	}
	return "load 15s from -3h\n" + load("1.0", 0, 0) + "load 15s\n" + load("1.1", failed, slow)
}

var faults = map[string]func(query string, from, now time.Duration) bool{
	"everything": func(string, time.Duration, time.Duration) bool { return true },
	"buckets":    func(q string, _, _ time.Duration) bool { return strings.Contains(q, "_bucket") },
	"targets":    func(q string, _, _ time.Duration) bool { return strings.Contains(q, "up{") },
	"survey":     func(q string, _, _ time.Duration) bool { return strings.Contains(q, "[10m]") },
	"days":       func(_ string, from, _ time.Duration) bool { return from < -time.Hour },
	"past":       func(_ string, from, _ time.Duration) bool { return from < -2*time.Minute },
}

const crashLoop = `load 15s from -3h
  process_start_time_seconds{job="shop", instance="a"} 1000x720 2000+30x200
`

func TestWhatCannotBeReadCausesNeitherARollbackNorAPass(t *testing.T) {
	const refuses, throttles, hangs = rules.QueryInvalid, rules.QueryThrottled, rules.QueryTimedOut
	healthy, worse, broken := replacedInPlace(0, 0), replacedInPlace(5, 0), replacedInPlace(99, 0)
	for name, c := range testsize.Cases(map[string]struct {
		reason        rules.QueryErrorReason
		fault, series string
		within        time.Duration // of a rollback; 0: nothing is decided
	}{
		"a good version without any answer":          {throttles, "everything", healthy, 0},
		"a good version with partial buckets":        {rules.QueryResultPartial, "buckets", healthy, 0},
		"a good version while days hang":             {hangs, "days", healthy, 0},
		"a good version while all of the past hangs": {hangs, "past", healthy, 0},
		"a good version with refused days":           {refuses, "days", healthy, 0},
		"a slow version without buckets":             {throttles, "buckets", replacedInPlace(0, 40), 0},
		"more errors while days hang":                {hangs, "days", worse, 0},
		"more errors need no buckets":                {hangs, "buckets", worse, 4 * time.Minute},
		"more errors need no targets":                {refuses, "targets", worse, 3 * time.Minute},
		"more errors need no survey":                 {refuses, "survey", worse, 3 * time.Minute},
		"a total failure while days hang":            {hangs, "days", broken, 90 * time.Second},
		"a total failure with refused days":          {refuses, "days", broken, 90 * time.Second},
		"a total failure while buckets hang":         {hangs, "buckets", broken, 2 * time.Minute},
		"a crash loop while days hang":               {hangs, "days", healthy + crashLoop, 4 * time.Minute},
	}) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			steps, want := fmt.Sprint("advance ", rules.Duration(c.within)), "rolled back"
			if c.within == 0 {
				steps, want = "advance 8m\nexpect verdict latency blind", ""
			}
			if got, after := (&badServer{reason: c.reason, fails: faults[c.fault]}).decide(t, c.series, steps); got != want {
				t.Errorf("%q after %s, want %q", got, after, want)
			}
		})
	}
}

// Without any past, it is unknown whether the service failed before too.
func TestTotalFailureWithoutAnyPastAsks(t *testing.T) {
	t.Parallel()
	server := &badServer{reason: rules.QueryTimedOut, fails: faults["past"]}
	if got, _ := server.decide(t, replacedInPlace(99, 0), "advance 105s\nexpect ruling ask"); got != "" {
		t.Errorf("it was %s", got)
	}
}

func TestRefusalsThatPassChangeNoOutcome(t *testing.T) {
	for name, c := range testsize.Cases(map[string]struct {
		reason      rules.QueryErrorReason
		fault       string
		from, until time.Duration
		percent     int
		want        string
	}{
		"warnings while the baseline is read": {rules.QueryResultPartial, "everything", 0, 45 * time.Second, 5, "rolled back"},
		"a limit that only the days meet":     {rules.QueryResultTooLarge, "days", 0, 2 * time.Minute, 0, "passed"},
		"errors that blame the query":         {rules.QueryInvalid, "past", 0, time.Minute, 5, "rolled back"},
		"an outage at the end of the bake":    {rules.QueryServerError, "everything", 5 * time.Minute, 7 * time.Minute, 0, "passed"},
	}) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			fails := func(q string, from, now time.Duration) bool {
				return now >= c.from && now < c.until && faults[c.fault](q, from, now)
			}
			const steps = "advance 8m\nexpect no message \"for another\""
			if got, _ := (&badServer{reason: c.reason, fails: fails}).decide(t, replacedInPlace(c.percent, 0), steps); got != c.want {
				t.Errorf("%q, want %q", got, c.want)
			}
		})
	}
}

func TestPartialAnswersPageOnlyForFailuresThatTheyCount(t *testing.T) {
	const pages, isSilent = `expect message "of all the service's requests fail"`, `expect no message "requests fail"` + "\n" + `expect no message "No instance"`
	nothing := func(rules.Sample) bool { return false }
	everything := func(rules.Sample) bool { return true }
	successes := func(s rules.Sample) bool { return s.Labels["code"] == "200" }
	for name, c := range testsize.Cases(map[string]struct {
		percent int
		from    time.Duration
		lacks   func(rules.Sample) bool
		expect  string
	}{
		"half of the requests fail":          {50, 0, nothing, pages},
		"they do, and successes are lost":    {50, 30 * time.Second, successes, pages},
		"all is well":                        {0, 0, nothing, isSilent},
		"a few fail, and successes are lost": {2, 30 * time.Second, successes, isSilent},
		"they are lost in the past too":      {2, 0, successes, isSilent},
		"all series are lost":                {0, time.Minute, everything, isSilent},
	}) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := &badServer{lacks: c.lacks, fails: func(_ string, _, now time.Duration) bool { return now >= c.from }}
			steps := "advance 3m30s\n" + c.expect + "\nadvance 5m\n" + `expect message "no usable data"`
			if got, _ := server.decide(t, replacedInPlace(c.percent, 0), steps); got != "" {
				t.Errorf("it was %s", got)
			}
		})
	}
}

// failsAtRandom doesn't depend on the order of the queries, which are sent at once.
func failsAtRandom(seed uint64, share float64) func(query string, from, now time.Duration) bool {
	return func(query string, from, now time.Duration) bool {
		key := crc32.ChecksumIEEE(fmt.Append(nil, query, from, now))
		return rand.New(rand.NewPCG(seed, uint64(key))).Float64() < share
	}
}

func TestAnswersThatAllowNoVerdictDoNotPutOffThePageAboutBlindness(t *testing.T) {
	t.Parallel()
	const steps = "advance 4m45s\nexpect no message \"no usable data\"\nadvance 1m\nexpect message \"no usable data for 5m\""
	for seed := range uint64(3) {
		server := &badServer{reason: rules.QueryTimedOut, fails: failsAtRandom(seed, 0.7)}
		server.decide(t, replacedInPlace(0, 0), steps)
	}
}
