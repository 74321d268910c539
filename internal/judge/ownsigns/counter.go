package ownsigns

import (
	"regexp"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/internal/printable"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// counter is the series of one metric that count one kind of failure, or all that count none.
type counter struct {
	metric    string
	isFailure bool
	label     string // empty: the metric's name tells
	value     string // empty: any but those of noError
}

var (
	// outcomeLabels hold a word or a status.
	outcomeLabels = []string{
		"result", "outcome", "status", "state", "code", "status_code", "response_code", "http_status", "http_status_code", "http_response_status_code",
		"grpc_code", "grpc_status", "rpc_grpc_status_code", "rpc_response_status_code", "rpc_status_code", "type", "event",
	}
	levelLabels   = []string{"level", "severity", "log_level"}
	successLabels = []string{"success", "ok"}
	// errorLabels hold any text if something failed.
	errorLabels = []string{"error", "error_type", "exception", "failed"}

	tellingLabels = slices.Concat(outcomeLabels, levelLabels, successLabels, errorLabels)
)

// noError has the values of errorLabels that mean success.
const noError = "(?i)|none|null|nil|<nil>|false|no|0|ok|success|no_?error"

var (
	isNoError = regexp.MustCompile("^(?:" + noError + ")$").MatchString

	saysFailure = matchWords("err|errs|errors?|errored|fail|fails|failed|failures?|exceptions?|panics?|fatal|timeouts?|timed_out|" +
		"unavailable|refused|rejected|dropped|dead_?letter(s|ed)?|deadline_exceeded|5xx")
	saysSuccess  = matchWords("(no|non|not|without)_(err|fail|exception)[a-z]*")
	saysSevere   = matchWords("crit|critical|severe|emerg|emergency")
	saysOutgoing = matchWords("client|outgoing|outbound|upstream|external")

	isServerError = regexp.MustCompile(`^5\d\d$`).MatchString
	// A call that is refused has failed, but 404 and 409 are often answers.
	isRefusal   = regexp.MustCompile(`^(400|401|403|405|408|415|422|429)$`).MatchString
	isGRPCError = regexp.MustCompile(`^(?i:unknown|internal|unimplemented|data_?loss|resource_?exhausted|unauthenticated|permission_?denied|2|4|7|8|1[2-6])$`).MatchString

	wordBoundary = regexp.MustCompile(`([a-z])([A-Z])`)
)

// matchWords finds whole words in snake_case, CamelCase and plain text.
func matchWords(words string) func(string) bool {
	pattern := regexp.MustCompile(`(^|[^a-z])(` + words + `)($|[^a-z])`)
	return func(text string) bool {
		return pattern.MatchString(strings.ToLower(wordBoundary.ReplaceAllString(strings.ReplaceAll(text, " ", "_"), "${1}_$2")))
	}
}

// classify returns the counter that a series belongs to.
func classify(metric string, series map[string]string) counter {
	if !isShowable(metric) || strings.Contains(metric, "$") { // a plan couldn't name it
		return counter{metric: metric}
	}
	if saysFailure(metric) && !saysSuccess(metric) {
		return counter{metric: metric, isFailure: true}
	}
	for _, label := range tellingLabels {
		switch value := series[label]; {
		case value == "" || !meansFailure(metric, label, value):
		case slices.Contains(errorLabels, label):
			return counter{metric: metric, isFailure: true, label: label}
		case isShowable(value):
			return counter{metric: metric, isFailure: true, label: label, value: value}
		}
	}
	return counter{metric: metric}
}

func meansFailure(metric, label, value string) bool {
	switch {
	case slices.Contains(errorLabels, label):
		return !isNoError(value)
	case slices.Contains(successLabels, label):
		return strings.EqualFold(value, "false") || value == "0"
	case slices.Contains(levelLabels, label) && saysSevere(value), strings.Contains(label, "rpc") && isGRPCError(value):
		return true
	case isRefusal(value):
		return saysOutgoing(metric)
	}
	return isServerError(value) || saysFailure(value) && !saysSuccess(value)
}

func isShowable(text string) bool {
	return len(text) <= maxNameBytes && printable.Line(text) == text
}

// within returns the counter's selector, with the matchers of another.
func (c counter) within(service *promql.Selector) *promql.Selector {
	all := service.WithMetricName(c.metric)
	switch {
	case c.label == "":
		return all
	case c.value == "":
		return all.WithDefaultMatchers(labels.MustNewMatcher(labels.MatchNotRegexp, c.label, noError))
	}
	return all.WithDefaultMatchers(labels.MustNewMatcher(labels.MatchEqual, c.label, promql.EscapeDollars(c.value)))
}

// String returns text such as writes_total{result="error"}.
func (c counter) String() string {
	switch {
	case c.label == "":
		return c.metric
	case c.value == "":
		return c.metric + "{" + labels.MustNewMatcher(labels.MatchNotEqual, c.label, "").String() + "}"
	}
	return c.metric + "{" + labels.MustNewMatcher(labels.MatchEqual, c.label, c.value).String() + "}"
}

func (c counter) compare(other counter) int {
	return slices.Compare([]string{c.metric, c.label, c.value}, []string{other.metric, other.label, other.value})
}
