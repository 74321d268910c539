//go:build long

package e2e

import (
	"io"
	"maps"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	promrules "github.com/prometheus/prometheus/rules"
	"github.com/prometheus/prometheus/util/teststorage"

	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/watcher"
)

const grafanaFolder = repositoryRoot + "/configs/grafana/"

// The files are evaluated on what real daemons export, stretched to an hour.
func TestGrafanaFilesFitWhatTheDaemonExports(t *testing.T) {
	t.Parallel()
	scrapes := scrapeDaemonsDuringRollback(t)
	t.Run("alerts fire only when they should", func(t *testing.T) { checkAlertRules(t, scrapes) })
	t.Run("panels and variables have data", func(t *testing.T) { checkGrafanaDashboard(t, scrapes) })
	t.Run("annotations mark the right times", func(t *testing.T) { checkGrafanaAnnotations(t, scrapes) })
}

// scrape has the values of a daemon's /metrics by series, and "up".
type scrape map[string]float64

type daemonScrapes struct {
	idle, standby, asking, rolledBack, blind scrape
	deployedAt, rollbackStartedAt            time.Time
}

func scrapeDaemonsDuringRollback(t *testing.T) (s daemonScrapes) {
	blind := newOperatorFixture(t)
	blind.replaceInFile("bakewatch.toml", blind.PrometheusURL, "http://127.0.0.1:9")
	blind.startDaemon("")
	blind.publishDeploymentEvent(newFinishedTestDeployment(blind.Service, "1.1.0"))
	s.blind = scrapeOnceSeriesIsOne(t, blind.daemonOutput, "bakewatch_watches_blind")

	p := startTestDaemonPair(t, votingLiveVersionFixtureOptions)
	s.idle = scrapeOnceSeriesIsOne(t, p.initialActiveLog, "bakewatch_active")
	p.setLiveVersion("2.0.0")
	d := p.announceBrokenVersionAndAwaitWatch()
	s.asking = scrapeOnceSeriesIsOne(t, p.initialActiveLog, "bakewatch_watches_asking")
	s.standby = scrapeOnceSeriesIsOne(t, p.initialStandbyLog, "up")
	p.voteIfAskedAndWaitForWatchEnd(d)
	s.rolledBack = scrapeOnceSeriesIsOne(t, p.initialActiveLog, `bakewatch_watches_closed_total{outcome="rolled-back"}`)
	for _, e := range p.awaitJournal() {
		if e.Kind == watcher.EntryRollbackIntended {
			s.deployedAt, s.rollbackStartedAt = d.OccurredAt, e.At
		}
	}
	return s
}

func scrapeOnceSeriesIsOne(t *testing.T, daemonLog *testkit.Output, series string) (s scrape) {
	t.Helper()
	testkit.ExpectWithin(t, testkit.Patience, series+" is 1", func() bool {
		address := loggedHTTPAddressPattern.FindStringSubmatch(daemonLog.String())
		if address == nil {
			return false
		}
		response, err := http.Get("http://" + address[1] + "/metrics")
		if err != nil {
			return false
		}
		defer response.Body.Close()
		text, _ := io.ReadAll(response.Body)
		s = scrape{"up": 1}
		for line := range strings.Lines(string(text)) {
			if i := strings.LastIndex(line, " "); strings.HasPrefix(line, "bakewatch_") || strings.HasPrefix(line, "process_") {
				s[line[:i]], _ = strconv.ParseFloat(strings.TrimSpace(line[i:]), 64)
			}
		}
		return s[series] == 1
	})
	return s
}

func (s scrape) withValue(series string, value float64) scrape {
	s = maps.Clone(s)
	s[series] = value
	return s
}

// scrapeTimeline says what a replica exports from which minute on.
type scrapeTimeline map[int]scrape

// storeHourOfScrapes stores a scrape a minute for each replica, and returns Prometheus' engine on them.
func storeHourOfScrapes(t *testing.T, start time.Time, replicas ...scrapeTimeline) promrules.QueryFunc {
	t.Helper()
	store, promQL := teststorage.New(t), parser.NewParser(parser.Options{})
	appender := store.Appender(t.Context())
	for replica, timeline := range replicas {
		var current scrape
		for minute := range 60 {
			if next, changes := timeline[minute]; changes {
				current = next
			}
			for series, value := range current {
				own, err := promQL.ParseMetric(series)
				if err != nil {
					t.Fatal(err)
				}
				all := labels.NewBuilder(own).Set("job", "bakewatch").Set("instance", strconv.Itoa(replica)).Labels()
				if _, err := appender.Append(0, all, start.Add(time.Duration(minute)*time.Minute).UnixMilli(), value); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
	if err := appender.Commit(); err != nil {
		t.Fatal(err)
	}
	return promrules.EngineQueryFunc(promql.NewEngine(promql.EngineOpts{
		MaxSamples: 1 << 20, Timeout: time.Minute, Parser: promQL,
		LookbackDelta: time.Minute, // ends a series at the next scrape, like a staleness marker
	}), store)
}
