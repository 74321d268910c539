// Command scale measures the daemon with many open watches, beside a real Prometheus from PATH. See docs/reference/benchmarks.md.
//
// All deployments are announced at once, 1,000 a second. Each line of the output measures one thing:
//   - intake: the time until every deployment has a watch
//   - start: the time and work until every watch has a verdict, and every rule has read its history
//   - scale: the steady state, in cores. The server's share includes scraping.
//   - rollbacks: the time from a bad scrape until the rollback is called
//   - outage, restart: the time and work from the return until every rule is up to date
//   - shared_failure: what is decided and how soon, if all services fail
//   - beside: Prometheus' CPU without scraping, divided by that for the other binary
//   - widening: the CPU for one tick's queries one by one, divided by that for merged queries
//
// With -releases, it measures three releases of one service instead:
//   - release: the outcome, the work until then, and each rule's verdict. Queries are counted as sent, after merging.
//   - reference: Prometheus' CPU for reading each sample of 30 minutes once, and for two graphs of the week
//   - cost: Prometheus' CPU for a release, divided by the reference
//
// To profile the loop without Prometheus and NATS, use BenchmarkFleet in watcher/loop.
//
// Start reading at measure.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"time"
)

type options struct {
	bakewatchPath, besidePath, judge      string
	profilingAddress                      string
	watchCount, comparedCount, breakCount int
	duration, history, outage, bake       time.Duration
	sharedFailure                         time.Duration
	restarts, keepsFolder, isRealistic    bool
	hasDefaultRules                       bool

	measuresReleases, measuresLooks   bool
	podCount, routeCount, bakeMinutes int
}

const (
	interval     = 15 * time.Second // of rules and of scrapes
	rulesPerPlan = 5
)

func main() {
	var o options
	flag.StringVar(&o.bakewatchPath, "bakewatch", "bin/bakewatch", "the binary to measure")
	flag.StringVar(&o.judge, "judge", "", `"threshold" gives errors and latency plain limits, which read no history (default: statistical tests)`)
	flag.StringVar(&o.profilingAddress, "pprof", "", "where the daemon serves profiles, such as 127.0.0.1:6060")
	flag.IntVar(&o.watchCount, "watches", 1000, "services, each with a plan and a deployment")
	flag.IntVar(&o.comparedCount, "compare", 1000, "watches whose queries are also sent one by one; 0: none")
	flag.IntVar(&o.breakCount, "break", 0, "versions that break at the end, to time their rollbacks")
	flag.DurationVar(&o.duration, "duration", time.Minute, "how long to measure once all rules are evaluated")
	flag.DurationVar(&o.history, "history", 0, "how long the services have run before, such as 25h")
	flag.DurationVar(&o.bake, "bake", 2*time.Hour, "a short one makes all watches end during the measurement")
	flag.DurationVar(&o.outage, "outage", 0, "how long the daemon loses Prometheus at the end, to time its recovery")
	flag.DurationVar(&o.sharedFailure, "shared-failure", 0, "how long all services fail at the end, with no old version beside them")
	flag.BoolVar(&o.restarts, "restart", false, "restart the daemon at the end, to time its recovery")
	flag.BoolVar(&o.keepsFolder, "keep", false, "keep the files and logs")
	flag.BoolVar(&o.hasDefaultRules, "defaults", false, "plans that list no rule, instead of five")
	flag.BoolVar(&o.isRealistic, "realistic", false, "services of 5 pods with 20 routes and a histogram, and the default rules; use -watches=100")
	flag.StringVar(&o.besidePath, "beside", "", "another binary to measure afterwards, to compare Prometheus' CPU")
	flag.BoolVar(&o.measuresReleases, "releases", false, "instead of many watches, release one service with a week of history three times: good, good, bad")
	flag.BoolVar(&o.measuresLooks, "looks", false, "with -releases: follow three first days on a simulated clock, to measure later looks")
	flag.IntVar(&o.podCount, "pods", 5, "with -releases: pods of the service")
	flag.IntVar(&o.routeCount, "routes", 20, "with -releases: routes of the service")
	flag.IntVar(&o.bakeMinutes, "minutes", 30, "with -releases: minutes of each bake; fewer than 30 are extrapolated")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := measureAll(ctx, o)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "scale:", err)
		os.Exit(1)
	}
}

func measureInTemporaryFolder(ctx context.Context, o options, cost *serverCost) error {
	if o.watchCount < 1 || o.breakCount < 0 || o.breakCount > o.watchCount || o.comparedCount < 0 || o.duration < interval {
		return errors.New("-watches must be at least 1 and at least -break, and -duration at least 15s")
	}
	if o.isRealistic && o.watchCount > maxRealisticServices {
		return fmt.Errorf("-realistic allows at most %d services: add -watches=100", maxRealisticServices)
	}
	return o.runInTemporaryFolder(func(folder string) error { return measure(ctx, o, folder, cost) })
}

func (o options) runInTemporaryFolder(run func(folder string) error) error {
	folder, err := os.MkdirTemp("", "bakewatch-scale-")
	if err != nil {
		return err
	}
	if err := run(folder); err != nil || o.keepsFolder {
		fmt.Fprintln(os.Stderr, "The files and logs are in", folder)
		return err
	}
	return os.RemoveAll(folder)
}

// measure prints a line for each step as it ends, except that `scale:` and `widening:` come last.
func measure(ctx context.Context, o options, folder string, cost *serverCost) error {
	services := startServices(o)
	defer services.server.Close()
	if err := services.writeHistory(ctx, filepath.Join(folder, "tsdb")); err != nil {
		return fmt.Errorf("write the history: %w", err)
	}
	prometheus, err := startPrometheus(ctx, folder, services)
	if err != nil {
		return err
	}
	defer prometheus.stop()
	r := &run{options: o, cost: cost, services: services, prometheus: prometheus, queryURL: prometheus.url}
	if o.outage > 0 {
		proxy := r.startProxy()
		defer proxy.Close()
		r.queryURL = proxy.URL
	}
	if err := r.passFirstVersions(ctx, folder); err != nil {
		return err
	}
	if r.daemon, err = r.startDaemon(ctx, folder, o.plan(), o.watchCount); err != nil {
		return err
	}
	defer func() { r.daemon.stop() }()
	disconnect, err := r.followJournal(ctx, folder)
	if err != nil {
		return err
	}
	defer disconnect()

	if err := r.announceAllAndPrintStart(ctx); err != nil {
		return err
	}
	steadyLine, err := r.measureSteadyState(ctx)
	if err != nil {
		return err
	}
	lastHealthyAt := time.Now()
	if o.breakCount > 0 {
		err = r.breakVersionsAndPrintDelays(ctx)
	}
	if err == nil && o.sharedFailure > 0 {
		err = r.breakAllAndPrintDecisions(ctx)
	}
	if err == nil && o.outage > 0 {
		err = r.loseServerAndPrintRecovery(ctx)
	}
	disconnect()
	if err == nil && o.restarts {
		err = r.restartAndPrintRecovery(ctx, folder)
	}
	fmt.Println(steadyLine)
	if err != nil {
		return err
	}
	return r.compare(ctx, lastHealthyAt)
}

func (r *run) compare(ctx context.Context, lastHealthyAt time.Time) error {
	r.daemon.stop()
	switch {
	case r.besidePath != "":
		return r.measureScraping(ctx)
	case r.isRealistic, r.hasDefaultRules, r.comparedCount == 0:
		return nil
	}
	return r.compareWithNaiveAndPrint(ctx, lastHealthyAt)
}

// run is one measurement.
type run struct {
	options
	cost               *serverCost
	services           *services
	prometheus, daemon *process
	journal            journalFollower
	queryURL           string // where the daemon asks
	isProxyDown        atomic.Bool
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// waitUntil asks every second.
func waitUntil(ctx context.Context, what string, timeout time.Duration, isDone func() bool) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for !isDone() {
		if err := sleep(ctx, time.Second); err != nil {
			return fmt.Errorf("wait until %s: %w", what, err)
		}
	}
	return nil
}
