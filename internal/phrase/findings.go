package phrase

import (
	"strings"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// NameQuery rewords the reason of a query rule for lists and reports, where "The query" says nothing:
// "queue is 1,576, above its limit of 500." Other reasons stay as they are.
func NameQuery(reason string, e rules.Evaluation) string {
	figures, isQuery := strings.CutPrefix(reason, "The query returns ")
	if !isQuery || e.MeasuredValue == nil || e.RuleName == "" {
		return reason
	}
	value, more, _ := strings.Cut(strings.TrimSuffix(figures, "."), ". ")
	text := e.RuleName + " is " + value
	if e.Limit != nil && e.Verdict == rules.VerdictBreached {
		limit := quantity.FormatLimit(*e.Limit, quantity.Unit(e.Unit))
		text += ", " + chooseSide(e) + " its limit of " + limit
		if strings.HasSuffix(more, ": "+limit) && !strings.Contains(more, ". ") { // it would only repeat the limit
			more = ""
		}
	}
	if more == "" {
		return text + "."
	}
	return text + ". " + more + "."
}

func chooseSide(e rules.Evaluation) string {
	if *e.MeasuredValue < *e.Limit {
		return "below"
	}
	return "above"
}

// Figure returns the rule's value in a few words: "0.25%", or "p99 94ms". It is "" without a value.
func Figure(e rules.Evaluation) string {
	for _, f := range e.Figures {
		if percentile, isLatency := strings.CutSuffix(f.Title, " latency"); isLatency {
			return strings.ToLower(percentile) + " " + quantity.Format(f.Value, quantity.Unit(f.Unit))
		}
	}
	if e.MeasuredValue == nil {
		return ""
	}
	return quantity.Format(*e.MeasuredValue, quantity.Unit(e.Unit))
}

// Odds says in words how near a statistical test is to a breach, or returns "" if the reason leaves that out.
func Odds(e rules.Evaluation) string {
	test := e.SequentialTest
	switch {
	case test == nil || !strings.Contains(e.Reason, " Evidence: "):
		return ""
	case test.EValue <= 1:
		return "No sign of a regression."
	}
	return "The odds against chance are " + rules.FormatEValue(test.EValue) + " to 1, and a breach needs " + rules.FormatEValue(test.RequiredEValue) + " to 1."
}
