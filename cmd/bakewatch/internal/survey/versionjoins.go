package survey

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/prometheus/common/model"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/probe"
	"github.com/bakewatch/bakewatch/rules"
)

func (p presetSurvey) tryVersionJoin(ctx context.Context, candidates []*Candidate, join joinConvention) {
	found := p.readJoinedSeries(ctx, candidates, join)
	for c, byMetric := range found {
		for _, metric := range slices.Sorted(maps.Keys(byMetric)) {
			for _, label := range join.Labels {
				if history := *byMetric[metric]; hasOneValueEach(history[0], label, join.On) {
					c.addVersionSource(VersionSource{Label: label, Join: &rules.VersionJoin{MetricName: metric, SharedLabels: join.On, VersionLabel: label}}, history)
				}
			}
		}
	}
}

type historyByMetric map[string]*seriesHistory

// readJoinedSeries returns the series of the join's metrics that belong to the candidates' examples.
func (p presetSurvey) readJoinedSeries(ctx context.Context, candidates []*Candidate, join joinConvention) map[*Candidate]historyByMetric {
	metrics := probe.MetricsLike(join.Metric, join.Except)
	grouping, found := probe.LabelList(slices.Concat(join.On, join.Labels, []string{model.MetricNameLabel})...), map[*Candidate]historyByMetric{}
	for n, ago := range lookbacks {
		asked := filter(candidates, func(c *Candidate) bool { return len(c.examples[n]) > 0 && (n == 0 || found[c] != nil) })
		p.queryBatches(ctx, p.Now.Add(-ago), asked, func(b batch) string {
			var examples []map[string]string
			for _, c := range b {
				examples = append(examples, c.examples[n]...)
			}
			return fmt.Sprintf("group by (%s) (%s)", grouping, withValuesOf(metrics, examples, join.On))
		}, func(b batch, samples []rules.Sample) { addJoinedSeries(found, n, b, samples, join.On) })
	}
	return found
}

func addJoinedSeries(found map[*Candidate]historyByMetric, lookbackIndex int, b batch, samples []rules.Sample, on []string) {
	byKey := map[string][]*Candidate{}
	for _, c := range b {
		for _, example := range c.examples[lookbackIndex] {
			byKey[keyOfLabels(example, on)] = append(byKey[keyOfLabels(example, on)], c)
		}
	}
	for _, sample := range samples {
		metric := sample.Labels[model.MetricNameLabel]
		for _, c := range byKey[keyOfLabels(sample.Labels, on)] {
			if found[c] == nil {
				found[c] = historyByMetric{}
			}
			if found[c][metric] == nil {
				found[c][metric] = new(seriesHistory)
			}
			found[c][metric][lookbackIndex] = append(found[c][metric][lookbackIndex], sample.Labels)
		}
	}
}

// WasJoinTried reports whether VersionSources would have this join if it found a version.
func (c *Candidate) WasJoinTried(j rules.VersionJoin) bool {
	return slices.ContainsFunc(instrumentation{preset: c.Preset}.versionJoins(), func(tried joinConvention) bool {
		isMetric := probe.MetricsLike(tried.Metric, tried.Except).Accepts(model.MetricNameLabel, j.MetricName)
		return isMetric && slices.Equal(tried.On, j.SharedLabels) && slices.Contains(tried.Labels, j.VersionLabel)
	})
}
