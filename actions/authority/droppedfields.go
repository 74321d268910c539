package authority

import (
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/rules"
)

// findDroppedFieldLimits allows no more than any value of a dropped field could have allowed.
func findDroppedFieldLimits(c RulingInput) (limits []PowerLimit) {
	limit := func(power rules.Power, fields ...string) {
		for _, field := range fields {
			if c.Deployment.Repairs[field] == rules.RepairDropped {
				reason := fmt.Sprintf("The event's field %q couldn't be read, and a rollback depends on it.", field)
				limits = append(limits, PowerLimit{Name: "unreadable event", MaxPower: power, Reason: reason, IsSafetyGuard: true})
			}
		}
	}
	limit(rules.PowerAsk, "at", "previous")                // the baseline and the target are guesses
	limit(rules.PowerNotify, "strategy", "slot", "cohort") // how to roll back
	limit(rules.PowerNotify, "by", "authors")              // which authority applies, and who may not vote
	if slices.ContainsFunc(c.Plan.Authorities, func(a rules.AuthorityClause) bool { return len(a.Labels) > 0 }) ||
		slices.ContainsFunc(c.Plan.PowerLimitPolicies, func(p rules.PowerLimitPolicy) bool { return len(p.Labels) > 0 }) {
		limit(rules.PowerNotify, "labels")
	} else {
		limit(rules.PowerAsk, "labels") // one may have said that less traffic is expected
	}
	return limits
}
