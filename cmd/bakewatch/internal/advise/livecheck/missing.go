package livecheck

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/probe"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/rules"
)

// The names of the checks that explain why a selector has no series.
const checkUnknownMetric, checkUnknownLabel, checkUnknownValue = "unknown-metric", "unknown-label", "unknown-value"

// missingSeriesCause is an error, unless the caller knows that the series may be missing.
type missingSeriesCause struct {
	Finding
	isTypo bool // something with nearly the same name exists
}

// explainMissingSeries adds one matcher after the other, and blames the first with which nothing is left.
func (c *ruleCheck) explainMissingSeries(key string, s probe.Selector) missingSeriesCause {
	found := probe.Selector{Metric: s.Metric}
	service := s.Keep(probe.Matcher.IsFromPlanSelect).WithMetric("")
	if !c.hadSeries(found) {
		if cause, hasSimilar := c.explainMissingMetric(key, s, service); hasSimilar || len(service.Matchers) == 0 {
			return cause
		}
		cause, _ := c.explainMissingMetric(key, s, probe.Selector{})
		return cause
	}
	for _, m := range s.Matchers {
		if c.hadSeries(found.With(m)) {
			found = found.With(m)
			continue
		}
		if m.IsFromPlanSelect() { // the service may exist, with another instrumentation
			if cause, hasSimilar := c.explainMissingMetric(key, s, service); hasSimilar {
				return cause
			}
		}
		cause := c.explainFailingMatcher(found, m)
		if m.IsFromPlanSelect() && (key == "restarts" || key == "targets") && !cause.isTypo {
			cause.Key, cause.Hint = key, fmt.Sprintf(`[select] adds %s: set select = "none" in the rule, and select its series here`, m)
		}
		return cause
	}
	return missingSeriesCause{Finding: newFinding(LevelError, checkUnknownValue, key, "%s has no series", s)}
}

// explainMissingMetric looks for similar metrics among some series.
func (c *ruleCheck) explainMissingMetric(key string, s, among probe.Selector) (cause missingSeriesCause, hasSimilar bool) {
	names, metric := c.listMetrics(among), s.Metric
	if slices.Contains(histogramKeys, key) {
		names, metric = listHistograms(names), strings.TrimSuffix(metric, "_bucket")
	}
	if slices.Contains(partCounterKeys, key) { // the total is never meant
		total := c.selectorOf(c.findKey(totalCounterKeys)).Metric
		names = slices.DeleteFunc(names, func(name string) bool {
			return name == total && len(s.Keep(probe.Matcher.IsFromPlanSelect).Matchers) == len(s.Matchers)
		})
	}
	cause.Finding = newFinding(LevelError, checkUnknownMetric, key, "Prometheus has no metric %s", metric).withHint("check its name, and that the service is scraped")
	if len(among.Matchers) > 0 {
		cause.Message += " with " + rules.JoinAnd(among.Matchers)
	}
	similar := rankSimilarMetrics(metric, names)
	if len(similar) > 0 {
		cause.Hint, cause.isTypo = "did you mean "+formatWord(similar[0])+"?", findMisspelledWord(metric, similar[:1]) != ""
	}
	return cause, len(similar) > 0
}

func listHistograms(metrics []string) (histograms []string) {
	for _, name := range metrics {
		if base, isBucket := strings.CutSuffix(name, "_bucket"); isBucket {
			histograms = append(histograms, base)
		}
	}
	return histograms
}

func (c *ruleCheck) explainFailingMatcher(found probe.Selector, m probe.Matcher) missingSeriesCause {
	values := c.listValues(m.Name, found)
	if len(values) == 0 {
		return missingSeriesCause{Finding: c.explainMissingLabel(found, m)}
	}
	f := newFinding(LevelError, checkUnknownValue, m.Key, "%s has no series with %s; %s is %s", found, m, m.Name, formatWords(values)).withHint("select one of these")
	similar := configs.FindSimilarWord(m.Value, values)
	if i := slices.IndexFunc(values, func(value string) bool { return strings.Contains(value, m.Value) }); similar == "" && i >= 0 {
		similar = values[i] // such as shop/checkout
	}
	if similar != "" && !isNumber(similar) {
		f = f.withHint("did you mean %s?", probe.Equals(m.Name, similar))
	} else if other := c.findLabelWithValue(found, m); other != "" && m.RequiresCertainValue() {
		f = f.withHint("use the label %s instead of %s", formatWord(other), m.Name)
	}
	return missingSeriesCause{Finding: f, isTypo: findMisspelledWord(m.Value, values) != ""}
}

// explainMissingLabel says which label the series have instead.
func (c *ruleCheck) explainMissingLabel(found probe.Selector, m probe.Matcher) Finding {
	f := newFinding(LevelError, checkUnknownLabel, m.Key, "%s has no label %s", found.Metric, formatWord(m.Name))
	names := c.listLabels(found)
	other := cmp.Or(c.findLabelWithValue(found, m), configs.FindSimilarWord(m.Name, names))
	if m.OpenPlaceholder == "version" {
		other = cmp.Or(findVersionLabel(names), other)
	}
	if other == "" {
		f.Message += "; its labels are " + cmp.Or(formatWords(names), "none")
		return f.withHint("use one of these")
	}
	f.Message += fmt.Sprintf("; it has %s with %s", formatWord(other), formatWords(c.listValues(other, found)))
	if m.OpenPlaceholder != "" {
		return f.withHint("write %s", probe.Equals(other, "$"+m.OpenPlaceholder))
	}
	return f.withHint("write %s", probe.NewMatcher(m.Type, other, m.Value))
}

const maxSearchedLabels = 30

// findLabelWithValue returns another label that has a value that the matcher names, or one of its kind: a service
// without errors has no status 500, but 200.
func (c *ruleCheck) findLabelWithValue(found probe.Selector, m probe.Matcher) (ofSameKind string) {
	isNamed := func(value string) bool { return m.Matches(value) == m.IsPositive() }
	if isNamed("any value") {
		return ""
	}
	names := slices.DeleteFunc(c.listLabels(found), func(name string) bool { return name == m.Name })
	for _, name := range names[:min(len(names), maxSearchedLabels)] {
		values := c.listValues(name, found)
		if slices.ContainsFunc(values, isNamed) {
			return name
		}
		if form := findStatusForm(name, values); ofSameKind == "" && slices.ContainsFunc(listStatusesOfForm(form), isNamed) {
			ofSameKind = name
		}
	}
	return ofSameKind
}
