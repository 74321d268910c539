package configs

import (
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

// rejectForeignPlaceholders reports whether a text of the table has one. PromQL would take it for a label's value, and match nothing.
func rejectForeignPlaceholders(t strict.Table) (isFound bool) {
	for _, key := range slices.Sorted(maps.Keys(t.Values())) {
		found := foreignPlaceholder.FindString(literalText.ReplaceAllString(t.StringOrEmpty(key), ""))
		if found == "" || key == "name" {
			continue
		}
		t.AddError(key, fmt.Sprintf("%.60s is another tool's placeholder", found),
			"write its value, or one of $"+strings.Join(promql.MatcherPlaceholderNames(), ", $")+"; as a range, $window")
		isFound = true
	}
	return isFound
}
