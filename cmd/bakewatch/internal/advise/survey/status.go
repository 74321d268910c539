package survey

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/probe"
	"github.com/bakewatch/bakewatch/rules"
)

const maxStatusesPerCandidate = 20

// findErrorsSelectors reads the values of the labels that may hold a status. A service without any error yet shows
// its status label by its successes.
func (p presetSurvey) findErrorsSelectors(ctx context.Context, candidates []*Candidate) {
	requests, _ := probe.ParseSelector(p.preset.RequestsSelector) // parseInstrumentation has checked it
	names := statusLabels(conventions.Statuses)
	for _, m := range p.errors.Matchers {
		names = append(names, m.Name)
	}
	p.queryEachCandidate(ctx, p.Now, candidates, func(b batch) string {
		return fmt.Sprintf("topk by (%s) (%d, sum by (%s) (%s))", b.groupingWith(), maxStatusesPerCandidate, b.groupingWith(names...), b.narrow(p.requests))
	}, func(c *Candidate, statuses []rules.Sample) {
		c.statuses, c.ErrorsSelector = statuses, p.preset.ErrorsSelector
		if !canSelectErrors(p.errors, p.requests.Metric, statuses) {
			c.ErrorsSelector, _ = selectErrors(requests, statuses, conventions.Statuses)
		}
	})
}

// canSelectErrors reports whether the series have the labels that the selector asks for, with values of the same sort.
func canSelectErrors(errors probe.Selector, requestsMetric string, statuses []rules.Sample) bool {
	return errors.Metric != requestsMetric || !slices.ContainsFunc(errors.Matchers, func(m probe.Matcher) bool {
		isAnyValueSelected := m.Matches("") || m.Matches("any value") // such a label may appear with the first error
		wantsHTTPStatus := m.Matches("500") || m.Matches("5xx")
		return !isAnyValueSelected && !slices.ContainsFunc(statuses, func(s rules.Sample) bool {
			value := s.Labels[m.Name]
			return value != "" && (!wantsHTTPStatus || m.Matches("5"+value[1:]) && value[0] >= '1' && value[0] <= '5')
		})
	})
}

func statusLabels(known []statusConvention) (names []string) {
	for _, status := range known {
		names = append(names, status.Labels...)
	}
	return names
}

// selectErrors returns a selector by the first convention that fits the statuses, or "".
func selectErrors(requests probe.Selector, statuses []rules.Sample, known []statusConvention) (string, statusConvention) {
	for _, status := range known {
		for _, name := range status.Labels {
			if slices.ContainsFunc(statuses, func(s rules.Sample) bool { return status.Values.MatchString(s.Labels[name]) }) {
				return formatForPlan(requests.With(status.matchErrors(name))), status
			}
		}
	}
	return "", statusConvention{}
}

func (s statusConvention) matchErrors(label string) probe.Matcher {
	if s.Successes != "" {
		return probe.NewMatcher(labels.MatchNotRegexp, label, s.Successes)
	}
	return probe.NewMatcher(labels.MatchRegexp, label, s.Errors)
}

// formatForPlan puts the metric first, as people do, and writes only ASCII.
func formatForPlan(s probe.Selector) string {
	name, parts := s.Metric, []string{}
	if !model.LegacyValidation.IsValidMetricName(name) {
		name, parts = "", append(parts, strconv.QuoteToASCII(name))
	}
	for _, m := range s.Matchers {
		parts = append(parts, probe.LabelList(m.Name)+m.Type.String()+strconv.QuoteToASCII(m.Value))
	}
	return name + "{" + strings.Join(parts, ",") + "}"
}

// CanSelectErrors is false if a plan's errors ask for a status that the candidate's requests can't have.
func (c *Candidate) CanSelectErrors(errorsSelector string) bool {
	errors, errErrors := probe.ParseSelector(errorsSelector)
	requests, errRequests := probe.ParseSelector(c.Preset.RequestsSelector)
	// Only status labels were read. The others, such as a path, are the team's choice.
	errors = errors.Keep(func(m probe.Matcher) bool {
		return slices.ContainsFunc(conventions.Statuses, func(s statusConvention) bool { return slices.Contains(s.Labels, m.Name) })
	})
	return errErrors == nil && errRequests == nil && canSelectErrors(errors, requests.Metric, c.statuses)
}
