package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/bakewatch/bakewatch/integrations/nats/events"
	"github.com/bakewatch/bakewatch/rules"
)

// announcingTimePerWatch gives 10,000 deployments ten seconds.
const announcingTimePerWatch = time.Millisecond

// announcingPhase is when announcing begins, after a tick. So runs are alike, and the next tick comes while the last of
// 10,000 watches open, which is a hard case.
const announcingPhase = 3 * time.Second

// snapshot is the metrics of both processes.
type snapshot struct {
	at                 time.Time
	daemon, prometheus metrics
}

func (r *run) takeSnapshot(ctx context.Context) (snapshot, error) {
	at := time.Now()
	daemon, errDaemon := r.daemon.readMetrics(ctx)
	prometheus, errPrometheus := r.prometheus.readMetrics(ctx)
	return snapshot{at, daemon, prometheus}, errors.Join(errDaemon, errPrometheus)
}

func (s snapshot) missedTicks() float64 { return s.daemon.sum("bakewatch_ticks_missed_total ") }

func (s snapshot) describeWorkSince(first snapshot, mostMB float64) string {
	return fmt.Sprintf("queries=%.0f server_cpu_s=%.1f own_cpu_s=%.1f rss_mb=%.0f ticks_missed=%.0f",
		s.prometheus.queryCount()-first.prometheus.queryCount(), s.prometheus.cpuSeconds()-first.prometheus.cpuSeconds(),
		s.daemon.cpuSeconds()-first.daemon.cpuSeconds(), mostMB, s.missedTicks()-first.missedTicks())
}

func (r *run) announce(ctx context.Context, count int, version, previous string) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(256)
	began := time.Now()
	for i := 0; i < count && sleep(ctx, time.Until(began.Add(time.Duration(i)*announcingTimePerWatch))) == nil; i++ {
		group.Go(func() error { return r.announceOne(ctx, serviceName(i), version, previous) })
	}
	return group.Wait()
}

func (r *run) announceOne(ctx context.Context, service, version, previous string) error {
	subject, data, err := events.Encode(rules.Deployment{
		EventID: service + "-" + version, Service: service, Environment: "production", Version: version, PreviousVersion: previous,
		Step: rules.DeploymentFinished, Strategy: rules.StrategyRolling, OccurredAt: time.Now(), DeployedBy: "benchmark",
	})
	if err != nil {
		return err
	}
	return r.journal.conn.PublishEvent(ctx, subject, nil, data)
}

// announceAllAndPrintStart ends when every rule of every watch is evaluated and up to date.
func (r *run) announceAllAndPrintStart(ctx context.Context) error {
	r.services.deployAll(r.sharedFailure > 0 || r.isRealistic)
	// A deployment is announced as finished when its instances run.
	if err := sleep(ctx, time.Until(time.Now().Truncate(interval).Add(2*interval+announcingPhase))); err != nil {
		return err
	}
	first, err := r.takeSnapshot(ctx)
	if err != nil {
		return err
	}
	if err := r.announce(ctx, r.watchCount, "2", "1"); err != nil {
		return fmt.Errorf("announce the deployments: %w", err)
	}
	announced := time.Since(first.at)
	errLost := waitUntil(ctx, "every deployment has a watch", 5*time.Minute, func() bool { count, _ := r.journal.countOpened(); return count == r.watchCount })
	opened, lastOpenedAt := r.journal.countOpened()
	fmt.Printf("intake: watches=%d announced_s=%.1f opened_s=%.1f lost=%d\n", r.watchCount, announced.Seconds(), lastOpenedAt.Sub(first.at).Seconds(), r.watchCount-opened)
	if errLost != nil {
		return errLost
	}
	last, mostMB, firstVerdicts := first, 0.0, time.Duration(0)
	errBehind := waitUntil(ctx, "no watch is behind", time.Hour, func() bool {
		last, err = r.takeSnapshot(ctx)
		mostMB = max(mostMB, last.daemon.residentMB())
		if firstVerdicts == 0 && last.daemon.sum("bakewatch_first_verdict_seconds_count ") == float64(r.watchCount) {
			firstVerdicts = last.at.Sub(first.at)
		}
		return err != nil || last.daemon.sum("bakewatch_watches_behind ") == 0
	})
	if err := errors.Join(err, errBehind); err != nil {
		return err
	}
	r.cost.start, r.cost.startSeconds = last.at.Sub(first.at), last.prometheus.cpuSeconds()-first.prometheus.cpuSeconds()
	fmt.Printf("start: watches=%d first_verdicts_s=%.0f within_two_intervals=%.0f all_rules_evaluated_s=%.0f %s blind=%.0f\n",
		r.watchCount, firstVerdicts.Seconds(), last.daemon.sum(fmt.Sprintf(`bakewatch_first_verdict_seconds_bucket{le="%.0f"}`, 2*interval.Seconds())),
		last.at.Sub(first.at).Seconds(), last.describeWorkSince(first, mostMB), last.daemon.sum("bakewatch_watches_blind "))
	return nil
}

// measureSteadyState returns the line `scale:`. Shares are in cores, and the memory is the most that was seen.
func (r *run) measureSteadyState(ctx context.Context) (string, error) {
	first, err := r.takeSnapshot(ctx)
	last, mostMB, mostBlind := first, 0.0, 0.0
	for passed := interval / 3; err == nil && passed <= r.duration; passed += interval / 3 {
		if err = sleep(ctx, time.Until(first.at.Add(passed))); err == nil {
			last, err = r.takeSnapshot(ctx)
			mostMB, mostBlind = max(mostMB, last.daemon.residentMB()), max(mostBlind, last.daemon.sum("bakewatch_watches_blind "))
		}
	}
	if err != nil {
		return "", err
	}
	if count := r.services.rollbackCount(); count > 0 {
		return "", fmt.Errorf("%d healthy versions were rolled back", count)
	}
	seconds := last.at.Sub(first.at).Seconds()
	r.cost.steadyCores = (last.prometheus.cpuSeconds() - first.prometheus.cpuSeconds()) / seconds
	fmt.Printf("steady: seconds=%.0f most_blind=%.0f series=%.0f next_gc_mb=%.0f\n", seconds, mostBlind, last.prometheus.sum("prometheus_tsdb_head_series "), last.daemon.sum("go_memstats_next_gc_bytes ")/1e6)
	return fmt.Sprintf("scale: watches=%.0f rules=%s interval_s=%.0f queries_per_second=%.1f server_cpu_share=%.3f own_cpu_share=%.3f rss_mb=%.0f ticks_missed=%.0f",
		last.daemon.sum("bakewatch_watches "), r.describeRules(), interval.Seconds(), (last.prometheus.queryCount()-first.prometheus.queryCount())/seconds,
		r.cost.steadyCores, (last.daemon.cpuSeconds()-first.daemon.cpuSeconds())/seconds, mostMB, last.missedTicks()-first.missedTicks()), nil
}
