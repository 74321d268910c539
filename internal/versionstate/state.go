// Package versionstate names the states that a version can have in one environment. The watcher finds them, and the
// dashboard shows them.
package versionstate

// State completes the sentence "2.4.0 … in staging".
type State string

// The states.
const (
	RolledBack     State = "was rolled back"              // by Bakewatch or by people
	Cleared        State = "was rolled back, and cleared" // the target had the trouble too, but it hasn't passed
	RollingBack    State = "is being rolled back"
	RollbackNeeded State = "needed a rollback" // which failed, has no known result, or gave way to a fallback or a newer version
	Troubled       State = "got into trouble"
	Unknown        State = "has an incomplete record"
	FalseAlarm     State = "had a false alarm"
	NotPassed      State = "has no pass on record"
	Baking         State = "is still being watched"
	Passed         State = "has passed"
	Absent         State = "hasn't been watched"
)

// WorstFirst has every state.
var WorstFirst = []State{RolledBack, RollingBack, RollbackNeeded, Cleared, Troubled, Unknown, FalseAlarm, NotPassed, Baking, Passed, Absent}

// IsRollback is true from the decision on: the version is no better if its rollback waits or fails.
func (s State) IsRollback() bool {
	return s == RolledBack || s == Cleared || s == RollingBack || s == RollbackNeeded
}
