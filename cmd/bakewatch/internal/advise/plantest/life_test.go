package plantest_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestPlanDecidesWhatSignsOfLifeMayDo(t *testing.T) {
	runLifeScripts(t, "four-lines", "own-rules", "raised", "cold-start", "written-time")
}

func TestLostHostsAreToldFromDeadProcesses(t *testing.T) { runLifeScripts(t, "hosts") }

func TestAWaypointsErrorsCountOnce(t *testing.T) { runLifeScripts(t, "waypoint") }

func TestFailedConnectionsOnlyAsk(t *testing.T) { runLifeScripts(t, "ztunnel") }

func TestPassesAndLaterLooksSayWhatChanged(t *testing.T) { runLifeScripts(t, "later-looks") }

func TestChangeOfSettingsIsADeployment(t *testing.T) { runLifeScripts(t, "settings") }

func runLifeScripts(t *testing.T, names ...string) {
	t.Helper()
	for _, name := range names {
		t.Run(name, func(t *testing.T) {
			runInParallel(t, name == "four-lines")
			requireScriptPasses(t, "testdata/life/bakewatch.toml", "testdata/life/"+name+".plantest")
		})
	}
}

// forSeeds runs the script that write returns for each seed.
func forSeeds(t *testing.T, seeds uint64, plan string, write func(*rand.Rand) string) {
	t.Helper()
	runInParallel(t, false)
	folder := t.TempDir()
	if err := os.CopyFS(folder, os.DirFS("testdata/life")); err != nil {
		t.Fatal(err)
	}
	script := "plan plans/" + plan + ".toml\npassed 1.0\n"
	for seed := range seeds {
		script += fmt.Sprintf("test seed %d\n%s\n", seed, write(rand.New(rand.NewPCG(seed, 9))))
	}
	path := filepath.Join(folder, "random.plantest")
	if err := os.WriteFile(path, []byte(script), 0o600); err != nil {
		t.Fatal(err)
	}
	requireScriptPasses(t, filepath.Join(folder, "bakewatch.toml"), path)
}

// countUp returns the values of a counter that grows by about users for so many scrapes, and by probes for all.
func countUp(r *rand.Rand, users, probes float64, busyScrapes, scrapes int) string {
	var values strings.Builder
	total := 0.0
	for i := range scrapes {
		if total += probes; i < busyScrapes {
			total += max(0, math.Round(users+math.Sqrt(users)*r.NormFloat64()))
		}
		fmt.Fprintf(&values, " %.0f", total)
	}
	return values.String()
}

const twoVersions = `load 15s from -30m
  http_requests_total{job="shop", version="1.0", code="200"} %s stale
load 15s
  http_requests_total{job="shop", version="1.1", code="200"} _ %s
`

func TestVersionThatServesNoUserAtTheEndOfItsBakeNeverPasses(t *testing.T) { stopServingAtRandom(t, 2) }

func stopServingAtRandom(t *testing.T, seeds uint64) {
	t.Helper()
	forSeeds(t, seeds, "shop", func(r *rand.Rand) string {
		users, stopsAt := 15*math.Pow(100, r.Float64()), r.IntN(37)
		served := countUp(r, users, 0, stopsAt, 60)
		if r.IntN(3) == 0 {
			served = countUp(r, users, 0, stopsAt, stopsAt) + " stale"
		}
		return fmt.Sprintf(twoVersions, countUp(r, users, 0, 121, 121), served) + fmt.Sprintf(`  http_requests_total{job="shop", version="1.1", path="/healthz", code="200"} 0+%dx60
announce 1.1 by=eve
advance %ds
expect message "Requests have" to=pager
advance %ds
expect outcome open
expect no rollback`, r.IntN(5000), 15*stopsAt+180, 600-15*stopsAt)
	})
}

func TestReleaseExplainsAFallThatShowsOnlyWithTheFirstRequest(t *testing.T) {
	runInParallel(t, false)
	plan := strings.NewReplacer("prometheus-http", "otel-node", "select.version = \"version\"\n", "", `"30s"`, `"15s"`, `"6m"`, `"30m"`).Replace(presetPlanTOML) + autoOrAsk
	for _, idle := range []string{"stale", "stale _"} {
		got := runOneTest(t, plan, `test t
load 15s from -1h
  up{job="shop", instance="a"} 1x300
  target_info{job="shop", instance="a", service_version="1.0"} 1x240 stale
  target_info{job="shop", instance="a", service_version="1.1"} _x241 1x60
  http_server_request_duration_count{job="shop", instance="a", http_response_status_code="200"} 0+200x240 stale
  http_server_request_duration_count{job="shop", instance="a", http_response_status_code="500"} 900+1x240 `+idle+` 200+200x50
passed 1.0
announce 1.1
advance 3m
expect rollback 1.0`)
		if !strings.HasPrefix(got, "passed") {
			t.Errorf("%s: %s", idle, got)
		}
	}
}
