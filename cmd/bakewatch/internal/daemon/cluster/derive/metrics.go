package derive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/survey"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/cluster/podselect"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	surveyInterval = 5 * time.Minute
	// surveyLifetime is how long rollouts that start together share a survey, and how long they wait for it.
	surveyLifetime = 10 * time.Second
)

func (d *Deriver) podsOf(e *entry) survey.Workload {
	owners := []workload.ID{e.ID}
	if primary := d.entries[key{e.Source, workload.ID{Kind: e.Kind, Namespace: e.Namespace, Name: e.Name + "-primary"}}]; primary != nil && primary.IsPrimary {
		owners = append(owners, primary.ID) // between Flagger's rollouts, only that has pods
	}
	return survey.Workload{Namespace: e.Namespace, Pods: podselect.MatchWorkloads(owners)}
}

func (d *Deriver) addMetrics(w *configs.Workload, e *entry, prometheus string, absence func() func(string) string) {
	if prometheus != "" && e.Metrics.Preset == "" {
		w.Metrics = e.Metrics // a guess, or nothing
	}
	switch {
	case prometheus == "":
	case slices.ContainsFunc(d.presets, func(p configs.Preset) bool { return p.Name == e.Metrics.Preset }):
		w.Metrics = e.Metrics
	case d.surveyErrs[prometheus] != nil && d.Now().Sub(e.rolledOutAt) < time.Hour:
		w.AbsenceQuery = absence()(d.podsOf(e).Pods)
	case d.surveyErrs[prometheus] == nil && prometheus != e.prometheus: // no survey has asked about it
		d.surveyedAt = time.Time{}
	}
	e.prometheus = prometheus
}

func (d *Deriver) surveyWarnings() (warnings configs.Problems) {
	for _, name := range slices.Sorted(maps.Keys(d.surveyErrs)) {
		warnings = append(warnings, configs.Problem{
			File: d.files.DaemonConfig.FilePath, IsWarning: true, Hint: "until it does, no workload passes on pod state alone",
			Message: fmt.Sprintf("[prometheus.%s] didn't tell which workloads have request metrics: %v", name, d.surveyErrs[name]),
		})
	}
	return warnings
}

// Prepare is called before an event can open a watch, because its workload may have got metrics since the last survey.
func (d *Deriver) Prepare(ctx context.Context, lane rules.LaneID) {
	if d.markRollout(lane) {
		ctx, cancel := context.WithTimeout(ctx, surveyLifetime)
		defer cancel()
		d.survey(ctx, (*entry).lacksPreset)
		d.guess(ctx, func(e *entry) bool { return e == d.holders[lane] && e.Metrics == configs.WorkloadMetrics{} })
	}
}

// markRollout spares an outage of Prometheus from loading all plans again.
func (d *Deriver) markRollout(lane rules.LaneID) (needsSurvey bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	e := cmp.Or(d.holders[lane], d.fitted[lane])
	if e == nil || e.prometheus == "" || e.input.Metrics.Preset != "" {
		return false
	}
	if e.rolledOutAt = d.Now(); d.surveyErrs[e.prometheus] != nil {
		d.derive()
	}
	return d.Now().Sub(d.surveyedAt).Abs() > surveyLifetime
}

// queryInTurn keeps each request small, and leaves the other slots to watches.
func (d *Deriver) queryInTurn(ctx context.Context, at time.Time, queries []rules.Query) (results []rules.QueryResult) {
	for one := range slices.Chunk(queries, 1) {
		results = append(results, d.Query(ctx, at, one)...)
	}
	return results
}

// SurveyAll looks for the request metrics of all workloads.
func (d *Deriver) SurveyAll(ctx context.Context) {
	d.survey(ctx, func(*entry) bool { return true })
	d.guess(ctx, (*entry).lacksPreset)
}

func (e *entry) lacksPreset() bool { return e.input.Metrics.Preset == "" }

// guess looks for metrics by their shape. They only tell chat, so a failure holds no version back.
func (d *Deriver) guess(ctx context.Context, isWanted func(*entry) bool) {
	asked, _ := d.listToSurvey(func(e *entry) bool { return isWanted(e) && d.surveyErrs[e.prometheus] == nil })
	for name, workloads := range asked {
		metrics, err := survey.Survey{QueryInstant: d.queryInTurn, PrometheusName: name, Now: d.Now()}.GuessWorkloads(ctx, slices.Collect(maps.Values(workloads)))
		if err != nil {
			d.Log.Warn("can't guess the metrics of workloads without a preset", "prometheus", name, "err", err)
		}
		if len(metrics) > 0 {
			d.keepGuesses(workloads, metrics)
		}
	}
}

func (d *Deriver) keepGuesses(asked map[key]survey.Workload, found map[survey.Workload]configs.WorkloadMetrics) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for k, e := range d.entries {
		if m, isFound := found[asked[k]]; isFound && e.lacksPreset() {
			e.setMetrics(m)
		}
	}
	d.derive()
}

// setMetrics keeps the scrape interval if the pods are too young to show theirs.
func (e *entry) setMetrics(m configs.WorkloadMetrics) {
	m.ScrapeInterval = cmp.Or(m.ScrapeInterval, e.Metrics.ScrapeInterval)
	e.Metrics = m
}

// survey never takes metrics away: series that are missing now are missing data.
func (d *Deriver) survey(ctx context.Context, isWanted func(*entry) bool) {
	asked, presets := d.listToSurvey(isWanted)
	found, errs := map[key]configs.WorkloadMetrics{}, map[string]error{}
	for name, workloads := range asked {
		metrics, err := survey.Survey{QueryInstant: d.queryInTurn, PrometheusName: name, Now: d.Now(), Presets: presets}.FindWorkloads(ctx, slices.Collect(maps.Values(workloads)))
		if err != nil {
			errs[name] = err
			d.Log.Warn("can't look for the workloads' request metrics", "prometheus", name, "err", err)
		}
		for k, w := range workloads {
			found[k] = metrics[w]
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.surveyErrs = errs; !errors.Is(ctx.Err(), context.Canceled) {
		d.surveyedAt = d.Now()
	}
	for k, e := range d.entries {
		if m, wasAsked := found[k]; m.Preset != "" {
			e.setMetrics(m)
		} else if !wasAsked && e.prometheus != "" && isWanted(e) { // it has appeared meanwhile
			d.surveyedAt = time.Time{}
		}
	}
	d.derive()
}

func (d *Deriver) listToSurvey(isWanted func(*entry) bool) (byPrometheus map[string]map[key]survey.Workload, _ []configs.Preset) {
	d.mu.Lock()
	defer d.mu.Unlock()
	byPrometheus = map[string]map[key]survey.Workload{}
	for k, e := range d.entries {
		if e.prometheus == "" || !isWanted(e) {
			continue
		}
		if byPrometheus[e.prometheus] == nil {
			byPrometheus[e.prometheus] = map[key]survey.Workload{}
		}
		byPrometheus[e.prometheus][k] = d.podsOf(e)
	}
	return byPrometheus, d.presets
}
