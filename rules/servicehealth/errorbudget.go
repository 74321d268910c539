package servicehealth

import (
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

// NewFailedShareQuery asks which share of the service's requests has failed in rules.ErrorBudgetPeriod, as far as the server
// has kept it. The result is empty without requests. It returns false if the plan has no error rate rule.
func NewFailedShareQuery(plan rules.Plan, environment string) (rules.Query, bool) {
	for _, source := range SourcesOf(plan, environment) {
		if source.Measure == picture.Errors {
			return source.MeanQuery(rules.ErrorBudgetPeriod), true
		}
	}
	return rules.Query{}, false
}
