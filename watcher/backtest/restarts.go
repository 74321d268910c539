package backtest

import (
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// This file finds the releases of a service whose metrics name no version. A release replaces all processes
// within the time of a rollout. Scaling and a crash leave some running.

const (
	// maxDowntime is how long a process may be gone before its successor shows up. Restarts closer than that are one crash loop.
	maxDowntime = 10 * time.Minute
	// startJitter is in seconds. A start time is computed from the boot time, which moves with the clock.
	startJitter = 30
)

// newRestartQuery asks for a value of each instance that falls when it restarts: its negated start time, or else its requests.
// It returns false unless the plan reads the service's own targets, because a proxy's restarts say nothing.
func newRestartQuery(plan rules.Plan, environment string) (rules.Query, bool) {
	selection := rules.SeriesSelection{LabelMatchers: plan.SeriesSelection.LabelMatchers}
	for _, spec := range plan.Rules {
		var options struct{ Targets, Requests, Healthy, Unavailable string }
		if spec.Kind != rules.KindInstances || json.Unmarshal(spec.Options, &options) != nil || options.Healthy+options.Unavailable != "" {
			continue
		}
		if spec.PlanSeriesSelectionUse == rules.IgnorePlanSeriesSelection {
			selection = rules.SeriesSelection{}
		}
		scope, err := promql.NewSeriesScope(selection)
		if err != nil {
			break
		}
		d := rules.Deployment{Service: plan.Service, Environment: environment}
		var exprs []string
		if targets, err := promql.ParseSelector(options.Targets); err == nil {
			exprs = append(exprs, "-"+scope.SeriesOfDeployment(targets.WithMetricName("process_start_time_seconds"), d).AggregatedExpr("min", "instance", "pod"))
		}
		if requests, err := promql.ParseSelector(options.Requests); err == nil {
			exprs = append(exprs, scope.SeriesOfDeployment(requests, d).AggregatedExpr("sum", "instance", "pod"))
		}
		return scope.BuildQueriesFromTemplates(plan.PrometheusName, d, strings.Join(exprs, " or "))[0], len(exprs) > 0
	}
	return rules.Query{}, false
}

// restartHistory is the processes of one service.
type restartHistory struct {
	step      time.Duration
	processes []*targetProcess // in the order of their start
	latest    map[restartTarget]*targetProcess
}

type restartTarget struct{ instance, pod string }

type targetProcess struct {
	from, to    time.Time // the first and the last instant with it
	restartedAt time.Time
	value       float64
}

// newRestartHistory is for instants that are step apart.
func newRestartHistory(step time.Duration) *restartHistory {
	return &restartHistory{step: step, latest: map[restartTarget]*targetProcess{}}
}

// Add takes the query's result at the next instant.
func (h *restartHistory) Add(at time.Time, samples []rules.Sample) {
	for _, s := range samples {
		key := restartTarget{s.Labels["instance"], s.Labels["pod"]}
		p := h.latest[key]
		hasRestarted := p != nil && key.pod == "" && isRestart(p.value, s.Value) // within a pod, it is a crash
		if p == nil || hasRestarted && at.Sub(p.restartedAt) > maxDowntime {
			p = &targetProcess{from: at}
			h.processes, h.latest[key] = append(h.processes, p), p
		}
		if p.to, p.value = at, s.Value; hasRestarted {
			p.restartedAt = at
		}
	}
}

func isRestart(before, now float64) bool {
	if before < 0 {
		return now < before-startJitter
	}
	return now >= 0 && now < before/2 // a sum also falls when a series expires
}

// Releases returns each rollout, from the last instant without a new process to the last with an old one.
func (h *restartHistory) Releases(maxRollout time.Duration) (releases []rules.TimeRange) {
	var running []*targetProcess
	var lastEnd time.Time
	for _, p := range h.processes {
		running = append(slices.DeleteFunc(running, func(o *targetProcess) bool { return p.from.Sub(o.to) > maxDowntime }), p)
		var end time.Time // of all earlier processes
		for _, o := range running {
			if o.from.Before(p.from) && o.to.After(end) {
				end = o.to
			}
		}
		start := p.from.Add(-h.step)
		if end.IsZero() || !start.After(lastEnd) || !p.to.After(end) || end.Sub(p.from) > maxRollout {
			continue
		}
		if lastEnd = end; end.Before(start) {
			lastEnd = start
		}
		releases = append(releases, rules.TimeRange{From: start, To: lastEnd})
	}
	return releases
}
