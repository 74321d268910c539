package protection

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/livecheck"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func TestAKnownObstacleNeedsNoExecutor(t *testing.T) {
	t.Parallel()
	w := newProtectedWorld()
	w.plan[""][0].set(`select.version = "version"`)
	f := w.load(t, t.TempDir())
	forecaster := Forecaster{Daemon: f.Daemon, Checker: &livecheck.Checker{Now: time.Now}}
	p := forecaster.Forecast(t.Context(), Subject{Lane: shopLane, Plan: &f.Plan, Obstacle: "no tag"})
	if p.Power != rules.PowerNotify || !strings.Contains(p.Reason, "no tag") {
		t.Errorf("got %+v", p)
	}
}

func TestOfflineForecastSaysWhatItDependsOn(t *testing.T) {
	t.Parallel()
	listRule := func(lines ...string) func(*world) {
		return func(w *world) { w.plan["rule"] = []table{{`kind = "latency"`}, lines} }
	}
	for name, c := range map[string]struct {
		change func(*world)
		want   string // outcome|reason|conditions|next step|line
	}{
		"all is set": {func(*world) {}, `^would be rolled back\|\|Prometheus having data for rule error-rate, a healthy version to roll back to and the daemon's state.*\|\|$`},
		"the script is missing": {
			func(w *world) { w.daemon.set(executorLine) }, `^would stay live, because its rollback would fail\|Executor deployer .*rollback.sh.*\|.*the machine`,
		},
		"its folder is missing": {
			func(w *world) {
				w.daemon.set(`executor.deployer = { use = "exec", command = ["/bin/sh"], dir = "gone" }`)
			}, `would fail.*its dir: .*gone`,
		},
		"nothing names the first version": {
			func(w *world) { w.plan[""] = []table{{`mode = "enforce"`}} },
			`^would only be reported, for now\|Once a good version has passed its bake, a bad one would be rolled back\..*--previous.*\|live = `,
		},
		"there is no executor":    {func(w *world) { w.daemon, w.plan["rollback"] = table{groupLine}, nil }, `^would only be reported\|Still.*\|executor\.deployer = `},
		"errors are not listed":   {listRule(`kind = "instances"`), `^would be rolled back\|\|Prometheus having data for rule error-rate`},
		"errors are switched off": {listRule(`kind = "error-rate"`, "enabled = false"), `^would stay live, because no rule counts.*\|kind = "error-rate"$`},
		"a query may see errors": {func(w *world) {
			w.plan["rule"] = []table{{`kind = "error-rate"`, "enabled = false"}, {`kind = "query"`, `expr = "sum(failures)"`, "max = 1"}}
		}, `^would be rolled back \(noticed only if it breaches rule query\)`},
		"errors need a control": {listRule(`kind = "error-rate"`, `compare_to = ["previous"]`), `data for compare_to`},
		"the event chooses":     {func(w *world) { w.plan["authority"][0].set(`labels = { risk = "low" }`) }, `if people agree\|.*labels that the event names`},
	} {
		w := newProtectedWorld()
		w.daemon.set(`executor.deployer = { use = "exec", command = ["/bin/sh"] }`)
		w.plan[""][0].set(`select.version = "version"`)
		c.change(&w)
		f := w.load(t, t.TempDir())
		forecaster := Forecaster{Daemon: f.Daemon, Checker: &livecheck.Checker{Now: time.Now}}
		p := forecaster.Forecast(t.Context(), Subject{Lane: shopLane, Plan: &f.Plan})
		if got := strings.Join([]string{p.Outcome, p.Reason, p.DependsOn, p.NextStep, p.Line}, "|"); !regexp.MustCompile(c.want).MatchString(got) || p.Target != "" {
			t.Errorf("%s: got %s with target %q, want %s", name, got, p.Target, c.want)
		}
	}
}

func TestLaneTrustsALabelInAnySpellingBeforeItsSuccessor(t *testing.T) {
	t.Parallel()
	plan := rules.Plan{Rollbacks: []rules.RollbackSpec{{ExecutorName: "deployer"}}}
	for _, label := range []string{"1.0", "v2.3.9-rc1", "20260101", "build-7", "3fa9c1e", "sha-3fa9c1e", strings.Repeat("3f", 20), "r1.example.com:5000/shop2:1.4"} {
		release := newRelease(plan, shopLane)
		release.Version = nameSuccessor(label)
		target := newLanes{&livecheck.Checker{Now: time.Now}}.PreviewWatch(release, &plan).TargetAmong([]watcher.ServedVersion{{Name: label}})
		if target.Version != label || target.DoubtReason != "" {
			t.Errorf("%s after %s: got %+v", release.Version, label, target)
		}
	}
}
