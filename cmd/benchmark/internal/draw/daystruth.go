package draw

import (
	"slices"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/watcher"
)

// What counts as enough time and traffic.
const (
	// requestsToShow have 15 failures at the smallest fault.
	requestsToShow = 300
	timeToShowLeak = 30 * minute
	// timeToShowEnd tells an outage that has ended from one that pauses.
	timeToShowEnd = 2 * minute
	// timeToPass is a bake with both its extensions, and rateToPass is in requests a second.
	timeToPass, rateToPass = 95 * minute, 1
)

// deployed is a version, and what happened to it.
type deployed struct {
	version
	service                            service
	firstWorkAt                        int
	liveAt                             int // the end of its rollout
	wasKept, wasRolledBack, wasCleared bool
	outcome                            watcher.WatchOutcome // empty: it was replaced during its watch

	pages                    []actions.Message // without all-clears
	wasGrave, wasPagedInTime bool
	// journal has the entries of its life, each after the earlier ones of its watch.
	journal [][]watcher.Entry

	wasBlamed, hadFalseAllClear bool
	// These are as of the end of its watch, and of its life.
	isStillBlamed, couldBeRolledBack bool
}

// isGood reports whether a rollback must not skip it. Some versions are neither good nor showed harm.
func (v *deployed) isGood() bool {
	switch {
	case v.isBad(), v.wasRolledBack:
		return false
	case v.distraction.name == meantSlowdown.name:
		return v.wasKept
	case v.distraction.name == "unseen-outage", v.distraction.name == "blip": // while it lasts, it has the series of a fault
		return v.distracted.until <= v.life-timeToShowEnd
	}
	return true
}

func (v *deployed) isPlainlyBad() bool {
	return slices.ContainsFunc(plainFaultsOfDays, func(f fault) bool { return f.name == v.fault.name })
}

func (v *deployed) hasShownHarm() bool {
	switch {
	case !v.isBad():
		return false
	case v.fault.symptom == down:
		return true
	case v.fault.name == leakFault.name:
		return v.life >= timeToShowLeak
	}
	requests := 0.0
	for t := 0; t < v.life; t += minute {
		requests += minute * v.service.demand(v.liveAt+t)
	}
	return requests >= requestsToShow
}

// mustPass leaves out versions that people kept, because their vote decides the outcome.
func (v *deployed) mustPass() bool {
	isTroubled := slices.Contains([]string{meantSlowdown.name, droppedRoute.name, longOutage.name}, v.distraction.name)
	hasTraffic := min(v.service.demand(v.liveAt), v.service.demand(v.liveAt+timeToPass)) >= rateToPass
	return !v.isBad() && !isTroubled && !v.wasKept && v.life >= timeToPass && hasTraffic
}

// findSkipped returns a good version that served after the target last did, or nil.
func findSkipped(served []*deployed, target *deployed) *deployed {
	for _, v := range slices.Backward(served) {
		if v == target {
			break
		}
		if v.isGood() {
			return v
		}
	}
	return nil
}

// timeToGoBack is three warm-ups.
const timeToGoBack = 15 * minute

// countPlainIncidents counts a plainly bad release together with the fixes that fail like it, until one of them goes back.
// It leaves out those that people have ended, and those that had too little time, traffic or budget.
func (r DaysResult) countPlainIncidents(wentBack *tally) {
	lived := 0
	for i, v := range r.releases {
		if !v.isPlainlyBad() {
			continue
		}
		if min(v.service.demand(v.liveAt), v.service.demand(v.liveAt+timeToGoBack)) >= rateToPass {
			lived += v.life
		}
		goesOn := !v.wasRolledBack && i+1 < len(r.releases) && r.releases[i+1].intent == failingFix
		if goesOn {
			continue
		}
		isByPeople := slices.ContainsFunc(r.rollbacks, func(back rollback) bool { return back.from == v && !back.isAutomatic })
		if lived >= timeToGoBack && !isByPeople && !r.isBudgetSpent(v) {
			wentBack.add(v.wasRolledBack)
		}
		lived = 0
	}
}

// dailyBudget is the default of a plan.
const dailyBudget = 2

func (r DaysResult) isBudgetSpent(v *deployed) bool {
	spent := 0
	for _, back := range r.rollbacks {
		if ago := v.liveAt - back.from.liveAt; ago > 0 && ago < day {
			spent++
		}
	}
	return spent >= dailyBudget
}

// listTimesAfterCleanStarts counts from the release that brought the fault, if two before it have passed.
func (r DaysResult) listTimesAfterCleanStarts() (times []int) {
	passes := 0
	for _, v := range r.releases {
		i := slices.IndexFunc(r.rollbacks, func(back rollback) bool { return back.isAutomatic && back.from.faultOf == v.name })
		if i >= 0 && passes >= 2 {
			times = append(times, r.rollbacks[i].at-v.firstWorkAt)
		}
		if v.outcome == watcher.OutcomePassed {
			passes++
		}
	}
	return times
}
