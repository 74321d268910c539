package survey

import (
	"context"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/probe"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// FindVersionSources returns what a survey would choose from for these series, the best first.
func (s Survey) FindVersionSources(ctx context.Context, series string) ([]VersionSource, error) {
	p, c := s.surveyOf(series)
	p.readExamples(ctx, batch{c})
	p.findVersionSources(ctx, batch{c})
	return c.VersionSources, c.err
}

// FindLikelyProbes returns the routes of a counter that behave like probes.
func (s Survey) FindLikelyProbes(ctx context.Context, requests string, routeLabels []string) ([]string, error) {
	p, c := s.surveyOf(requests)
	p.preset.SeriesSelection.RouteLabels = routeLabels
	p.readLikelyProbes(ctx, batch{c})
	return c.LikelyProbes, c.err
}

// IsShared reports whether the metric comes from another process than the service's, such as a proxy.
func (s Survey) IsShared(metric string) bool { return s.presetOf(metric).IsShared }

// surveyOf takes all series of a selector without placeholders for one candidate.
func (s Survey) surveyOf(series string) (presetSurvey, *Candidate) {
	parsed, err := probe.ParseSelector(promql.EscapeDollars(series))
	preset := s.presetOf(parsed.Metric)
	return presetSurvey{s, instrumentation{preset: preset, requests: parsed, usersRequests: parsed, versionLabel: preset.SeriesSelection.VersionLabel}}, &Candidate{err: err}
}

func (s Survey) presetOf(metric string) configs.Preset {
	i := slices.IndexFunc(s.Presets, func(p configs.Preset) bool {
		requests, _ := probe.ParseSelector(p.RequestsSelector) // the loader has checked both
		histogram, _ := probe.ParseSelector(p.HistogramSelector)
		if program, _, _ := strings.Cut(requests.Metric, "_"); p.IsShared && !p.IsUserDefined {
			return strings.HasPrefix(metric, program+"_")
		}
		return metric == requests.Metric || strings.TrimSuffix(metric, "_bucket") == histogram.Metric
	})
	if i < 0 {
		return configs.Preset{}
	}
	return s.Presets[i]
}
