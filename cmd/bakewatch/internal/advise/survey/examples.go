package survey

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/probe"
	"github.com/bakewatch/bakewatch/rules"
)

// lookbacks are the ages of the instants that are read. They show which labels change, at the cost of instant queries.
var lookbacks = [...]time.Duration{0, 24 * time.Hour, 7 * 24 * time.Hour, 14 * 24 * time.Hour}

// seriesHistory has the labels of some series, for each of lookbacks.
type seriesHistory [len(lookbacks)][]map[string]string

const maxExamplesPerCandidate, maxProcessesPerVersion = 8, 2

// readExamples reads a few series for each version. They are those of the processes that were scraped last, so
// a process that has several versions at once shows up with all of them.
func (p presetSurvey) readExamples(ctx context.Context, candidates []*Candidate) {
	for n, ago := range lookbacks {
		p.queryEachCandidate(ctx, p.Now.Add(-ago), candidates, func(b batch) string {
			versions := slices.Concat(p.versionLabels(), p.namedVersionLabels(b...))
			return fmt.Sprintf("topk by (%s) (%d, topk by (%s) (%d, topk by (%s) (1, timestamp(%s))))", b.groupingWith(), maxExamplesPerCandidate,
				b.groupingWith(versions...), maxProcessesPerVersion, b.groupingWith(slices.Concat(versions, conventions.ProcessLabels)...), b.narrow(p.requests))
		}, addExamples(n))
	}
	for _, c := range candidates {
		if i := slices.IndexFunc(conventions.OwnerLabels, func(name string) bool { return rules.IsValidName(c.ExampleValue(name)) }); i >= 0 {
			c.Owner = c.ExampleValue(conventions.OwnerLabels[i])
		}
	}
}

func addExamples(lookbackIndex int) func(*Candidate, []rules.Sample) {
	return func(c *Candidate, samples []rules.Sample) {
		for _, sample := range samples {
			c.examples[lookbackIndex] = append(c.examples[lookbackIndex], sample.Labels)
		}
	}
}

func (c *Candidate) hasExamples() bool { return len(c.examples[0]) > 0 }

// ExampleValue returns a value that the label has now, or "".
func (c *Candidate) ExampleValue(label string) (value string) {
	for _, series := range c.examples[0] {
		value = max(value, series[label])
	}
	return value
}

// findHistograms looks for buckets of any kind, or else a sum of durations, that tell versions apart as the requests do.
func (p presetSurvey) findHistograms(ctx context.Context, candidates []*Candidate) {
	if p.histogram.Metric == "" {
		return
	}
	buckets, sum := p.histogram.WithMetric(p.histogram.Metric+"_bucket"), p.histogram.WithMetric(p.histogram.Metric+"_sum")
	p.queryEachCandidate(ctx, p.Now, candidates, func(b batch) string {
		return fmt.Sprintf("topk by (%s) (1, timestamp(%s) or timestamp(%s) or timestamp(histogram_count(%s)) or -timestamp(%s))", b.groupingWith(),
			b.narrow(buckets.With(probe.Equals("le", "+Inf"))), b.narrow(buckets.With(probe.Present("vmrange"))), b.narrow(p.histogram), b.narrow(sum))
	}, func(c *Candidate, samples []rules.Sample) {
		c.HasHistogram = len(c.VersionSources) == 0 || c.VersionSources[0].fitsSeries(samples[0].Labels)
		c.HasUnversionedHistogram = !c.HasHistogram
		c.HasOnlyMean = c.HasHistogram && samples[0].Value < 0
	})
}

// TrafficWindow is the time over which RequestsPerSecond is measured.
const TrafficWindow = rules.Duration(30 * time.Minute)

func (p presetSurvey) measureTraffic(ctx context.Context, candidates []*Candidate) {
	p.queryEachCandidate(ctx, p.Now, candidates, func(b batch) string {
		return fmt.Sprintf("sum by (%s) (rate(%s[%s]) > 0)", b.groupingWith(), b.narrow(p.usersRequests), TrafficWindow)
	}, func(c *Candidate, samples []rules.Sample) { c.RequestsPerSecond = samples[0].Value })
}

// measureScrapeIntervals reads the time between the samples of example series. Counting samples would be wrong for
// young pods. If a pod has only one sample yet, an earlier one tells.
func (p presetSurvey) measureScrapeIntervals(ctx context.Context, candidates []*Candidate) {
	for n, ago := range lookbacks {
		unknown := filter(candidates, func(c *Candidate) bool { return c.ScrapeInterval == 0 && len(c.examples[n]) > 0 })
		p.queryEachCandidate(ctx, p.Now.Add(-ago), unknown, func(b batch) string {
			names, sets := map[string]string{}, make([]map[string]string, len(b))
			for i, c := range b {
				sets[i] = c.examples[n][0]
				maps.Copy(names, sets[i])
			}
			series := withValuesOf(p.requests, sets, slices.Sorted(maps.Keys(names)))
			return fmt.Sprintf("quantile_over_time(0.5, min by (%s) (timestamp(%s) - timestamp(%[2]s offset 10s) > 0)[10m:10s])", b.groupingWith(), series)
		}, func(c *Candidate, samples []rules.Sample) {
			c.ScrapeInterval = time.Duration(math.Round(samples[0].Value)) * time.Second
		})
	}
}
