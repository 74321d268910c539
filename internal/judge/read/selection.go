package read

import (
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// selection is some series of a metric. Its methods return PromQL, or a changed copy.
type selection struct {
	metric   string
	matchers matchers
	probes   matchers // they would leave out probes
	filter   string   // set operators that select a version
	offset   time.Duration
}

func (s selection) named(metric string) selection {
	s.metric = metric
	return s
}

func (s selection) part(suffix string) selection { return s.named(s.metric + suffix) }

func (s selection) with(more ...*labels.Matcher) selection {
	s.matchers = slices.Concat(s.matchers, more)
	return s
}

func (s selection) ago(span time.Duration) selection {
	s.offset += span
	return s
}

// ofUsers leaves out probes by these labels. Each makes a query longer by the whole list of probes.
func (s selection) ofUsers(routeLabels []string) selection {
	return s.with(s.probes.on(routeLabels)...)
}

func (s selection) String() string { return s.selector() + s.modifier() }

// over applies a function to the last span of each series.
func (s selection) over(function string, span time.Duration) string {
	return function + "(" + s.selector() + "[" + rules.Duration(span).String() + "]" + s.modifier() + ")"
}

func (s selection) selector() string {
	name, texts := s.metric, make([]string, 0, len(s.matchers)+1)
	if !model.LegacyValidation.IsValidMetricName(name) {
		texts = append(texts, model.MetricNameLabel+"="+strconv.Quote(name))
		name = ""
	}
	for _, m := range s.matchers {
		texts = append(texts, m.String())
	}
	if len(texts) == 0 {
		return name
	}
	return strings.ReplaceAll(name+"{"+strings.Join(texts, ",")+"}", string(utf8.RuneError), `\ufffd`) // PromQL's lexer refuses it
}

func (s selection) modifier() string {
	if s.offset == 0 {
		return ""
	}
	return " offset " + rules.Duration(s.offset).String()
}

// filtered narrows an expression over the series to those of the version.
func (s selection) filtered(expr string) string {
	if s.filter == "" {
		return expr
	}
	return "(" + expr + ")" + s.filter
}

func aggregate(operator string, by []string, expr string) string {
	if len(by) == 0 {
		return operator + "(" + expr + ")"
	}
	return operator + " by (" + labelList(by) + ") (" + expr + ")"
}

func labelList(names []string) string {
	names = union(names)
	for i, name := range names {
		if !model.LegacyValidation.IsValidLabelName(name) {
			names[i] = promql.EscapeDollars(strconv.Quote(name))
		}
	}
	return strings.Join(names, ", ")
}

func withLabel(expr, name, value string) string {
	return "label_replace(" + expr + `, "` + name + `", "` + value + `", "", "")`
}

// pattern returns a matcher that is only printed, so it needn't be compiled.
func pattern(label, regex string) *labels.Matcher {
	return &labels.Matcher{Type: labels.MatchRegexp, Name: label, Value: regex}
}

type matchers []*labels.Matcher

func (all matchers) match(series map[string]string) bool {
	for _, m := range all {
		if !m.Matches(series[m.Name]) {
			return false
		}
	}
	return true
}

func (all matchers) on(names []string) matchers {
	return slices.DeleteFunc(slices.Clone(all), func(m *labels.Matcher) bool { return !slices.Contains(names, m.Name) })
}

func (all matchers) without(others matchers) matchers {
	return slices.DeleteFunc(slices.Clone(all), func(m *labels.Matcher) bool {
		return slices.ContainsFunc(others, func(o *labels.Matcher) bool { return o.Name == m.Name && o.Type == m.Type && o.Value == m.Value })
	})
}

func (all matchers) names() (names []string) {
	for _, m := range all {
		names = append(names, m.Name)
	}
	return names
}

// bind replaces the placeholders, so that the matchers can be applied here.
func (all matchers) bind(values map[string]string) (matchers, error) {
	bound := slices.Clone(all)
	for i, m := range all {
		if !strings.Contains(m.Value, "$") {
			continue
		}
		matcher, err := promql.BindMatcherPlaceholders(m, values)
		if err != nil {
			return nil, err
		}
		bound[i] = matcher
	}
	return bound, nil
}
