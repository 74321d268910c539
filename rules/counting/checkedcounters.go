package counting

import (
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// EventCounters notice when the metrics of bad events and of all events can't be counted. A
// wrong label would otherwise look like a service without errors.
type EventCounters struct {
	BadSelector   *promql.Selector // the option errors
	TotalSelector *promql.Selector // the option requests
}

// httpStatusLabels are where well-known instrumentations keep the HTTP status.
var httpStatusLabels = []string{"code", "http_response_status_code", "http_status_code", "response_code", "status", "status_code"}

// HTTPStatusLabels returns where well-known instrumentations keep the HTTP status.
func HTTPStatusLabels() []string { return slices.Clone(httpStatusLabels) }

// labelsRequiredOfTotal returns the labels that errors needs requests to have. There are none if errors have a
// metric of their own.
func (c EventCounters) labelsRequiredOfTotal() []string {
	if c.BadSelector.MetricName() != c.TotalSelector.MetricName() {
		return nil
	}
	return c.BadSelector.LabelsWithRequiredValue()
}

// recordedRateNamePattern matches how recording rules name rates by convention, such as job:requests:rate5m.
var recordedRateNamePattern = regexp.MustCompile(`:(\w+_)?(i?rate|increase)(_?\d+[smhdw])?$`)

// IsRecordedRateName reports whether a metric is named like a recorded rate.
func IsRecordedRateName(metric string) bool { return recordedRateNamePattern.MatchString(metric) }

// CheckMetrics returns a *rules.QueryError (QueryWrongMetric) if the results for bad events, all events and examples
// of all events show that the plan selects the wrong series.
func (c EventCounters) CheckMetrics(got []rules.QueryResult) error {
	for _, metric := range []string{c.TotalSelector.MetricName(), c.BadSelector.MetricName()} {
		if IsRecordedRateName(metric) {
			return rules.NewQueryError(rules.QueryWrongMetric, "by its name, %s is a recorded rate, not a counter. Select the counter behind it, or use a rule of kind query", metric)
		}
	}
	if err := CheckIsCounter(got[2].Samples, c.TotalSelector.MetricName()); err != nil {
		return err
	}
	if len(got[0].Samples) > 0 {
		return nil
	}
	examples := slices.DeleteFunc(slices.Clone(got[2].Samples), func(s rules.Sample) bool { return len(s.Labels) == 0 })
	if len(examples) == 0 {
		return nil // from the baseline, or there is no data
	}
	return c.checkErrorsCanBeSelected(examples)
}

// CheckIsCounter takes a negative sample without labels for the number of resets.
func CheckIsCounter(samples []rules.Sample, metric string) error {
	for _, s := range samples {
		if s.Value < 0 && len(s.Labels) == 0 {
			return rules.NewQueryError(rules.QueryWrongMetric,
				"a series of %s fell %.0f times in 30m, so it is no counter of one process. Several processes answer at one address, a process is in a crash loop, or it is a gauge or a rate", metric, -s.Value)
		}
	}
	return nil
}

// checkErrorsCanBeSelected is called while errors selects no series.
func (c EventCounters) checkErrorsCanBeSelected(examples []rules.Sample) error {
	for _, name := range c.labelsRequiredOfTotal() {
		if !slices.ContainsFunc(examples, func(s rules.Sample) bool { return s.Labels[name] != "" }) {
			return rules.NewQueryError(rules.QueryWrongMetric, "no series of %s has the label %s, by which the plan selects errors. Their labels are %s",
				c.TotalSelector.MetricName(), name, rules.JoinAnd(sortedLabelNames(examples)))
		}
	}
	for _, example := range examples {
		if name := c.overlookedServerErrorLabel(example.Labels); name != "" {
			return rules.NewQueryError(rules.QueryWrongMetric, "the plan selects no series as errors, but there are server errors: %s has series with %s=%q",
				c.TotalSelector.MetricName(), name, example.Labels[name])
		}
	}
	return nil
}

var serverErrorPattern = regexp.MustCompile(`^5([0-9][0-9]|xx|XX)$`)

// overlookedServerErrorLabel returns the label that shows that these events are server errors, or "". It is also ""
// if the plan selects errors by such a label: then it leaves them out on purpose, such as those of one path.
func (c EventCounters) overlookedServerErrorLabel(series map[string]string) (found string) {
	for _, name := range httpStatusLabels {
		switch {
		case !serverErrorPattern.MatchString(series[name]):
		case c.BadSelector.HasMatcherFor(name) && c.canSelectStatusWrittenLike(name, series[name]):
			return ""
		default:
			found = name
		}
	}
	return found
}

// canSelectStatusWrittenLike reports whether errors accepts any HTTP status in the example's form: a code such as 500,
// or a class such as 5xx.
func (c EventCounters) canSelectStatusWrittenLike(label, example string) bool {
	digits := len(strings.TrimRight(example, "xX"))
	for status := 100; status < 600; status++ {
		if c.BadSelector.AcceptsLabelValue(label, strconv.Itoa(status)[:digits]+example[digits:]) {
			return true
		}
	}
	return false
}

func sortedLabelNames(series []rules.Sample) []string {
	names := map[string]bool{}
	for _, s := range series {
		for name := range s.Labels {
			names[name] = true
		}
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(names)), func(name string) bool { return strings.HasPrefix(name, "__") })
}
