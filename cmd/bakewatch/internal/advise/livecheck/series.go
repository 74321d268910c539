package livecheck

import (
	"math"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/common/model"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/probe"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/counting"
	"github.com/bakewatch/bakewatch/rules/promql"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// findSeries reports why a selector has no series. If they ended in the last day, as those of a service that is
// scaled to zero, the check goes on at that time.
func (c *ruleCheck) findSeries(key string, s probe.Selector) bool {
	if c.countSeries(s) > 0 {
		return true
	}
	if !c.hadSeries(s) {
		c.report(c.explainMissingSeries(key, s).Finding)
		return false
	}
	counts := c.queryHistory(day, "count("+s.String()+")")
	slices.Reverse(counts)
	age := time.Duration(slices.IndexFunc(counts, func(n float64) bool { return !math.IsNaN(n) })) * historyStep
	if age < 0 {
		c.report(newFinding(LevelWarning, "series-ended", key, "%s had series, but none in the last day", s).
			withHint("unless the service is stopped, look for a metric or label that was renamed"))
		return false
	}
	if successor := c.findSuccessorMetric(s, age); successor != "" {
		c.report(newFinding(LevelError, "series-ended", key, "%s has had no series for about %s, and %s is new", s, rules.Duration(age), formatWord(successor)).
			withHint("if the metric was renamed, use its new name"))
		return false
	}
	c.report(newFinding(LevelNote, "series-ended", key, "%s has had no series for about %s, so the checks are about the time before", s, rules.Duration(age)).
		withGist("Some of its series have ended").
		withHint("if the service runs and has traffic, check that it is scraped"))
	c.at, c.isLookingAtPast = c.at.Add(-age), true
	return true
}

// findSuccessorMetric returns a metric of the service with a similar name that began when the selector's series ended.
func (c *ruleCheck) findSuccessorMetric(s probe.Selector, age time.Duration) string {
	service := s.Keep(probe.Matcher.IsFromPlanSelect)
	if len(service.Matchers) == 0 {
		return ""
	}
	for _, name := range rankSimilarMetrics(s.Metric, c.listMetrics(service.WithMetric(""))) {
		if other := service.WithMetric(name); c.countSeries(other) > 0 && len(c.queryAt(c.at.Add(-age-time.Hour), "count(%s)", other)) == 0 {
			return name
		}
	}
	return ""
}

// Labels that tell services or environments apart, and others that say nothing about which service it is.
var (
	serviceLabels = []string{
		"service", "service_name", "exported_service", "app", "application", "app_kubernetes_io_name", "deployment", "ingress",
		"destination_service_name", "envoy_cluster_name", "proxy", "job",
	}
	environmentLabels = []string{"environment", "env", "deployment_environment", "deployment_environment_name", "namespace"}
	genericLabels     = slices.Concat(environmentLabels, counting.HTTPStatusLabels(), []string{"cluster", "region", "reporter", "direction", "method", model.BucketLabel})
)

func narrowsToService(m probe.Matcher) bool {
	return m.IsPositive() && m.OpenPlaceholder == "" && !slices.Contains(genericLabels, m.Name)
}

// checkSelectsOneService warns of series of other services or environments, which would hide a regression or cause
// a false one. Any matcher for the label shows that this is intended.
func (c *ruleCheck) checkSelectsOneService(key string, s probe.Selector) {
	if key == "findings" && strings.HasPrefix(s.Metric, "trivy_") { // an image counts once, wherever it runs
		return
	}
	namesService := func(value string) bool { return strings.Contains(value, c.plan.Service) }
	isNarrowed := slices.ContainsFunc(s.Matchers, narrowsToService)
	isNarrowedByName := slices.ContainsFunc(s.Matchers, func(m probe.Matcher) bool { return narrowsToService(m) && namesService(m.Value) })
	isNarrowedByName = isNarrowedByName || c.selection.PodLabel != "" && !c.overridesLabel(key, c.selection.PodLabel) // the daemon names the pods
	names := c.listLabels(s)
	for _, label := range slices.Concat(serviceLabels, environmentLabels) {
		isEnvironment := slices.Contains(environmentLabels, label)
		if !slices.Contains(names, label) || s.HasMatcherFor(label) || isNarrowedByName && !isEnvironment {
			continue
		}
		values := c.currentValues(label, s)
		what, example := "services", values
		switch own := slices.IndexFunc(values, namesService); {
		case len(values) < 2:
			continue
		case isEnvironment:
			what = "environments"
		case !slices.ContainsFunc(values, func(v string) bool { return !namesService(v) }), isNarrowed && own < 0:
			continue // such as checkout and checkout-canary
		case own >= 0:
			example = values[own:]
		}
		c.report(newFinding(LevelWarning, "several-services", key, "%s mixes several %s: %s is %s", s, what, label, formatWords(slices.Sorted(slices.Values(values)))).
			withHint(`select one, such as %s, or write %s=~".*" if you mean all`, probe.Equals(label, example[0]), label))
		return
	}
}

// checkExclusions warns of a matcher that excludes nothing because its label doesn't exist.
func (c *ruleCheck) checkExclusions(s probe.Selector) {
	for _, m := range s.Matchers {
		if !m.IsPositive() && m.Matches("") && !c.hadSeries(probe.Selector{Metric: s.Metric}.With(probe.Present(m.Name))) {
			f := c.explainMissingLabel(s, m)
			f.Level, f.Message = LevelWarning, m.String()+" excludes nothing: "+f.Message
			c.report(f)
		}
	}
}

// hintsByNonCounterSuffix are for the parts of a histogram or summary that don't count events.
var hintsByNonCounterSuffix = map[string]string{"_sum": "adds up values", "_max": "is a gauge", "_created": "is a time", "_bucket": "counts each event in several buckets"}

// checkIsCounter goes by names and samples, because not all servers have metadata.
func (c *ruleCheck) checkIsCounter(key string, s probe.Selector) bool {
	refuse := func(hint, format string, args ...any) bool {
		c.report(newFinding(LevelError, "not-a-counter", key, format, args...).withHint("%s", hint))
		return false
	}
	hint := "select a counter, or use a rule of kind query"
	if slices.Contains(expressionKeys, key) {
		hint = "use it without rate() or increase()"
	} else if counting.IsRecordedRateName(s.Metric) {
		return refuse("select the counter behind it, or use a rule of kind query", "by its name, %s is a recorded rate, not a counter", s.Metric)
	}
	for suffix, what := range hintsByNonCounterSuffix {
		base, hasSuffix := strings.CutSuffix(s.Metric, suffix)
		if hasSuffix && !slices.Contains(expressionKeys, key) && !s.HasMatcherFor(model.BucketLabel) && c.hadSeries(s.WithMetric(base+"_count")) {
			return refuse("use "+base+"_count", "%s %s, so it is no counter of events", s.Metric, what)
		}
	}
	if falls := c.queryNumber("max(resets(%s[30m]))", s); falls > promql.MaxResetsInHalfAnHour {
		return refuse(hint, "a series of %s fell %s times in 30m: it is a gauge or a recorded rate, or several processes answer at one address", s.Metric, quantity.FormatNumber(falls))
	}
	if strings.HasSuffix(s.Metric, "_total") || strings.HasSuffix(s.Metric, "_count") {
		return true
	}
	// A gauge that changes slowly. Unlike a counter that restarts, it falls about as often as it rises.
	if falls := c.queryNumber("max(resets(%[1]s[2h]) >= 6 and resets(%[1]s[2h]) >= changes(%[1]s[2h]) / 3)", s); falls > 0 {
		return refuse(hint, "a series of %s fell %s times in 2h: it is a gauge or a recorded rate, not a counter", s.Metric, quantity.FormatNumber(falls))
	}
	return true
}
