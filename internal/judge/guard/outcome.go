package guard

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// HasOtherCause reports whether a guard has found the trouble's cause outside the service's versions. The reasoning may be nil.
func HasOtherCause(why *rules.Reasoning) bool {
	causes := []topic{aboutOddRequests, aboutFewInstances, aboutHosts, aboutDependency, aboutOtherServices, aboutLoad}
	return slices.ContainsFunc(causes, func(t topic) bool { return t.isIn(why) })
}

// HasEnded reports whether the trouble is over, although its rule still counts it. The reasoning may be nil.
func HasEnded(why *rules.Reasoning) bool { return aboutEnded.isIn(why) }

// isHarmless reports whether nothing shows that a user suffers. Refused users do, although they get no error.
func (r Result) isHarmless() bool {
	return !r.of.Loss.AreNoErrors && slices.ContainsFunc(r.Limits, func(l Limit) bool { return l.asks == ofLoss })
}

// EndOfLateWait is zero unless a breach waits because it began like an outage.
func EndOfLateWait(e rules.Evaluation) time.Time {
	if !aboutLate.isIn(e.Reasoning) {
		return time.Time{}
	}
	return e.AutoRollbackExpectedAt
}

// PointsElsewhere reports whether something was measured that makes another cause more likely than the version.
func PointsElsewhere(e rules.Evaluation) bool {
	switch e.Attribution.Cause {
	case rules.CauseOtherDeployment, rules.CauseDependency, rules.CauseAffectsAllVersions:
		return true
	default:
		return IsHeldByControl(e)
	}
}

// IsHeldByControl reports whether an old instance that Bakewatch has started has the trouble too, and so leaves the rollback to people.
func IsHeldByControl(e rules.Evaluation) bool { return aboutControl.isIn(e.Reasoning) }

// IsHardlyFelt is true for a slowdown that few users can notice, or none. The reasoning may be nil.
func IsHardlyFelt(why *rules.Reasoning) bool { return aboutUnfelt.isIn(why) || aboutMild.isIn(why) }

// DoubtsHarm reports whether a guard has found that users may not suffer now. The reasoning may be nil.
func DoubtsHarm(why *rules.Reasoning) bool {
	doubts := []topic{aboutOddRequests, aboutRestart, aboutRetries, aboutEnded}
	return why != nil && (why.ShowsNoLoss || slices.ContainsFunc(doubts, func(t topic) bool { return t.isIn(why) }))
}

// IsLimitedForGood reports whether no more of the same evidence lets a breach roll back by itself.
func IsLimitedForGood(e rules.Evaluation) bool {
	if e.Sign == SignOldFindings || IsInherited(e) {
		return true
	}
	isOpenEnded := e.MaxPower < rules.PowerAuto && e.MaxPowerReason != "" && e.AutoRollbackExpectedAt.IsZero()
	passing := []topic{aboutUndecided, aboutOrdinary, aboutStart, aboutFading, aboutEnded}
	return isOpenEnded && !slices.ContainsFunc(passing, func(t topic) bool { return t.isIn(e.Reasoning) })
}
