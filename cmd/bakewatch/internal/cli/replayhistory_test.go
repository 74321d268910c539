package cli

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/integrations/prometheus/embedded"
	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/watcher/backtest"
)

var pastStart = time.Date(2026, 3, 1, 10, 0, 0, 0, time.UTC)

// pastVersion serves 600 requests a minute, in minutes since pastStart.
type pastVersion struct {
	name       string
	from, to   int
	errorShare float64
}

// shopVersions has a good version, a bad one that was rolled back, one with a hole in its metrics, two that follow
// each other within minutes, and a bad one that no one noticed.
var shopVersions = []pastVersion{
	{"1.0", 0, 120, 0.002},
	{"1.1", 120, 180, 0.002},
	{"1.2", 180, 205, 0.1},
	{"1.1", 205, 260, 0.002},
	{"1.3", 260, 266, 0.002},
	{"1.3", 280, 340, 0.002},
	{"1.4", 340, 343, 0.002},
	{"1.5", 343, 400, 0.002},
	{"1.6", 400, 470, 0.05},
}

func writePastMetrics(t testing.TB, file string, versions []pastVersion) {
	var text bytes.Buffer
	pod, counted := 0, map[int]float64{}
	for i, v := range versions {
		if i > 0 && (versions[i-1].name != v.name || versions[i-1].to != v.from) { // otherwise its process runs on
			pod, counted = i, map[int]float64{}
		}
		for code, share := range map[int]float64{200: 1 - v.errorShare, 500: v.errorShare} {
			for minute := v.from; minute < v.to; minute++ {
				fmt.Fprintf(&text, "http_requests_total{job=\"shop\",instance=\"pod-%d\",version=%q,code=\"%d\"} %g %d\n",
					pod, v.name, code, math.Round(counted[code]+600*share*float64(minute-v.from+1)), pastStart.Add(time.Duration(minute)*time.Minute-10*time.Second).Unix())
			}
			counted[code] += 600 * share * float64(v.to-v.from)
		}
	}
	if err := os.WriteFile(file, text.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
}

const replayedShopPlan = `service = "shop"
owner = "team-shop"
preset = "prometheus-http"
interval = "1m"
select.version = "version"
[[rule]]
kind = "error-rate"
`

type replayTest struct {
	*cliTest
	folder, metricsFile string
}

func newReplayTest(t *testing.T, prometheusURL string) replayTest {
	t.Parallel()
	r := replayTest{cliTest: newCLITest(t), folder: t.TempDir()}
	r.metricsFile = filepath.Join(r.folder, "metrics.txt")
	writePastMetrics(t, r.metricsFile, shopVersions)
	testkit.WriteFile(t, filepath.Join(r.folder, "plans/shop.toml"), replayedShopPlan)
	r.usePrometheus(prometheusURL)
	return r
}

func (r replayTest) usePrometheus(address string) {
	testkit.WriteFile(r.T, filepath.Join(r.folder, "bakewatch.toml"), fmt.Sprintf("plans = ['plans/*.toml']\nprometheus.main.url = %q\n", address))
}

func (r replayTest) arguments(more ...string) []string {
	return append([]string{"replay", "--config", filepath.Join(r.folder, "bakewatch.toml"), "--since", "7h50m", "--until", "2026-03-01T17:50:00Z"}, more...)
}

func (r replayTest) replayFile(more ...string) {
	r.runAndExpectExitCode(0, r.arguments(append(more, "--data", r.metricsFile)...)...)
}

// serveMetrics passes the requests that intercept doesn't answer on to a PromQL engine.
func (r replayTest) serveMetrics(intercept func(http.ResponseWriter, *http.Request) (isAnswered bool)) {
	archive, err := embedded.OpenArchive(r.Context(), r.metricsFile)
	if err != nil {
		r.Fatal(err)
	}
	target, _ := url.Parse(archive.URL())
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.Transport, proxy.ErrorHandler = archive.Transport(), func(http.ResponseWriter, *http.Request, error) {}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		request.ParseForm()
		request.Method, request.URL.RawQuery, request.Body, request.ContentLength = http.MethodGet, request.Form.Encode(), http.NoBody, 0
		if !intercept(w, request) {
			proxy.ServeHTTP(w, request)
		}
	}))
	r.Cleanup(func() { server.Close(); archive.Close() })
	r.usePrometheus(server.URL)
}

func (r replayTest) expectGrades(want string) {
	r.Helper()
	var grades []string
	for _, d := range decodeStdoutJSON[backtest.Report](r.cliTest).Deployments {
		grades = append(grades, d.Version+" "+string(d.Grade))
	}
	if got := strings.Join(grades, ", "); got != want {
		r.Errorf("got  %s\nwant %s\n%s", got, want, r.stdout.String())
	}
}

// skipSlowReplay is for replays that only have other data than those which run under the race detector.
func skipSlowReplay(t *testing.T) {
	if testing.Short() {
		t.Skip("PromQL is slow under the race detector")
	}
}

const shopGrades = "1.1 healthy, 1.2 caught, 1.3 can't tell, 1.4 can't tell, 1.5 healthy, 1.6 false alarm"

func TestReplayTellsWhatWouldHaveHappenedWhenAndWhy(t *testing.T) {
	skipSlowReplay(t)
	r := newReplayTest(t, "http://127.0.0.1:1")
	r.replayFile()
	r.expectStdoutContains(
		"shop 1.2, 2026-03-01 12:59 UTC: caught (notified after", "10% of requests fail", "You rolled it back after 26m.",
		"error-rate has no data from 2026-03-01 14:29 to 14:38", "It was replaced after 4m.", "error-rate: found 1, missed 0, false 1", "Not ready", "add --enforce", "Mistaken rollbacks count as bad",
		"would have caught 1 of the 1 that you rolled back", "replay: caught=1 missed=0 false=1 healthy=2 unclear=2")

	bad := filepath.Join(r.folder, "bad.csv")
	testkit.WriteFile(t, bad, "\ufeffService;Version\r\nshop;1.6\r\nshop;9.9\r\n;\r\n")
	r.replayFile("--enforce", "--bad", bad, "--format", "md", "--set", "error-rate.worse_by=+7pp")
	r.expectStdoutContains("stopped 2 of the 2 bad ones", "asked after", "rolled back after", "shop 9.9 is listed as bad, but no such",
		"## With error-rate.worse\\_by=+7pp", "shop 1.2, 2026-03-01 12:59 UTC: missed (superseded) instead of caught")
}

func TestReplayOfAPlanInShadowModeCallsOnlyHealthyWhatItsRulesDo(t *testing.T) {
	skipSlowReplay(t)
	r := newReplayTest(t, "http://127.0.0.1:1")
	testkit.WriteFile(t, filepath.Join(r.folder, "plans/shop.toml"), "mode = 'shadow'\n"+replayedShopPlan)
	r.replayFile("--format", "json")
	r.expectGrades("1.1 healthy, 1.2 missed, 1.3 can't tell, 1.4 can't tell, 1.5 healthy, 1.6 can't tell")
}

func TestReplayReadsDeploymentsFromAList(t *testing.T) {
	skipSlowReplay(t)
	r := newReplayTest(t, "http://127.0.0.1:1")
	list := filepath.Join(r.folder, "deployments.csv")
	testkit.WriteFile(t, list, "time,service,version\n2026-03-01T13:24:00Z,shop,1.1\n2026-03-01T12:59:00Z,shop,1.2\n2026-03-01T11:59:00Z,shop,1.1\n"+
		"2026-03-01T03:00:00Z,shop,0.9\n2026-03-01T11:59:00Z,cart,7\n")
	r.replayFile("--from", list, "--since", "1d", "--format", "json")
	r.expectGrades("0.9 can't tell, 1.1 healthy, 1.2 caught") // the metrics begin at 10:00
	r.expectStdoutContains("the deployments of cart")
	// Deployments before and after the period still show what was a rollback.
	r.replayFile("--from", list, "--since", "5h30m", "--format", "json", "--enforce")
	r.expectGrades("1.2 caught")
	r.expectStdoutContains("stopped 1 of the 1")
	r.replayFile("--from", list, "--since", "30m", "--until", "2026-03-01T13:20:00Z", "--format", "json")
	r.expectGrades("1.2 caught")
	r.replayFile("--from", list, "--since", "30m", "--until", "2026-03-01T13:01:00Z", "--format", "json")
	r.expectGrades("1.2 can't tell") // it isn't missed before its watch has ended
	r.expectStdoutContains("caught 0 of the 1 that you rolled back", "can't tell for 1, including 1 bad.")
	r.replayFile("--from", list, "--format", "html")
	r.expectStdoutContains("<h1>Of 2 deployments", `class="plot`)

	testkit.WriteFile(t, list, "time,service,version\nyesterday,shop,1.1\n1767225600,shop,\"<b>\"\n")
	r.runAndExpectExitCode(1, r.arguments("--from", list, "--data", r.metricsFile)...)
	r.expectStderrContains(`deployments.csv:2: time: "yesterday" isn't a time`, `deployments.csv:3: version: "<b>" isn't a valid name`)
}

func TestReplayRefusesWrongInput(t *testing.T) {
	r := newReplayTest(t, "http://127.0.0.1:1")
	testkit.WriteFile(t, filepath.Join(r.folder, "scrape.txt"), "# HELP up\nup 1\n")
	for arguments, want := range map[string]string{
		"--set error-rat.max=2%":             `no plan has a rule "error-rat"; did you mean "error-rate"?`,
		"--set error-rate.maks=2%":           `"maks"`,
		"--set bake":                         "write KEY=VALUE",
		"--set extends=web":                  "can't be changed",
		"--bake 1h":                          "use --set",
		"cart":                               `no plan is for "cart"`,
		"--cache " + r.folder:                "[prometheus.main] doesn't answer",
		"--data " + r.folder:                 "neither blocks nor a wal",
		"--data " + r.folder + "/scrape.txt": "scrape.txt:2: the sample needs a time",
	} {
		if code := r.runAndGetExitCode(r.arguments(strings.Fields(arguments)...)...); code == 0 {
			t.Errorf("%s succeeded", arguments)
		}
		r.expectStderrContains(want)
	}
}

func TestReplayKeepsTheServersLimitsAndResumes(t *testing.T) {
	r := newReplayTest(t, "")
	ctx, interrupt := context.WithCancel(t.Context())
	var running, requestCount atomic.Int64
	r.serveMetrics(func(_ http.ResponseWriter, request *http.Request) bool {
		if request.Method != http.MethodGet || !strings.HasPrefix(request.URL.Path, "/api/v1/query") {
			t.Errorf("the replay sent %s", request.URL.Path)
		}
		defer running.Add(-1)
		if running.Add(1) > maxConcurrentReplayQueries {
			t.Error("too many queries at once")
		}
		if requestCount.Add(1) == 40 {
			interrupt()
		}
		return false
	})
	arguments := r.arguments("--cache", r.folder, "--format", "json")
	if code := r.runWithContextAndGetExitCode(ctx, arguments...); code != 1 {
		t.Errorf("exit code %d", code)
	}
	r.expectStderrContains("run the same command again")
	r.expectStdoutContains("The replay stopped before its watch ended.")

	r.runAndExpectExitCode(0, arguments...)
	r.expectGrades(shopGrades)
	before := requestCount.Load()
	r.runAndExpectExitCode(0, arguments...)
	r.expectGrades(shopGrades)
	if more := requestCount.Load() - before; more != 1 {
		t.Errorf("the third run sent %d queries, besides %d before", more, before)
	}
}

func TestReplayNeverCallsADeploymentHealthyThatLostAnInstant(t *testing.T) {
	r := newReplayTest(t, "")
	lost := float64(pastStart.Add(130*time.Minute - 5*time.Second).Unix())
	r.serveMetrics(func(w http.ResponseWriter, request *http.Request) bool {
		var from, to float64
		fmt.Sscan(request.Form.Get("time")+request.Form.Get("start"), &from)
		fmt.Sscan(request.Form.Get("time")+request.Form.Get("end"), &to)
		if from > lost || to < lost || !strings.Contains(request.Form.Get("query"), "timestamp(http_requests_total") { // only evaluations ask that
			return false
		}
		w.WriteHeader(http.StatusServiceUnavailable)
		fmt.Fprint(w, `{"status":"error","errorType":"timeout","error":"query timed out in expression evaluation"}`)
		return true
	})
	r.runAndExpectExitCode(0, r.arguments("--cache", r.folder, "--format", "json")...)
	r.expectGrades(strings.Replace(shopGrades, "1.1 healthy", "1.1 can't tell", 1))
	r.expectStdoutContains("error-rate has no data at 2026-03-01 12:09")
}

// The test's evidence outlasts the outage, and the other services look fine again before it has faded.
func TestAVersionThatRecoversWithASharedOutageIsNotRolledBack(t *testing.T) {
	skipSlowReplay(t)
	r := newReplayTest(t, "http://127.0.0.1:1")
	for errorShareAfterwards, wantsRollback := range map[float64]bool{0.0027: false, 0.2: true} {
		var text strings.Builder
		for _, pod := range []struct {
			service, version string
			from, to         int // in scrapes of 15s
		}{{"shop", "1.0", 0, 240}, {"shop", "1.1", 240, 440}, {"cart", "1.0", 0, 440}, {"search", "1.0", 0, 440}} {
			testkit.WriteFile(t, filepath.Join(r.folder, "plans", pod.service+".toml"), strings.NewReplacer(`"shop"`, `"`+pod.service+`"`, `"1m"`, `"15s"`).Replace(replayedShopPlan))
			failed := 0.0
			for scrape := pod.from; scrape < pod.to; scrape++ {
				switch {
				case scrape >= 260 && scrape < 320:
					failed += 150 * 0.2
				case scrape >= 320 && pod.service == "shop":
					failed += 150 * errorShareAfterwards
				default:
					failed += 150 * 0.002
				}
				for code, count := range map[int]int{200: 150*(scrape-pod.from+1) - int(failed), 500: int(failed)} {
					fmt.Fprintf(&text, "http_requests_total{job=%q,instance=%q,version=%[2]q,code=\"%d\"} %d %d\n", pod.service, pod.version, code, count, pastStart.Unix()+int64(15*scrape))
				}
			}
		}
		testkit.WriteFile(t, r.metricsFile, text.String())
		r.replayFile("shop", "--enforce", "--since", "100m", "--until", "2026-03-01T11:49:00Z", "--format", "json")
		if d := decodeStdoutJSON[backtest.Report](r.cliTest).Deployments[0]; d.AskedAt.IsZero() || d.RollbackDecidedAt.IsZero() == wantsRollback {
			t.Errorf("with %g failing afterwards: %s", errorShareAfterwards, strings.Join(d.Explain(), "\n"))
		}
	}
}
