package releasecost

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
	"github.com/bakewatch/bakewatch/integrations/prometheus"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/kinds"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/simulation"
)

// lateFault shows only after the bake.
type lateFault string

const (
	noLateFault lateFault = "none"
	slowPeak    lateFault = "slow-peak" // the mean doubles above peakLoad
	leak        lateFault = "leak"      // memory doubles in 12h

	peakLoad = 1.35           // about four hours a day
	firstDay = 26 * time.Hour // has room for the last look
)

// WriteFirstDays writes a week with a release a day, and the first days of three more. All of it is in the past.
func (c Case) WriteFirstDays(ctx context.Context, folder string) ([]Release, error) {
	r := Release{number: -1, to: time.Now().Truncate(day).Add(-week - 4*day + day/2)} // far from the peak
	var all []Release
	for range pastDays {
		r = r.next(day)
		all = append(all, r)
	}
	for _, fault := range []lateFault{noLateFault, slowPeak, leak} {
		r = r.next(firstDay)
		r.lateFault = fault
		all = append(all, r)
	}
	for _, r := range all {
		if err := c.writeBlock(ctx, folder, r); err != nil {
			return nil, err
		}
	}
	return all[pastDays:], nil
}

// MeasureFirstDay runs the daemon's loop on a simulated clock against a real server, and restarts it every few hours.
// It fails unless chat hears of a fault once, and of nothing else.
func (r Release) MeasureFirstDay(ctx context.Context, url string, server *os.Process, out io.Writer) error {
	const timeBetweenRestarts = 5 * time.Hour
	var told []string
	before, errBefore := readUsage(server)
	daemon, err := r.bake(ctx, url, func(_ string, m actions.Message) {
		if m.Topic == string(watcher.NoteTopicLaterLook) {
			told = append(told, m.Title+". "+strings.Join(m.Lines, " "))
		}
	})
	baked, errBaked := readUsage(server)
	for err == nil && r.to.Sub(daemon.Now()) > timeBetweenRestarts {
		err = errors.Join(daemon.Restart(ctx), daemon.AdvanceTo(ctx, daemon.Now().Add(timeBetweenRestarts)))
	}
	looked, errLooked := readUsage(server)
	if err := errors.Join(err, errBefore, errBaked, errLooked); err != nil {
		return err
	}
	_, err = fmt.Fprintf(out, "day: fault=%s bake_cpu=%.1fs looks_cpu=%.1fs told=%q\n", r.lateFault, baked.cpuSeconds-before.cpuSeconds, looked.cpuSeconds-baked.cpuSeconds, told)
	if isHealthy := r.lateFault == noLateFault; len(told) > 1 || isHealthy != (len(told) == 0) {
		return fmt.Errorf("the fault %q led to %d messages", r.lateFault, len(told))
	}
	return err
}

func (r Release) bake(ctx context.Context, url string, onMessage func(string, actions.Message)) (*simulation.Simulation, error) {
	plans, errPlans := harness.LoadPlans(map[string]string{serviceName: "select.version = 'version'"})
	source, errSource := prometheus.NewSource("main", prometheus.Config{URL: url})
	if err := errors.Join(errPlans, errSource); err != nil {
		return nil, err
	}
	sampler, err := prometheus.NewSampler(nil, source)
	if err != nil {
		return nil, err
	}
	daemon, err := simulation.New(ctx, simulation.Config{Start: r.from, Plans: plans, Sampler: sampler, BuildRules: kinds.BuildRules, OnMessage: onMessage, LooksLater: true})
	if err != nil {
		return nil, err
	}
	d := rules.Deployment{
		EventID: "release", Service: serviceName, Environment: "production", Version: versionName(r.number), PreviousVersion: versionName(r.number - 1),
		Step: rules.DeploymentFinished, OccurredAt: r.from,
	}
	daemon.AssumePassed(d.LaneID(), d.PreviousVersion)
	return daemon, errors.Join(daemon.Announce(ctx, d), daemon.AdvanceTo(ctx, r.from.Add(fullBake+timeToClose)))
}
