package survey

import (
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/internal/judge/read"
	"github.com/bakewatch/bakewatch/rules/counting"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// CountsRefusals reports whether the requests have a status that tells refusals from successes.
func (c *Candidate) CountsRefusals() bool {
	for _, status := range c.statuses {
		for label, value := range status.Labels {
			isHTTP := slices.Contains(counting.HTTPStatusLabels(), label) && httpStatus.Values.MatchString(value)
			_, isOfTarget := c.Labels[label]
			if isGRPC := strings.Contains(label, "rpc_") && !isOfTarget; isHTTP || isGRPC {
				return true
			}
		}
	}
	errors, err := promql.ParseSelector(c.ErrorsSelector)
	return err == nil && read.FindCodeLabel(errors) != ""
}
