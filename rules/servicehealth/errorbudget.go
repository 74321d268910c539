package servicehealth

import (
	"fmt"

	"github.com/bakewatch/bakewatch/rules"
)

// NewFailedShareQuery asks which share of the service's requests has failed in rules.ErrorBudgetPeriod, as far as the server
// has kept it. The result is empty without requests. It returns false if the plan has no error rate rule.
func NewFailedShareQuery(plan rules.Plan, environment string) (rules.Query, bool) {
	const period = rules.Duration(rules.ErrorBudgetPeriod)
	for _, m := range measuresOfPlan(plan, environment) {
		if !m.isDuration && !m.countsInstances {
			return m.newQuery(fmt.Sprintf("(%s or vector(0)) / (%s > 0)", m.sumExpr(period, 0), m.requestsExpr(period, 0))), true
		}
	}
	return rules.Query{}, false
}
