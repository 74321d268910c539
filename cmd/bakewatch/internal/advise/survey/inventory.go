package survey

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/common/model"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/probe"
	"github.com/bakewatch/bakewatch/internal/judge/read"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	// maxInstancesRead keeps the cost apart from the size of a service. One alone may be a standby.
	maxInstancesRead = 3
	// maxInventoryRows is for one service: a row for each metric and status. It is below the default of limits.series.
	maxInventoryRows = 20_000
	// usualInventorySeries decides how many services share a query.
	usualInventorySeries = 200
)

// growthSpans are tried in turn, because the instances or their Prometheus may be young.
var growthSpans = []time.Duration{time.Duration(TrafficWindow), 5 * time.Minute, time.Minute}

// inventory is what a few instances of a service export.
type inventory struct {
	service string
	// instances is how many were read.
	instances int
	counters  map[string]*counter
	// others are the names of durations, and of the metrics that tell what kind of program it is.
	others map[string]bool
	// span is the age of the earlier totals; 0: there are none yet.
	span time.Duration
}

// counter is a metric whose name says that it counts.
type counter struct {
	statuses []rules.Sample
	total    float64
	// work and earlierWork are totals without the routes of probes.
	work, earlierWork float64
}

func (c *counter) growth() float64 {
	if c.work < c.earlierWork { // a restart
		return c.work
	}
	return c.work - c.earlierWork
}

// dropProbes takes a counter that has only probes. Other counters of requests may have the same ones without their
// routes, so only those remain that are far busier.
func (v *inventory) dropProbes(metric string) {
	probes := v.counters[metric]
	maps.DeleteFunc(v.counters, func(name string, c *counter) bool {
		hasUsers := probes != nil && c.work > farBusier*probes.total
		return !hasUsers && wordsAfter(v.service, name).has(shapes.Words.Requests)
	})
}

func (v *inventory) findOthers(pattern anchoredPattern) []string {
	return filter(slices.Sorted(maps.Keys(v.others)), pattern.MatchString)
}

// readInventories reads the instances of the candidates' examples. A failed query is the candidate's error.
func (s Survey) readInventories(ctx context.Context, candidates []*Candidate) {
	if len(candidates) == 0 { // spares compiling the patterns for each preset
		return
	}
	for _, c := range candidates {
		c.inventory = inventory{service: c.serviceName, instances: max(1, len(c.examples[0])), counters: map[string]*counter{}, others: map[string]bool{}}
		c.seriesCount = max(c.seriesCount, usualInventorySeries)
	}
	ask := func(candidates []*Candidate, at time.Time, operator string, metrics probe.Selector, by []string, add func(*inventory, string, rules.Sample)) {
		s.queryEachCandidate(ctx, at, candidates, func(b batch) string {
			grouping := b.groupingWith(append(by, model.MetricNameLabel)...)
			return fmt.Sprintf("topk by (%s) (%d, %s by (%s) (%s))", b.groupingWith(), maxInventoryRows, operator, grouping, b.narrowToExamples(metrics))
		}, func(c *Candidate, rows []rules.Sample) {
			for _, row := range rows {
				if row.Value >= 0 && !math.IsInf(row.Value, 1) {
					add(&c.inventory, row.Labels[model.MetricNameLabel], row)
				}
			}
		})
	}
	counters := probe.MetricsLike(shapes.Counters, read.ForeignMetrics)
	others := strings.Join([]string{"(" + shapes.Durations.text + ")(_sum)?", shapes.Exporter.text, shapes.ProgramUp.text, shapes.MonitoringMetrics.text}, "|")
	ask(candidates, s.Now, "count", probe.MetricsLike(others, ""), nil, (*inventory).addOther)
	ask(candidates, s.Now, "sum", counters, statusLabels(guessedStatuses), (*inventory).addStatus)
	ask(filter(candidates, func(c *Candidate) bool { return len(c.inventory.counters) > 0 }), s.Now, "sum", withoutProbes(counters), nil, (*inventory).addWork)
	for _, span := range growthSpans {
		young := filter(candidates, func(c *Candidate) bool { return c.inventory.span == 0 && len(c.inventory.counters) > 0 })
		ask(young, s.Now.Add(-span), "sum", withoutProbes(counters), nil, func(v *inventory, name string, row rules.Sample) {
			if c := v.counters[name]; c != nil {
				c.earlierWork, v.span = row.Value, span
			}
		})
	}
	byNative := groupByNativeHistogram(candidates)
	for _, histogram := range slices.Sorted(maps.Keys(byNative)) {
		count := probe.Selector{Metric: histogram + "_count"} // the sampler finds it in the histogram, but only by its full name
		ask(byNative[histogram], s.Now, "sum", count, statusLabels(guessedStatuses), func(v *inventory, _ string, row rules.Sample) {
			v.addStatus(count.Metric, row)
			v.addWork(count.Metric, row)
			v.addOther(histogram+"_sum", row)
		})
	}
}

// groupByNativeHistogram lists the durations of requests that have no _sum. A gauge among them has no count either.
func groupByNativeHistogram(candidates []*Candidate) map[string][]*Candidate {
	all := map[string][]*Candidate{}
	for _, c := range candidates {
		v := &c.inventory
		for _, name := range v.findOthers(shapes.Durations) {
			if !v.others[name+"_sum"] && splitWords(name).has(shapes.Words.Requests) && v.isOwnWork(name, false) {
				all[name] = append(all[name], c)
			}
		}
	}
	return all
}

func (v *inventory) addOther(name string, _ rules.Sample) { v.others[name] = true }

func (v *inventory) addWork(name string, row rules.Sample) {
	if c := v.counters[name]; c != nil {
		c.work += row.Value
	}
}

func (v *inventory) addStatus(name string, row rules.Sample) {
	if v.counters[name] == nil {
		v.counters[name] = &counter{}
	}
	c := v.counters[name]
	c.statuses = append(c.statuses, row)
	c.total += row.Value
}

// narrowToExamples is like narrow if the examples name no instance, as those of a single pod don't.
func (b batch) narrowToExamples(s probe.Selector) probe.Selector {
	var examples []map[string]string
	for _, c := range b {
		if c.ExampleValue(model.InstanceLabel) == "" {
			return b.narrow(s)
		}
		examples = append(examples, c.examples[0]...)
	}
	return withValuesOf(b.narrow(s), examples, []string{model.InstanceLabel})
}
