package promql

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/util/strutil"

	"github.com/bakewatch/bakewatch/rules"
)

// MatcherPlaceholderNames lists the placeholders that label matchers may contain, without the dollar sign.
func MatcherPlaceholderNames() []string {
	return []string{"service", "environment", "version", "previous", "flag", "cohort", "slot"}
}

// placeholderOrDoubleDollarPattern matches $$ and placeholders. Any other dollar sign ("5..$", "$1") is literal.
var placeholderOrDoubleDollarPattern = regexp.MustCompile(`\$(\$|[A-Za-z_][A-Za-z0-9_]*)`)

// EscapeDollars escapes a text for the value of a matcher.
func EscapeDollars(text string) string { return strings.ReplaceAll(text, "$", "$$") }

func findPlaceholderNames(value string) []string {
	var found []string
	for _, match := range placeholderOrDoubleDollarPattern.FindAllStringSubmatch(value, -1) {
		if match[1] != "$" {
			found = append(found, match[1])
		}
	}
	return found
}

// matchPlaceholderAt returns the placeholder that begins at this offset.
func matchPlaceholderAt(text string, offset int) (name string, length int, found bool) {
	if offset < 0 || offset >= len(text) || text[offset] != '$' {
		return "", 0, false
	}
	match := placeholderOrDoubleDollarPattern.FindStringSubmatch(text[offset:])
	if match == nil || match[1] == "$" {
		return "", 0, false
	}
	return match[1], len(match[0]), true
}

func checkMatcherPlaceholderName(name string) (hint string, err error) {
	if slices.Contains(MatcherPlaceholderNames(), name) {
		return "", nil
	}
	if name == "window" || name == "interval" {
		return "use it in the expr of a rule", fmt.Errorf("$%s is not allowed here", name)
	}
	return "did you mean $" + mostSimilarPlaceholderName(name) + "? A dollar sign is $$", fmt.Errorf("unknown placeholder $%s", name)
}

func mostSimilarPlaceholderName(name string) string {
	score := strutil.NewJaroWinklerMatcher(name).Score
	return slices.MaxFunc(MatcherPlaceholderNames(), func(a, b string) int {
		if score(a) < score(b) {
			return -1
		}
		return 1
	})
}

// placeholderAfterBackslashPattern matches a placeholder after a backslash. In a regular expression, it
// would undo the escaping of the value.
var placeholderAfterBackslashPattern = regexp.MustCompile(`(?:^|[^\\])(?:\\\\)*\\\$[A-Za-z_]`)

func isRegexMatcher(m *labels.Matcher) bool {
	return m.Type == labels.MatchRegexp || m.Type == labels.MatchNotRegexp
}

// BindMatcherPlaceholders replaces the placeholders of a matcher by their values, escaped for
// regular expressions.
func BindMatcherPlaceholders(m *labels.Matcher, values map[string]string) (*labels.Matcher, error) {
	bound, err := bindMatcherValue(m, values)
	if err != nil {
		return nil, err
	}
	matcher, err := labels.NewMatcher(m.Type, m.Name, bound)
	if err != nil {
		return nil, rules.NewQueryError(rules.QueryInvalid, "matcher of %s: %w", m.Name, err)
	}
	return matcher, nil
}

func bindMatcherValue(m *labels.Matcher, values map[string]string) (string, error) {
	if name, isPlaceholder := strings.CutPrefix(m.Value, "$"); isPlaceholder && values[name] != "" && (!isRegexMatcher(m) || isPodPattern(m.Value)) {
		return values[name], nil // the usual case needs no regular expression
	}
	var unbound error
	bound := placeholderOrDoubleDollarPattern.ReplaceAllStringFunc(m.Value, func(word string) string {
		if word == "$$" {
			return "$"
		}
		value := values[word[1:]]
		if value == "" { // it would match all series without the label
			unbound = rules.NewQueryError(rules.QueryPlaceholderUnbound, "%s", describeMissingPlaceholderValue(word[1:]))
		}
		if isRegexMatcher(m) {
			return regexp.QuoteMeta(value)
		}
		return value
	})
	if unbound != nil {
		return "", unbound
	}
	return bound, nil
}

func describeMissingPlaceholderValue(name string) string {
	switch name {
	case "previous":
		return "the previous version is unknown"
	case PodsOfRevision:
		return "the version is unknown"
	case "slot":
		return "the event names no slot of the plan"
	}
	return "the event has no " + name
}
