// Package standing says where a version stands in each environment of its service. It is pure, and only reads lanes.
// Notes, `ready`, the gates and the dashboard all ask it, so they agree.
//
// Start reading at Of.
package standing

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/versionname"
	"github.com/bakewatch/bakewatch/internal/versionstate"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/internal/history"
)

// Standing is where a version stands in one lane.
type Standing struct {
	Lane     rules.LaneID
	State    versionstate.State
	WatchSeq uint64    // that led to the state; 0: the lane doesn't remember one
	PassedAt time.Time // set if it has passed
	IsEarly  bool      // people have passed it before the end of its bake

	namespace string // only of a namesake
}

// Of folds what a lane remembers of a version. A rollback counts until it is reported as a false alarm, or the version passes there.
func Of(l *watcher.Lane, version string) Standing {
	s, past, suspects := Standing{Lane: l.ID, State: versionstate.Absent}, l.Ledger.PastWatches, listSuspects(l)
	if slices.ContainsFunc(suspects, func(name string) bool { return !hasWatchOf(past, name) && isAbout(name, name, version) }) {
		s.State = versionstate.RolledBack
	}
	for i, p := range past {
		state, target := stateAfter(p), p.AttemptedRollbackTarget
		if state != versionstate.RollbackNeeded && slices.Contains(suspects, p.Version) && !hasWatchOf(past[i+1:], p.Version) {
			state, target = versionstate.RolledBack, cmp.Or(target, versionAfter(l, i))
		}
		if state == versionstate.Passed && versionname.IsSameCode(p.Version, version) || isAbout(p.Version, target, version) {
			s = s.then(Standing{State: state, WatchSeq: p.WatchSeq, PassedAt: cmp.Or(p.PassedEarlyAt, p.ClosedAt), IsEarly: !p.PassedEarlyAt.IsZero()})
		}
	}
	if w := l.OpenWatch; w != nil && isAbout(w.Deployment.Version, w.RollbackTarget.Version, version) {
		s = s.then(standingDuring(w))
	}
	switch {
	case !s.State.IsRollback() && (l.SuspendedReason != "" || l.Ledger.DamagedEntrySeq != 0):
		return Standing{Lane: l.ID, State: versionstate.Unknown}
	case s.State == versionstate.Absent && containsCode(l.Ledger.History().List(history.Healthy), version):
		s.State = versionstate.NotPassed // its watch is forgotten, and may have been cut short
	}
	return s
}

// then adds a later watch of the version.
func (s Standing) then(next Standing) Standing {
	next.Lane = s.Lane
	switch state := next.State; {
	case s.State == versionstate.Passed && state != versionstate.Troubled && !state.IsRollback():
		return s
	case state == versionstate.Passed:
		return next
	case s.State.IsRollback() && state != versionstate.FalseAlarm && !state.IsRollback():
		return s
	}
	return Standing{Lane: s.Lane, State: next.State, WatchSeq: next.WatchSeq}
}

func standingDuring(w *watcher.Watch) Standing {
	if len(w.Plan.EarlyPassGroups) > 0 { // otherwise the view isn't worth building
		if at := w.ToView(w.Deployment.LaneID()).PassedEarlyAt; !at.IsZero() {
			return Standing{State: versionstate.Passed, WatchSeq: w.Seq, PassedAt: at, IsEarly: true}
		}
	}
	return Standing{State: stateDuring(w), WatchSeq: w.Seq}
}

func versionAfter(l *watcher.Lane, pastWatch int) string {
	if later := l.Ledger.PastWatches[pastWatch+1:]; len(later) > 0 {
		return later[0].Version
	}
	return l.Ledger.History().Expected().Version
}

func stateAfter(p watcher.PastWatch) versionstate.State {
	switch {
	case p.Outcome == watcher.OutcomePassed && !p.Record.HasFailedInShadow(p.BreachedRuleName), !p.PassedEarlyAt.IsZero():
		return versionstate.Passed
	case p.IsFalseAlarm:
		return versionstate.FalseAlarm
	case p.IsCleared:
		return versionstate.Cleared
	case p.Outcome == watcher.OutcomeRolledBack:
		return versionstate.RolledBack
	case p.Outcome == watcher.OutcomeRollbackFailed, p.Outcome == watcher.OutcomeRollbackResultUnknown, p.AttemptedRollbackTarget != "", p.FallbackExecutorName != "":
		return versionstate.RollbackNeeded
	case p.Outcome == watcher.OutcomeBreachedButLeftLive, p.BreachedRuleName != "":
		return versionstate.Troubled
	}
	return versionstate.NotPassed
}

func stateDuring(w *watcher.Watch) versionstate.State {
	switch {
	case w.RollbackDecision == nil && (w.Question != nil || w.IsBreached()):
		return versionstate.Troubled
	case w.RollbackDecision == nil:
		return versionstate.Baking
	case w.Ruling.FallbackExecutorName != "", w.RollbackResult != nil && !w.HasRollbackOrFallbackSucceeded():
		return versionstate.RollbackNeeded
	case w.RollbackResult == nil:
		return versionstate.RollingBack
	}
	return versionstate.RolledBack
}

// Soak returns how long a version has been live without a break since it passed, and whether that time still grows.
func Soak(l *watcher.Lane, version string, passed Standing, now time.Time) (soak time.Duration, isLive bool) {
	isLive = versionname.IsSameCode(l.Ledger.LastKnownLiveVersion(), version) && !l.Ledger.History().Expected().IsUnwatched
	replacedAt := l.Ledger.LiveSince
	if i := slices.IndexFunc(l.Ledger.PastWatches, func(p watcher.PastWatch) bool {
		return p.WatchSeq > passed.WatchSeq && !versionname.IsSameCode(p.Version, version)
	}); i >= 0 {
		replacedAt = l.Ledger.PastWatches[i].OpenedAt
	} else if isLive {
		replacedAt = now
	}
	if isLive && l.Ledger.LiveSince.After(passed.PassedAt) {
		soak = now.Sub(l.Ledger.LiveSince)
	}
	return max(0, soak, replacedAt.Sub(passed.PassedAt)), isLive
}

// IsNew is false if deploying the version is a way back, or brings no code that the lane hasn't run well. Other
// environments have no say then.
func IsNew(l *watcher.Lane, version string) bool {
	known := l.Ledger.History().List(history.ServedWell)
	if l.ID.FeatureFlag == "" { // "on" means something else each time
		known = append(known, l.Ledger.History().List(history.Healthy)...)
	}
	if past := l.Ledger.PastWatches; len(past) > 0 {
		known = append(known, past[len(past)-1].AttemptedRollbackTarget)
	}
	if w := l.OpenWatch; w != nil && w.IsRollbackDeployment && versionname.IsSameCode(w.Deployment.Version, version) {
		return false
	}
	return !containsCode(known, version) || Of(l, version).State.IsRollback()
}

// isAbout reports whether a watch of name counts for the version. Another configuration doesn't, unless it also
// differs in its code from the version that would replace it.
func isAbout(name, replacement, version string) bool {
	hasOwnCode := replacement != "" && !versionname.IsSameCode(name, replacement)
	if hasOwnCode {
		return versionname.IsSameCode(name, version)
	}
	return versionname.MayMean(name, version)
}

func containsCode(names []string, version string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return versionname.IsSameCode(name, version) })
}

func hasWatchOf(past []watcher.PastWatch, name string) bool {
	return slices.ContainsFunc(past, func(p watcher.PastWatch) bool { return p.Version == name })
}

func listSuspects(l *watcher.Lane) []string {
	blamed, _ := l.Ledger.SplitQuarantine()
	return slices.Concat(blamed, l.Ledger.History().List(history.Left))
}
