package read

import (
	"slices"
	"strings"
	"sync"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// success is how HTTP, its classes, gRPC and workers write it. No other status needs a name.
const success = `[12][0-9xX][0-9xX]|304|0|2|OK|Ok|ok|SUCCESS|Success|success|succeeded|successful|completed`

// resultLabels tell how a request ended, but give it no status of its own.
var resultLabels = []string{"envoy_response_code_class", "result", "outcome"}

// statusFeeds ask in which labels the requests have their status.
func (v *survey) statusFeeds() []feed {
	if !v.FindsRejected || v.Rejected != nil || v.Requests == nil {
		return nil
	}
	expr := aggregate("count", v.withCodeLabel(slices.Concat(rpcCodeLabels, codeLabels, resultLabels)), v.all(v.Requests).over("count_over_time", seriesMemory))
	return []feed{{topic: topic{subject: aboutAnswers}, expr: expr, add: func(one rules.Sample) { v.statuses = append(v.statuses, one.Labels) }}}
}

// learnRejected selects what is neither a success nor an error. A mesh has two labels for that, because gRPC fails with HTTP's 200.
func (v *survey) learnRejected() {
	m := &v.layout.answers.rejected
	for _, names := range [][]string{rpcCodeLabels, v.withCodeLabel(slices.Concat(codeLabels, resultLabels))} {
		if i := slices.IndexFunc(names, v.hasSuccess); i >= 0 {
			m.selector, m.or = v.selectRejected(names[i]), m.selector
		}
	}
}

var successMatcher = labels.MustNewMatcher(labels.MatchRegexp, "", success)

func (v *survey) hasSuccess(label string) bool {
	return slices.ContainsFunc(v.statuses, func(series map[string]string) bool {
		isOfDNS := label == v.CodeLabel && series[label] == successOfDNS
		return isOfDNS || successMatcher.Matches(series[label])
	})
}

func (s *Source) selectRejected(label string) *promql.Selector {
	var notFailed matchers
	if f := s.Failures; f != nil {
		notFailed = append(s.leaveOut(f.Errors, label), s.leaveOut(f.GRPC, label)...)
	}
	others := "|" + successIn(label, s.CodeLabel)
	if label == "response_code" { // Envoy writes 0 if there was no answer
		others = strings.Replace(others, "|0|", "|", 1)
	}
	countsServerErrors := slices.ContainsFunc(notFailed.on([]string{label}), func(m *labels.Matcher) bool { return !m.Matches("500") })
	if !countsServerErrors { // the plan tells errors in another way, or not at all
		others += "|5.."
	}
	return s.Requests.WithDefaultMatchers(append(notFailed, matchOtherThan(label, others))...)
}

// statusMatchers are a few dozen at most. Each takes 5 kB, so all watches share them.
var statusMatchers sync.Map

func matchOtherThan(label, pattern string) *labels.Matcher {
	shared, _ := statusMatchers.LoadOrStore([2]string{label, pattern}, labels.MustNewMatcher(labels.MatchNotRegexp, label, pattern))
	matcher, _ := shared.(*labels.Matcher)
	return matcher
}

// leaveOut returns matchers that take errors out of the requests. If several labels select them, it goes by that of the status.
func (s *Source) leaveOut(errors *promql.Selector, status string) (inverses matchers) {
	if errors == nil || errors.MetricName() != s.Requests.MetricName() {
		return nil
	}
	own := matchers(errors.Matchers()).without(s.Requests.Matchers())
	for _, m := range own {
		inverse, err := m.Inverse()
		selectsErrors := len(own) == 1 || m.Name == status && !m.Matches("200")
		if err == nil && selectsErrors && !strings.Contains(m.Value, "$") {
			inverses = append(inverses, inverse)
		}
	}
	return inverses
}

// rejectedMetric has no selector if no label tells a status.
func (s *service) rejectedMetric() metric {
	if s.Rejected != nil {
		return metric{quantity: rejected, selector: s.Rejected}
	}
	found := s.layout.answers.rejected
	found.quantity = rejected
	return found
}
