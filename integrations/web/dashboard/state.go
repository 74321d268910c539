package dashboard

import (
	"cmp"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/messages"
)

// state is how a watch or a rule is doing, as a shape and a word. The icon's name also chooses the colour.
type state struct{ Icon, Word string }

var (
	stateAsking      = state{"waits", "Needs an answer"}
	stateAwaitsMerge = state{"waits", "Needs a merge"}
	stateSuspended   = state{"no", "Not being watched"}
	stateRollingBack = state{"back", "Rolling back"}
	stateFallback    = state{"worse", "Running the fallback"}
	stateVerifying   = state{"back", "Checking the recovery"}
	stateBreached    = state{"worse", "Breached"}
	stateWorse       = state{"worse", "Worse than usual"}
	stateBlind       = state{"lost", "Can’t read the metrics"}
	stateNoData      = state{"quiet", "No data"}
	stateLowTraffic  = state{"quiet", "Too little traffic"}
	stateRollingOut  = state{"rolling", "Rolling out"}
	stateTooEarly    = state{"quiet", "No verdict yet"}
	stateNotJudged   = state{"quiet", "Not judged"}
	stateWell        = state{"well", "Healthy so far"}
)

var openStatesWorstFirst = []state{
	stateAsking, stateAwaitsMerge, stateSuspended, stateRollingBack, stateFallback, stateVerifying, stateBreached, stateWorse,
	stateBlind, stateNoData, stateLowTraffic, stateRollingOut, stateTooEarly, stateWell, stateNotJudged,
}

var statesByPhase = map[watcher.WatchPhase]state{
	watcher.PhaseRollingOut: stateRollingOut, watcher.PhaseAwaitingVotes: stateAsking, watcher.PhaseVetoCountdown: stateAsking,
	watcher.PhaseRollingBack: stateRollingBack, watcher.PhaseVerifyingRollback: stateVerifying,
}

var statesByVerdict = map[rules.Verdict]state{
	rules.VerdictHealthy: stateWell, rules.VerdictBreached: stateBreached,
	rules.VerdictLowTraffic: stateLowTraffic, rules.VerdictNoData: stateNoData, rules.VerdictBlind: stateBlind,
}

var statesByOutcome = map[watcher.WatchOutcome]state{
	watcher.OutcomePassed:                {"passed", "Passed"},
	watcher.OutcomeRolledBack:            {"back", "Rolled back"},
	watcher.OutcomeRollbackFailed:        {"no", "Rollback failed"},
	watcher.OutcomeRollbackResultUnknown: {"no", "Rollback unclear"},
	watcher.OutcomeKeptByVotes:           {"kept", "Kept"},
	watcher.OutcomeBreachedButLeftLive:   {"worse", "Left live"},
	watcher.OutcomeUndecided:             {"undecided", "Undecided"},
	watcher.OutcomeSuperseded:            {"quiet", "Replaced"},
	watcher.OutcomeCancelled:             {"quiet", "Cancelled"},
}

func compareWorstFirst(a, b state) int {
	return slices.Index(openStatesWorstFirst, a) - slices.Index(openStatesWorstFirst, b)
}

func stateOfOutcome(outcome watcher.WatchOutcome, isFallback bool) state {
	s := cmp.Or(statesByOutcome[outcome], state{"undecided", string(outcome)})
	if isFallback {
		s.Word = strings.Replace(s.Word, "Rollback", "Fallback", 1)
	}
	return s
}

func stateOfRule(e rules.Evaluation) state {
	switch {
	case e.Sign == rules.SignNotJudged:
		return stateNotJudged
	case e.GraveHarm != nil && e.Verdict != rules.VerdictBreached:
		return stateWorse
	case e.Verdict != rules.VerdictInconclusive:
		return statesByVerdict[e.Verdict]
	case messages.MayBecomeBreach(e):
		return stateWorse
	case e.BakeEndVerdictIfInconclusive == rules.VerdictHealthy:
		return stateWell
	}
	return stateTooEarly
}

// stateOfWatch returns the outcome or, of an open watch, the worst of its phase and its rules.
func stateOfWatch(w *watcher.WatchView) state {
	switch {
	case w.HasFailedInShadow:
		return state{"worse", "Failed in shadow"}
	case w.Outcome != "":
		return stateOfOutcome(w.Outcome, w.FallbackExecutorName != "")
	case w.LaneSuspendedReason != "":
		return stateSuspended
	case w.AwaitsMerge():
		return stateAwaitsMerge
	case w.Phase == watcher.PhaseRollingBack && w.Ruling.FallbackExecutorName != "":
		return stateFallback
	}
	states := []state{cmp.Or(statesByPhase[w.Phase], stateWell)}
	for _, e := range w.Evaluations {
		states = append(states, stateOfRule(e))
	}
	return slices.MinFunc(states, compareWorstFirst)
}

var pastStatesOfRules = map[state]state{
	stateWell: {"passed", "No breach"}, stateBreached: {"worse", "Was breached"}, stateTooEarly: {"quiet", "No verdict"},
}

func (s state) inPastTense() state { return cmp.Or(pastStatesOfRules[s], s) }

// MayStillBreach reports whether the metrics went missing during a breach.
func (w *shownWatch) MayStillBreach() bool {
	return w.IsBreachOutOfSight() && slices.Contains([]state{stateBlind, stateNoData, stateLowTraffic}, w.State)
}
