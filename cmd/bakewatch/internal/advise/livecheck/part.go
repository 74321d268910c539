package livecheck

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/probe"
	"github.com/bakewatch/bakewatch/rules/counting"
)

// checkPart checks a counter of some of the total's events, such as errors. That it has no series is no mistake by
// itself: most appear with the first error. It returns false if the rule would count the wrong thing.
func (c *ruleCheck) checkPart(key string, part probe.Selector, totalKey string, total probe.Selector) bool {
	own := part.Keep(func(m probe.Matcher) bool { return !total.Has(m) })
	// whole has the series among which the part's own matchers choose.
	whole := part.Keep(total.Has)
	isSameMetric, hadSeries := part.Metric == total.Metric, c.hadSeries(part)
	before := len(c.findings)
	switch {
	case isSameMetric && len(own.Matchers) == 0:
		c.report(newFinding(LevelError, "errors-selector", key, "%s selects all of %s", key, totalKey).withHint(`add a matcher, such as code=~"5.."`))
	case isSameMetric:
		c.checkOwnMatchers(own, total)
		if outside := c.queryNumber("count(%s unless %s)", part, total); outside > 0 {
			c.report(newFinding(LevelWarning, "errors-selector", key, "%s selects %v series that %s doesn't", key, outside, totalKey).
				withHint("give both the same matchers, or move these to match in [select]"))
		}
	case c.hadSeries(whole):
		c.checkOwnMatchers(own, whole)
		c.checkIsCounter(key, part)
		c.checkPartHasVersion(key, part)
	default:
		c.reportMissingPartMetric(key, part)
	}
	if key == "errors" && len(c.findings) == before {
		c.checkServerErrorsAreSelected(key, own, total, hadSeries)
	}
	if !hadSeries && len(c.findings) == before {
		c.report(newFinding(LevelNote, "never-matched", key, "%s matched nothing %s. That is fine if there were no %s", key, c.describeDataAge(total), key))
	}
	return !slices.ContainsFunc(c.findings[before:], func(f Finding) bool { return f.Level == LevelError })
}

// reportMissingPartMetric stays silent if only this service lacks the metric.
func (c *ruleCheck) reportMissingPartMetric(key string, part probe.Selector) {
	switch cause := c.explainMissingSeries(key, part); {
	case cause.CheckName == checkUnknownMetric && cause.isTypo, cause.CheckName == checkUnknownLabel:
		c.report(cause.Finding)
	case cause.CheckName == checkUnknownMetric && !c.hadSeries(probe.Selector{Metric: part.Metric}):
		cause.Level, cause.Message = LevelWarning, cause.Message+". Its name is wrong, or there were no "+key+" yet"
		c.report(cause.Finding)
	}
}

func (c *ruleCheck) checkOwnMatchers(own, whole probe.Selector) {
	for _, m := range own.Matchers {
		switch hasLabel := c.hasLabel(whole, m.Name); {
		case hasLabel && m.RequiresCertainValue():
			c.checkValueCanOccur(m, whole)
		case hasLabel, !m.Matches("") && !m.RequiresCertainValue(), m.IsPositive() && m.Matches(""):
			// Some labels, such as error_type, appear with the first error.
		default:
			f := c.explainMissingLabel(whole, m)
			if !m.IsPositive() && len(own.Matchers) > 1 {
				f.Level, f.Message = LevelWarning, m.String()+" excludes nothing: "+f.Message
			}
			c.report(f)
		}
	}
}

var failureWordPattern = regexp.MustCompile(`(?i)^(server_?)?(err|errors?|errored|fail|failed|failures?|fault|ko|nok)$`)

// checkValueCanOccur looks for signs that a value that never occurred is written differently.
func (c *ruleCheck) checkValueCanOccur(m probe.Matcher, whole probe.Selector) {
	values := c.listValues(m.Name, whole)
	if slices.ContainsFunc(values, m.Matches) {
		c.checkAllFailuresAreSelected(m, whole, values)
		return
	}
	f := newFinding(LevelError, checkUnknownValue, m.Key, "%s never had %s; %s is %s", whole.Metric, m, m.Name, formatWords(values))
	form, failure := findStatusForm(m.Name, values), slices.IndexFunc(values, failureWordPattern.MatchString)
	switch typo := findMisspelledWord(m.Value, values); {
	case typo != "":
		c.report(f.withHint("did you mean %s?", probe.Equals(m.Name, typo)))
	case form != "" && !slices.ContainsFunc(listStatusesOfForm(form), m.Matches):
		c.report(f.withHint("write %s", serverErrorMatcher(m.Name, form)))
	case failure >= 0 && failureWordPattern.MatchString(m.Value):
		c.report(f.withHint("did you mean %s?", probe.Equals(m.Name, values[failure])))
	case slices.ContainsFunc(whole.Matchers, func(o probe.Matcher) bool { return o.Name == m.Name && o.Type == labels.MatchEqual }):
		f.Message = fmt.Sprintf("%s has %s, but the other counter selects only %s %s", m.Key, m, m.Name, formatWords(values))
		c.report(f.withHint("select the same %s for both counters", m.Name))
	case failure >= 0 && m.Key == "errors":
		f.Level = LevelWarning
		c.report(f.withHint("did you mean %s?", probe.Equals(m.Name, values[failure])))
	}
}

// checkAllFailuresAreSelected finds result="failed" where there was also an "error".
func (c *ruleCheck) checkAllFailuresAreSelected(m probe.Matcher, whole probe.Selector, values []string) {
	failures := slices.DeleteFunc(values, func(value string) bool { return !failureWordPattern.MatchString(value) })
	if missed := slices.DeleteFunc(slices.Clone(failures), m.Matches); len(missed) > 0 && len(missed) < len(failures) {
		c.report(newFinding(LevelWarning, "missed-errors", m.Key, "%s misses failures: %s also had %s %s", m.Key, whole.Metric, m.Name, formatWords(missed)).
			withHint("write %s, and exclude with != what shouldn't count", probe.NewMatcher(labels.MatchRegexp, m.Name, strings.Join(failures, "|"))))
	}
}

// checkServerErrorsAreSelected finds status="500" where there was also a 502. A matcher that excludes a status does so
// on purpose.
func (c *ruleCheck) checkServerErrorsAreSelected(key string, own, total probe.Selector, hadSeries bool) {
	selecting := own.Keep(probe.Matcher.IsPositive)
	for _, label := range c.listLabels(total) {
		if !own.HasMatcherFor(label) && (hadSeries || !slices.Contains(counting.HTTPStatusLabels(), label)) {
			continue
		}
		values := c.listValues(label, total)
		form := findStatusForm(label, values)
		isServerError := func(value string) bool { return findStatusForm(label, []string{value}) != "" && value[0] == '5' }
		isSelected := func(value string) bool { return own.HasMatcherFor(label) && selecting.Accepts(label, value) }
		missed := slices.DeleteFunc(values, func(value string) bool { return !isServerError(value) || isSelected(value) })
		switch {
		case len(missed) == 0:
		case !own.HasMatcherFor(label):
			c.report(newFinding(LevelError, "missed-errors", key, "%s matched nothing, but %s had %s %s", key, total.Metric, label, formatWords(missed)).
				withHint("select %s of that metric", serverErrorMatcher(label, form)))
		case slices.ContainsFunc(listStatusesOfForm(form), func(status string) bool { return isServerError(status) && isSelected(status) }):
			c.report(newFinding(LevelWarning, "missed-errors", key, "%s misses server errors: %s also had %s %s", key, total.Metric, label, formatWords(missed)).
				withHint("write %s, and exclude with != what shouldn't count", serverErrorMatcher(label, form)))
		}
	}
}

var httpStatusPattern = regexp.MustCompile(`^[1-5](\d\d|xx|XX)?$`)

// findStatusForm returns how a label writes HTTP statuses, by the example of 500: "500", "5xx" or "5". It returns "" for other labels.
func findStatusForm(label string, values []string) string {
	for _, value := range values {
		switch {
		case !httpStatusPattern.MatchString(value), len(value) == 1 && !strings.Contains(label, "class"):
		case len(value) == 3 && isNumber(value):
			return "500"
		default:
			return "5" + value[1:]
		}
	}
	return ""
}

func listStatusesOfForm(form string) (statuses []string) {
	digits := len(strings.TrimRight(form, "xX"))
	for status := 100; status < 600 && form != ""; status++ {
		statuses = append(statuses, strconv.Itoa(status)[:digits]+form[digits:])
	}
	return slices.Compact(statuses)
}

func serverErrorMatcher(label, form string) string {
	if form == "500" {
		return probe.NewMatcher(labels.MatchRegexp, label, "5..").String()
	}
	return probe.Equals(label, form).String()
}
