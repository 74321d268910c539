package watcher

import (
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/internal/release"
	"github.com/bakewatch/bakewatch/rules"
)

// MayGoBackOnceMore reports whether Helm has brought a quarantined version back for the first time. Its values still
// name that version, so any upgrade does that without anyone wanting it. After the second rollback, Bakewatch gives way.
func (l Ledger) MayGoBackOnceMore(d rules.Deployment) bool {
	return release.IsHelmID(d.Release) && l.IsBlamed(d.Version) && len(l.rollbacksSincePass(d.Version)) <= 1
}

// isReturnAfterFalseAlarm reports whether Helm has brought back a version whose quarantine a person lifted.
func (l Ledger) isReturnAfterFalseAlarm(d rules.Deployment) bool {
	return release.IsHelmID(d.Release) && slices.ContainsFunc(l.rollbacksSincePass(d.Version), func(p PastWatch) bool { return p.IsFalseAlarm })
}

func (l Ledger) rollbacksSincePass(version string) (rollbacks []PastWatch) {
	for _, p := range l.PastWatches {
		switch {
		case p.Version != version:
		case p.hasPassed():
			rollbacks = nil
		case p.AttemptedRollbackTarget != "":
			rollbacks = append(rollbacks, p)
		}
	}
	return rollbacks
}

// describeRollbackByHelm says why the open watch ends if the deployment is Helm's own rollback, and else returns "".
func (l Lane) describeRollbackByHelm(d rules.Deployment) string {
	if !release.IsHelmID(d.Release) || !l.Ledger.isReturnByPeople(d) || l.OpenWatch.RollbackDecision != nil {
		return ""
	}
	return strings.Join(append([]string{"Helm went back to " + d.Version + "."}, l.OpenWatch.Ruling.Reasons...), " ")
}
