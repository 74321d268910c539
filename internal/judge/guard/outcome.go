package guard

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// HasOtherCause reports whether a guard has found the trouble's cause outside the service's versions. The reasoning may be nil.
func HasOtherCause(why *rules.Reasoning) bool {
	return why != nil && slices.ContainsFunc(why.Guards, func(name string) bool {
		return slices.Contains([]string{"odd requests", "few instances", "hosts", "dependency", "other services", "load"}, name)
	})
}

// isHarmless reports whether nothing shows that a user suffers. Refused users do, although they get no error.
func (r Result) isHarmless() bool {
	return !r.of.Loss.AreNoErrors && slices.ContainsFunc(r.Limits, func(l Limit) bool { return l.asks == ofLoss })
}

// EndOfLateWait is zero unless a breach waits because it began like an outage.
func EndOfLateWait(e rules.Evaluation) time.Time {
	if e.Reasoning == nil || !slices.Contains(e.Reasoning.Guards, nameOfLate) {
		return time.Time{}
	}
	return e.AutoRollbackExpectedAt
}
