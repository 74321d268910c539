package configs

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
)

// alertLabelPlaceholders are those that a channel of the kind alertmanager fills in.
var alertLabelPlaceholders = []string{"$owner", "$service", "$environment", "$namespace"}

var anyPlaceholder = regexp.MustCompile(`\$[A-Za-z_]\w+|` + foreignPlaceholder.String())

// warnOfLiteralPlaceholders is no error, because such a label has always been sent as it is.
func warnOfLiteralPlaceholders(labels strict.Table) {
	for _, name := range labels.Keys() {
		for _, found := range anyPlaceholder.FindAllString(labels.StringOrEmpty(name), -1) {
			if !slices.Contains(alertLabelPlaceholders, found) {
				labels.AddWarning(name, fmt.Sprintf("labels.%s: %.60s is sent as it is written", name, found), "the placeholders are "+strings.Join(alertLabelPlaceholders, ", "))
			}
		}
	}
}
