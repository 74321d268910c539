package survey

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/prometheus/common/model"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/probe"
	"github.com/bakewatch/bakewatch/rules"
)

func (p presetSurvey) tryVersionJoin(ctx context.Context, candidates []*Candidate, join joinConvention) {
	found := p.readJoinedSeries(ctx, candidates, join)
	for c, byMetric := range found {
		known := len(c.VersionSources)
		for _, metric := range byMetric.rankNames(c.serviceName) {
			for _, label := range join.listLabels(c, metric, byMetric[metric][0]) {
				if history := *byMetric[metric]; hasOneValueEach(history[0], label, join.On) {
					c.addVersionSource(VersionSource{Label: label, Join: &rules.VersionJoin{MetricName: metric, SharedLabels: join.On, VersionLabel: label}}, history)
				}
			}
		}
		// A commit may have a metric of its own, and people announce the version.
		added := c.VersionSources[known:]
		isCommit := func(v VersionSource) bool { return !isVersionLabel(v.Label) }
		copy(added, append(slices.DeleteFunc(slices.Clone(added), isCommit), filter(added, isCommit)...))
	}
}

func isVersionLabel(label string) bool { return strings.HasSuffix(label, "version") }

// listLabels returns the labels of a metric's series that may hold the candidate's version.
func (j joinConvention) listLabels(c *Candidate, metric string, series []map[string]string) []string {
	if j.AnyLabel == nil {
		return j.Labels
	}
	isOwn := func(name string) bool { return !wordsAfter(c.serviceName, name).has(shapes.Words.OtherVersions) }
	isKnown := slices.ContainsFunc(c.VersionSources, func(v VersionSource) bool { return v.Join != nil && v.Join.MetricName == metric })
	if len(series) == 0 || isKnown || !isOwn(metric) {
		return nil
	}
	names := filter(slices.Sorted(maps.Keys(series[0])), func(label string) bool {
		isOfTarget := c.ExampleValue(label) != ""
		return j.AnyLabel.MatchString(label) && !splitWords(label).has(shapes.Words.OtherVersions) && !isOfTarget
	})
	slices.SortStableFunc(names, func(a, b string) int { return len(a) - len(b) }) // the plainest first
	return names
}

// maxSeriesPerInfo is enough to see that a metric lists several versions, such as those of libraries.
const maxSeriesPerInfo = 5

type historyByMetric map[string]*seriesHistory

// rankNames prefers metrics that are named after the service.
func (h historyByMetric) rankNames(service string) []string {
	names, own := slices.Sorted(maps.Keys(h)), splitWords(service)
	slices.SortStableFunc(names, func(a, b string) int { return own.countShared(splitWords(b)) - own.countShared(splitWords(a)) })
	return names
}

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
			series := withValuesOf(metrics, examples, join.On)
			if join.AnyLabel != nil {
				return fmt.Sprintf("topk by (%s) (%d, %s)", grouping, maxSeriesPerInfo, series)
			}
			return fmt.Sprintf("group by (%s) (%s)", grouping, series)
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
