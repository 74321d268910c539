package read

import (
	"slices"

	"github.com/bakewatch/bakewatch/rules/promql"
)

// Programs call the label of their status what they like, such as statusCode, rc or rcode. The selector of their errors tells it.

// successOfDNS is needed only in such a label.
const successOfDNS = "NOERROR"

// statusExamples are those of HTTP, its classes and DNS.
var statusExamples = []struct{ failed, good string }{{"500", "200"}, {"5xx", "2xx"}, {"SERVFAIL", successOfDNS}}

// FindCodeLabel returns the label by which a selector tells errors from successes. It returns "" for a well-known one.
func FindCodeLabel(errors *promql.Selector) string {
	all := matchers(errors.Matchers())
	if len(all.on(slices.Concat(rpcCodeLabels, codeLabels))) > 0 {
		return ""
	}
	for _, m := range all {
		for _, example := range statusExamples {
			if m.Matches(example.failed) && !m.Matches(example.good) {
				return m.Name
			}
		}
	}
	return ""
}

// withCodeLabel puts it after the well-known names, because it may have only a class.
func (s *Source) withCodeLabel(names []string) []string {
	if s.CodeLabel == "" || slices.Contains(names, s.CodeLabel) {
		return names
	}
	return append(slices.Clip(names), s.CodeLabel)
}

// successIn returns the pattern of a success in a label. The second argument is that of FindCodeLabel.
func successIn(label, codeLabel string) string {
	if label == codeLabel {
		return success + "|" + successOfDNS
	}
	return success
}
