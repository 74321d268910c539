//go:build long && linux

package realnode

import (
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/testkit"
)

var (
	healthy = story{workload: "catalog", fault: "none"}
	// The daemon's pod is deleted during this one.
	interrupted = story{workload: "search", fault: "crash", page: `exit code 1\b`}
	crashLoop   = story{workload: "cart", fault: "crash", page: `(?s)exit code 1\b.*DATABASE_URL is not set`, logLine: "ERROR DATABASE_URL is not set"}
)

// The last three begin when the others are back, because five releases that fail together count as a shared outage.
var badStories = map[string]story{
	"a crash loop":            crashLoop,
	"30% errors":              {workload: "checkout", fault: "errors", page: `% of (all the service's )?requests fail`},
	"a missing image":         {workload: "reviews", page: `ErrImagePull|ImagePullBackOff`},
	"an OOM kill":             {workload: "reports", fault: "leak", page: `OOMKilled`},
	"a failed liveness probe": {workload: "ranking", fault: "probe", turn: 1, page: `liveness probe`},
	"a changed variable": {
		workload: "accounts", turn: 5, page: `DB_HOST`,
		release: "kubectl set env deployment/accounts --namespace shop DB_HOST=" + newValue,
	},
	"an edited ConfigMap and a restart": {
		workload: "mailer", turn: 5, page: `PAYMENTS_HOST`,
		release: `kubectl patch configmap/mailer --namespace shop --patch '{"data": {"PAYMENTS_HOST": "` + newValue + `"}}'
			kubectl rollout restart deployment/mailer --namespace shop`,
	},
	"a ConfigMap in a Helm upgrade": {workload: "store", usesHelm: true, turn: 6, page: `PAYMENTS_HOST`},
}

func TestGuideProtectsWorkloadsOnARealNode(t *testing.T) {
	c := startCluster(t, append(slices.Collect(maps.Values(badStories)), healthy, interrupted)...)
	c.expectScrapes(t)
	// Unlike parallel subtests, these all run at once, however few cores there are.
	var stories sync.WaitGroup
	stories.Go(func() { t.Run("a healthy release", c.playHealthyStory) })
	for name, s := range badStories {
		stories.Go(func() { t.Run(name, func(t *testing.T) { c.playBadStory(t, s) }) })
	}
	stories.Wait()
	t.Run("the daemon's pod is deleted", c.playInterruptedStory)
}

// Each commit's CI runs this one.
func TestCrashLoopGoesBackOnARealNode(t *testing.T) {
	startCluster(t, crashLoop).playBadStory(t, crashLoop)
}

func (c *cluster) playBadStory(t *testing.T, s story) {
	decided := c.expectRollback(t, c.startRelease(t, s))
	c.expectMessages(t, s)
	c.expectRealPodsInQueries(t, s, decided.Watch)
	if s.logLine != "" {
		c.expectLogLine(t, s, decided.Watch)
	}
}

func (c *cluster) playHealthyStory(t *testing.T) {
	c.run(t, `kubectl annotate deployment/catalog --namespace shop 'bakewatch.dev/plan=bake = "4m"'`)
	r := c.startRelease(t, healthy)
	closed := c.waitForMessage(t, healthy.workload, "closed", outcomePatience)
	c.expectEvent(t, healthy.workload, "Passed")
	expectMatch(t, "the workload", c.readSpec(t, healthy.workload), `catalog:2\.4\.0`)
	expectNoMatch(t, "the daemon's log", c.readDaemonLog(t), `"WARN".*(can't tell which version is live.*catalog|no container of)`)
	c.expectMessages(t, healthy)
	pages := c.countPages(healthy.workload)
	if pages > 0 {
		t.Error("it has paged")
	}
	t.Logf("it passed %s after the release; pages: %d", closed.At.Sub(r.at).Round(time.Second), pages)
}

func (c *cluster) playInterruptedStory(t *testing.T) {
	r := c.startRelease(t, interrupted)
	opened := c.waitForMessage(t, r.workload, "opened", testkit.Patience)
	c.run(t, "kubectl delete pods --all --namespace bakewatch")
	deleted := time.Now()
	decided := c.expectRollback(t, r)
	if decided.Watch != opened.Watch || decided.At.Before(deleted) {
		t.Errorf("watch %s decided at %s, want watch %s to decide after %s", decided.Watch, decided.At, opened.Watch, deleted)
	}
	c.expectMessages(t, interrupted)
}
