package configs

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// foreignPlaceholder matches those of Argo Rollouts, Flagger, Helm, Sloth, Kayenta, Grafana, Kubernetes and Harness.
var foreignPlaceholder = regexp.MustCompile(`\$?\{\{[^{}]*\}\}|\$\{[A-Za-z_][^{}]*\}|\$\([A-Z_]+\)|\$__\w+|\[\[\w+\]\]|<\+[\w.]+>`)

// literalText may look like one: a route's own pattern, a replacement of label_replace, an escaped dollar sign, a comment.
var literalText = regexp.MustCompile(`/(?:\{\{\w+\}\}|\$\{\w+\}|\[\[\w+\]\])|,\s*(?:"[^"]*"|'[^']*'|\x60[^\x60]*\x60)|\$\$|(?m:(?:^|\s)#.*$)`)

// lenientMatcher still selects series with one, because it excludes that value, or has others.
var lenientMatcher = regexp.MustCompile(`![=~]\s*(?:"[^"]*"|'[^']*'|\x60[^\x60]*\x60)|=~\s*"[^"]*\|[^"]*"`)

// warnOfForeignPlaceholders returns one that makes a selector of the table match nothing, or "". PromQL takes it for a label's value.
func warnOfForeignPlaceholders(t strict.Table) (unmatched string) {
	for _, key := range slices.Sorted(maps.Keys(t.Values())) {
		text := literalText.ReplaceAllString(t.StringOrEmpty(key), "")
		found := foreignPlaceholder.FindString(text)
		if found == "" || key == "name" {
			continue
		}
		t.AddWarning(key, fmt.Sprintf("%.60s is another tool's placeholder", found),
			"write its value, or one of $"+strings.Join(promql.MatcherPlaceholderNames(), ", $")+"; as a range, $window")
		unmatched = cmp.Or(unmatched, foreignPlaceholder.FindString(lenientMatcher.ReplaceAllString(text, "")))
	}
	return fmt.Sprintf("%.60s", unmatched)
}
