package judge

import (
	"cmp"

	"github.com/bakewatch/bakewatch/rules"
)

// dateRecovery goes by the requests themselves where it can, because a rule's window remembers trouble for minutes.
func (s signs) dateRecovery() {
	for _, j := range s {
		r := j.rule
		switch {
		case r.IsShadow, r.IsSideRule(), r.Last.EvaluatedInstant.IsZero():
		case r.JudgesRequests() && r.Group != nil:
			r.troubledAt = cmp.Or(r.Group.book.FindLatestTrouble(!r.readsDurations), r.troubledAt)
		case j.Verdict == rules.VerdictBreached, j.Sign == rules.SignDoubt:
			r.troubledAt = j.EvaluatedInstant
		}
		j.TroubleSeenAt = r.troubledAt
	}
}
