package prometheus

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	v1 "github.com/prometheus/client_golang/api/prometheus/v1"
	"github.com/prometheus/common/model"

	"github.com/bakewatch/bakewatch/rules"
)

// ListLabelNames returns the label names of the series that match a selector in a period. See ListLabelValues.
func (s *Sampler) ListLabelNames(ctx context.Context, prometheusName, selector string, period rules.TimeRange) ([]string, error) {
	return listFromIndex(ctx, s, prometheusName, labelSearch{"", selector, period}, func(ctx context.Context, api v1.API, limit v1.Option) (model.LabelNames, v1.Warnings, v1.Infos, error) {
		return api.LabelNames(ctx, toMatchParameter(selector), period.From, period.To, limit)
	})
}

// ListLabelValues returns the sorted values of a label among the series that match a selector in a period. It reads
// only the server's index, so it is cheap, but the server may widen the period by some hours. A long list may be cut
// off. An empty selector matches all series. The error is a *rules.QueryError.
func (s *Sampler) ListLabelValues(ctx context.Context, prometheusName, label, selector string, period rules.TimeRange) ([]string, error) {
	return listFromIndex(ctx, s, prometheusName, labelSearch{label, selector, period}, func(ctx context.Context, api v1.API, limit v1.Option) (model.LabelValues, v1.Warnings, v1.Infos, error) {
		return api.LabelValues(ctx, label, toMatchParameter(selector), period.From, period.To, limit)
	})
}

func toMatchParameter(selector string) []string {
	if selector == "" {
		return nil
	}
	return []string{selector}
}

const maxListedWords = 50_000

func listFromIndex[Words ~[]Word, Word ~string](ctx context.Context, s *Sampler, prometheusName string, search labelSearch,
	list func(context.Context, v1.API, v1.Option) (Words, v1.Warnings, v1.Infos, error),
) (words []string, err error) {
	source, known := s.sources[prometheusName]
	if !known {
		return nil, rules.NewQueryError(rules.QueryInvalid, "[prometheus.%s] does not exist", prometheusName)
	}
	failed := source.queryWithinLimits(ctx, priorityPresent, func(ctx context.Context) (v1.Warnings, error) {
		if source.dialect() == dialectMinimal {
			found, warnings, err := search.query(ctx, source)
			words = found
			return warnings, err
		}
		found, warnings, _, err := list(ctx, source.prometheusAPI, v1.WithLimit(maxListedWords))
		for _, word := range found {
			words = append(words, string(word))
		}
		return slices.DeleteFunc(warnings, func(w string) bool { return w == "results truncated due to limit" }), err
	})
	if failed != nil {
		return nil, failed
	}
	slices.Sort(words)
	return slices.Compact(words), nil
}

func (s *Source) listAllMetrics(ctx context.Context) (names []string, _ error) {
	found, warnings, _, err := s.prometheusAPI.LabelValues(ctx, model.MetricNameLabel, nil, time.Time{}, time.Time{})
	if failed := s.checkSkewAndWarnings(warnings); err == nil && failed != nil {
		return nil, failed
	}
	for _, name := range found {
		names = append(names, string(name))
	}
	return names, unwrapURLError(err)
}

// labelSearch lists with PromQL what a server has no index for.
type labelSearch struct {
	label    string // empty: the names of labels
	selector string
	period   rules.TimeRange
}

func (l labelSearch) query(ctx context.Context, s *Source) (words []string, _ v1.Warnings, err error) {
	if l.selector == "" && l.label == model.MetricNameLabel {
		words, err = s.listAllMetrics(ctx)
		return words, nil, err
	}
	aggregation := "topk(100, "
	if model.LegacyValidation.IsValidLabelName(l.label) {
		aggregation = "group by (" + l.label + ") ("
	} else if l.label != "" {
		aggregation = "group by (" + strconv.Quote(l.label) + ") ("
	}
	windows := []time.Duration{l.period.To.Sub(l.period.From)}
	if l.label == model.MetricNameLabel || l.label == "" { // names seldom change, and reading samples is slow and billed
		windows = []time.Duration{min(windows[0], time.Hour), windows[0]}
	}
	for _, window := range windows {
		value, warnings, _, err := s.prometheusAPI.Query(ctx, fmt.Sprintf("%slast_over_time(%s[%s]))", aggregation, l.selector, model.Duration(window)), l.period.To)
		if errors.Is(err, errTooManyNames) {
			break // such a search only serves hints
		}
		samples, _ := value.(model.Vector)
		for _, sample := range samples {
			for name, value := range sample.Metric {
				if l.label == "" {
					value = model.LabelValue(name)
				}
				words = append(words, string(value))
			}
		}
		if err != nil || len(words)+len(warnings) > 0 {
			return words, warnings, err
		}
	}
	return nil, nil, nil
}
