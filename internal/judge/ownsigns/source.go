package ownsigns

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/read"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// source has the counts of one service.
type source interface {
	// scan returns the counters of these metrics; none: of all.
	scan(rows grid, metrics ...string) (table, error)
	// readWeek returns as much of their past as is cheap.
	readWeek(family []counter, end time.Time) (table, error)
}

// QueryFunc answers a range query: result[i][j] is query i at the j-th instant.
type QueryFunc func(rules.BaselineRequest) [][]rules.QueryResult

// server is the source that asks Prometheus.
type server struct {
	service    *promql.Selector
	scope      promql.SeriesScope
	prometheus string
	deployment rules.Deployment
	query      QueryFunc
}

const (
	// scannedNames are those of counters, and two that show whether the service was there.
	scannedNames = ".+[_.](total|count|errors|failures|failed|exceptions)|up|target_info"
	// skippedNames count no events, or come from recording rules, or aren't the service's.
	skippedNames = ".+_(seconds_total|bytes_total|bytes_count)|.*:.*|" + read.ForeignMetrics
	// nameLabel keeps the metric's name, which arithmetic drops.
	nameLabel = "bakewatch_counter"
)

// selectCounters returns the last values of these metrics; none: of all counters.
func (s server) selectCounters(offset string, metrics ...string) string {
	names := make([]string, len(metrics))
	for i, metric := range metrics {
		names[i] = regexp.QuoteMeta(metric)
	}
	all := &parser.VectorSelector{LabelMatchers: append(s.service.Matchers(),
		labels.MustNewMatcher(labels.MatchRegexp, model.MetricNameLabel, cmp.Or(promql.EscapeDollars(strings.Join(names, "|")), scannedNames)),
		labels.MustNewMatcher(labels.MatchNotRegexp, model.MetricNameLabel, skippedNames))}
	return fmt.Sprintf(`label_replace(last_over_time(%s[5m]%s), %q, "$1", "__name__", "(.+)")`, all, offset, nameLabel)
}

func sumByCounter(expr string) string {
	return fmt.Sprintf("sum by (%s, %s) (%s)", nameLabel, strings.Join(tellingLabels, ", "), expr)
}

// scan leaves out a series' first value and the row of its reset, so that new labels can't look like a burst.
func (s server) scan(rows grid, metrics ...string) (table, error) {
	now, earlier := s.selectCounters("", metrics...), s.selectCounters(" offset "+rules.Duration(rows.step).String(), metrics...)
	results, err := s.read(rows, sumByCounter(now+" - "+earlier+" >= 0"))
	if err != nil {
		return table{}, err
	}
	t, bySignature := newTable(rows), map[uint64]counter{}
	for row, result := range results {
		for _, sample := range result.Samples {
			signature := model.LabelsToSignature(sample.Labels)
			if _, isKnown := bySignature[signature]; !isKnown {
				bySignature[signature] = classify(sample.Labels[nameLabel], sample.Labels)
			}
			t.add(bySignature[signature], row, sample.Value)
		}
	}
	return t, nil
}

func (s server) readWeek(family []counter, end time.Time) (table, error) {
	span, err := s.chooseSpan(family, end)
	if err != nil {
		return table{}, err
	}
	t := newTable(grid{end, weekStep, int(span / weekStep)})
	// A counter without a series is 0 while its service is there.
	for _, c := range slices.Concat(family, []counter{{metric: "up"}, {metric: "target_info"}}) {
		format := "count(%s)"
		if c.isFailure {
			format = "sum(increase(%s[" + rules.Duration(weekStep).String() + "]))"
		}
		results, err := s.read(t.grid, fmt.Sprintf(format, c.within(s.service))) // one by one, to leave the server to the rules
		if err != nil {
			return table{}, err
		}
		for row, result := range results {
			for _, sample := range result.Samples {
				t.add(c, row, sample.Value)
			}
		}
	}
	return t, nil
}

// chooseSpan shortens the week of a family with many series.
func (s server) chooseSpan(family []counter, end time.Time) (time.Duration, error) {
	counts := make([]string, len(family))
	for i, c := range family {
		counts[i] = fmt.Sprintf("(count(%s) or vector(0))", c.within(s.service))
	}
	results, err := s.read(grid{end, weekStep, 1}, strings.Join(counts, " + "))
	if err != nil {
		return 0, err
	}
	series := float64(maxWeekSeries)
	for _, sample := range results[0].Samples {
		series = max(series, sample.Value)
	}
	return max(leastPast, time.Duration(float64(picture.Week)*maxWeekSeries/series)), nil
}

func (s server) read(rows grid, template string) ([]rules.QueryResult, error) {
	queries := s.scope.BuildQueriesFromTemplates(s.prometheus, s.deployment, template)
	queries[0].IsOptional = true
	results := s.query(rules.BaselineRequest{Queries: queries, From: rows.endOf(0), To: rows.end, Step: rows.step})[0]
	for _, result := range results {
		if result.Err != nil {
			return nil, result.Err
		}
	}
	return results, nil
}
