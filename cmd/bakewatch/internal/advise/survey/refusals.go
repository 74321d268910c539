package survey

import (
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/probe"
	"github.com/bakewatch/bakewatch/rules/counting"
)

// FindRefusals reports whether the requests have a status that tells refusals from successes. It returns their
// selector only if the rule work doesn't know the label.
func (c *Candidate) FindRefusals() (selector string, areCounted bool) {
	for _, status := range c.statuses {
		for label, value := range status.Labels {
			isHTTP := slices.Contains(counting.HTTPStatusLabels(), label) && httpStatus.Values.MatchString(value)
			_, isOfTarget := c.Labels[label]
			if isGRPC := strings.Contains(label, "rpc_") && !isOfTarget; isHTTP || isGRPC {
				return "", true
			}
		}
	}
	errors, _ := probe.ParseSelector(c.ErrorsSelector) // without it, there are no matchers
	for i, m := range errors.Matchers {
		if rest, isServerError := strings.CutPrefix(m.Value, "5"); isServerError {
			errors.Matchers[i] = probe.NewMatcher(m.Type, m.Name, "4"+rest)
			return formatForPlan(errors), true
		}
	}
	return "", false
}
