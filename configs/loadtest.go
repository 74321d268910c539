package configs

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strconv"

	"github.com/bakewatch/bakewatch/internal/userfile"
	"github.com/bakewatch/bakewatch/rules"
)

const maxLoadTestSummaryBytes = 4 << 20

// ParseLoadTestSummary parses the summary of a load test: JSON written by k6's `--summary-export`
// or handleSummary, or the statistics.json of a JMeter report.
func ParseLoadTestSummary(text []byte) (rules.LoadTestSummary, error) {
	if len(text) > maxLoadTestSummaryBytes {
		return rules.LoadTestSummary{}, fmt.Errorf("the file is larger than %d MiB", maxLoadTestSummaryBytes>>20)
	}
	var file struct {
		Metrics map[string]json.RawMessage `json:"metrics"`
		Total   *jmeterSummary             `json:"Total"`
	}
	if err := json.Unmarshal(userfile.Decode(text), &file); err != nil {
		return rules.LoadTestSummary{}, fmt.Errorf("not valid JSON: %w", err)
	}
	var summary rules.LoadTestSummary
	var err error
	switch {
	case file.Metrics != nil:
		summary, err = parseK6Metrics(file.Metrics)
	case file.Total != nil:
		summary, err = file.Total.toLoadTestSummary()
	default:
		err = errors.New(`not a summary: it needs "metrics" (k6) or "Total" (JMeter's statistics.json)`)
	}
	if err != nil {
		return rules.LoadTestSummary{}, err
	}
	return summary, summary.SortAndCheck()
}

// jmeterSummary is the "Total" of a JMeter report. The percentiles are JMeter's defaults: 90, 95 and 99.
type jmeterSummary struct {
	SampleCount float64  `json:"sampleCount"`
	ErrorCount  *float64 `json:"errorCount"`
	P90Millis   float64  `json:"pct1ResTime"`
	P95Millis   float64  `json:"pct2ResTime"`
	P99Millis   float64  `json:"pct3ResTime"`
}

func (t jmeterSummary) toLoadTestSummary() (rules.LoadTestSummary, error) {
	if t.ErrorCount == nil {
		return rules.LoadTestSummary{}, errors.New(`"Total" has no errorCount`)
	}
	s := rules.LoadTestSummary{RequestCount: t.SampleCount, ErrorCount: *t.ErrorCount}
	for quantile, ms := range map[float64]float64{0.9: t.P90Millis, 0.95: t.P95Millis, 0.99: t.P99Millis} {
		if ms > 0 {
			s.LatencyQuantiles = append(s.LatencyQuantiles, rules.LatencyQuantile{Quantile: quantile, Seconds: ms / 1000})
		}
	}
	return s, nil
}

var k6PercentilePattern = regexp.MustCompile(`^p\((\d+(?:\.\d+)?)\)$`)

// parseK6Metrics parses the metrics of k6. The "passes" of http_req_failed are the failures.
func parseK6Metrics(metrics map[string]json.RawMessage) (rules.LoadTestSummary, error) {
	requests, err := parseValuesOfK6Metric(metrics, "http_reqs")
	if err != nil {
		return rules.LoadTestSummary{}, err
	}
	failed, err := parseValuesOfK6Metric(metrics, "http_req_failed")
	if err != nil {
		return rules.LoadTestSummary{}, err
	}
	failures, counted := failed["passes"]
	if !counted {
		return rules.LoadTestSummary{}, errors.New("http_req_failed has no passes, which count the failures")
	}
	s := rules.LoadTestSummary{RequestCount: requests["count"], ErrorCount: failures}
	durations, err := parseValuesOfK6Metric(metrics, "http_req_duration")
	if err != nil {
		return rules.LoadTestSummary{}, err
	}
	for name, ms := range durations {
		match := k6PercentilePattern.FindStringSubmatch(name)
		if match == nil {
			continue
		}
		percent, err := strconv.ParseFloat(match[1], 64)
		if err == nil && percent > 0 && percent < 100 {
			s.LatencyQuantiles = append(s.LatencyQuantiles, rules.LatencyQuantile{Quantile: percent / 100, Seconds: ms / 1000})
		}
	}
	return s, nil
}

// parseValuesOfK6Metric returns the numbers of a metric. handleSummary nests them below "values",
// --summary-export doesn't.
func parseValuesOfK6Metric(metrics map[string]json.RawMessage, name string) (map[string]float64, error) {
	text, ok := metrics[name]
	if !ok {
		return nil, fmt.Errorf("the summary has no %s", name)
	}
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(text, &fields); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if values, nested := fields["values"]; nested {
		fields = nil
		if err := json.Unmarshal(values, &fields); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	numbers := map[string]float64{}
	for key, field := range fields {
		var number float64
		if json.Unmarshal(field, &number) == nil {
			numbers[key] = number
		}
	}
	return numbers, nil
}
