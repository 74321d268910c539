package testreport

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

func summarizeJMeter(text []byte, o Options) (rules.TestResult, error) {
	return summarizeRequests("JMeter", text, o)
}

func summarizeRequests(tool string, text []byte, o Options) (rules.TestResult, error) {
	summary, err := configs.ParseLoadTestSummary(text)
	if err != nil {
		return rules.TestResult{}, err
	}
	r := rules.TestResult{Kind: rules.TestPerformance, Name: tool, Summary: summary.Describe(), LoadTest: &summary, HasPassed: true}
	return failIfAbove(r, summary.ErrorCount/summary.RequestCount, "requests", o), nil
}

func failIfAbove(r rules.TestResult, errorRatio float64, noun string, o Options) rules.TestResult {
	if errorRatio > o.MaxErrorRatio {
		r.HasPassed = false
		r.Summary = fmt.Sprintf("more than %s of %s failed; %s", quantity.Format(o.MaxErrorRatio, quantity.UnitRatio), noun, r.Summary)
	}
	return r
}

// k6Metric has its counts in Values if handleSummary wrote it, and at the top if --summary-export did.
type k6Metric struct {
	k6Counts
	Values     k6Counts               `json:"values"`
	Thresholds map[string]k6Threshold `json:"thresholds"`
}

type k6Counts struct{ Count, Passes, Fails float64 }

type k6Threshold struct{ isMet bool }

// UnmarshalJSON reads {"ok": true}, and the false with which --summary-export says the same.
func (t *k6Threshold) UnmarshalJSON(text []byte) error {
	var result struct{ OK bool }
	t.isMet = string(text) == "false" || json.Unmarshal(text, &result) == nil && result.OK
	return nil
}

// summarizeK6 lets the script's thresholds decide, if it has any.
func summarizeK6(text []byte, o Options) (rules.TestResult, error) {
	var report struct{ Metrics map[string]k6Metric }
	if err := json.Unmarshal(text, &report); err != nil {
		return rules.TestResult{}, fmt.Errorf("not a summary of k6: %w", err)
	}
	r := rules.TestResult{Kind: rules.TestPerformance, Name: "k6"}
	thresholds, crossed := findCrossedThresholds(report.Metrics)
	_, usesHTTP := report.Metrics["http_reqs"]
	iterations := report.Metrics["iterations"].Count + report.Metrics["iterations"].Values.Count
	if !usesHTTP && thresholds > 0 && iterations > 0 { // such as gRPC: it is evidence, but no baseline
		r.Summary = quantity.FormatCountWithNoun(iterations, "iterations")
	} else {
		summary, err := configs.ParseLoadTestSummary(text)
		if err != nil {
			return rules.TestResult{}, err
		}
		r.Summary, r.LoadTest = summary.Describe(), &summary
	}
	if r.HasPassed = len(crossed) == 0; !r.HasPassed {
		r.Summary = "crossed " + strings.Join(crossed[:min(len(crossed), 3)], ", ") + "; " + r.Summary
	}
	if thresholds > 0 {
		return r, nil
	}
	checks := report.Metrics["checks"]
	failed, passed := checks.Fails+checks.Values.Fails, checks.Passes+checks.Values.Passes
	r = failIfAbove(r, failed/max(1, failed+passed), "checks", o)
	return failIfAbove(r, r.LoadTest.ErrorCount/r.LoadTest.RequestCount, "requests", o), nil
}

// summarizeK6Results reads the format of --new-machine-readable-summary.
func summarizeK6Results(text []byte, o Options) (rules.TestResult, error) {
	var report struct {
		Metadata struct{ GeneratedAt string }
		Results  struct {
			Checks struct {
				Metrics []struct {
					Name   string
					Values struct{ Rate float64 }
				}
			}
		}
	}
	if err := json.Unmarshal(text, &report); err != nil {
		return rules.TestResult{}, fmt.Errorf("not a summary of k6: %w", err)
	}
	r, err := summarizeRequests("k6", text, o)
	r.TestedAt, r.Summary = parseTime(report.Metadata.GeneratedAt), r.Summary+"; this format has no thresholds"
	for _, metric := range report.Results.Checks.Metrics {
		if metric.Name == "checks_failed" {
			r = failIfAbove(r, metric.Values.Rate, "checks", o)
		}
	}
	return r, err
}

func findCrossedThresholds(metrics map[string]k6Metric) (total int, crossed []string) {
	for _, name := range slices.Sorted(maps.Keys(metrics)) {
		thresholds := metrics[name].Thresholds
		for _, condition := range slices.Sorted(maps.Keys(thresholds)) {
			if total++; !thresholds[condition].isMet {
				crossed = append(crossed, toShortLine(name, 60)+" "+toShortLine(condition, 40))
			}
		}
	}
	return total, crossed
}
