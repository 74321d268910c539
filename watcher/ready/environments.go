package ready

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/versionstate"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/internal/standing"
)

// FindVersionState says where a version stands in a lane, as the checks of other environments see it.
func FindVersionState(l *watcher.Lane, version string) versionstate.State {
	return standing.Of(l, version).State
}

func (r release) laneIn(environment string) *watcher.Lane {
	for _, l := range r.Preview.Lanes {
		if l.ID.Environment == environment {
			return l
		}
	}
	return &watcher.Lane{ID: rules.LaneID{Environment: environment}}
}

// checkLanesAreKnown returns the zero finding if they are.
func (r release) checkLanesAreKnown() finding {
	switch {
	case r.Deployment.Version == "":
		return newUnknown("The request names no version.")
	case r.Preview.Lanes == nil:
		return newUnknown("Other environments can't be read.")
	}
	return finding{}
}

// listDoubtsElsewhere returns the other environments in which the version was rolled back, or may have been.
func (r release) listDoubtsElsewhere() (doubts []standing.Standing) {
	for _, l := range r.Preview.Lanes {
		if s := standing.Of(l, r.Deployment.Version); l.ID.Environment != r.Deployment.Environment && (s.State.IsRollback() || s.State == versionstate.Unknown) {
			doubts = append(doubts, s)
		}
	}
	return doubts
}

// listRollbacksOfNamesakes returns what warns, but never blocks.
func (r release) listRollbacksOfNamesakes() (rollbacks []standing.Standing) {
	for _, l := range r.Preview.Namesakes {
		if s := standing.OfNamesake(l, r.Deployment.Version); s.State.IsRollback() {
			rollbacks = append(rollbacks, s)
		}
	}
	return rollbacks
}

func (r release) checkElsewhere() finding {
	ofNamesakes := r.listRollbacksOfNamesakes()
	if len(r.Preview.Lanes) < 2 && len(ofNamesakes) == 0 && !r.required.Blocks(rules.ConditionElsewhere, rules.ConditionUnknown) {
		return finding{}
	}
	if unknown := r.checkLanesAreKnown(); unknown != (finding{}) {
		return unknown
	}
	doubts := r.listDoubtsElsewhere()
	if !slices.ContainsFunc(doubts, r.isBlockedBy) {
		doubts = append(doubts, ofNamesakes...)
	}
	text := standing.Describe(r.Deployment.Version, doubts)
	switch i := slices.IndexFunc(doubts, func(s standing.Standing) bool { return s.State.IsRollback() }); {
	case len(doubts) == 0:
		return newMet("No rollback in another environment counts against %s.", r.Deployment.Version)
	case i < 0:
		return newUnknown("%s To see why: bakewatch list", text)
	case doubts[i].WatchSeq == 0:
		return newNotMet("%s Release a fix as a new version.", text)
	default:
		return newNotMet("%s Release a fix as a new version, or report a false alarm: bakewatch false-alarm %d", text, doubts[i].WatchSeq)
	}
}

func (r release) checkWaves() finding {
	soakByEnvironment, hasWaves := map[string]rules.Duration{}, false
	for _, spec := range r.required.Specs() {
		hasWaves = hasWaves || len(spec.Waves) > 0
		for _, name := range spec.EnvironmentsBefore(r.Deployment.Environment) {
			soakByEnvironment[name] = max(soakByEnvironment[name], spec.SoakDuration)
		}
	}
	switch unknown := r.checkLanesAreKnown(); {
	case !hasWaves:
		return r.unknownIfDemanded(rules.ConditionWaves, "The plan has no waves. Add waves to [ready].")
	case len(soakByEnvironment) == 0:
		return newMet("%s is in the first wave.", r.Deployment.Environment)
	case unknown != finding{}:
		return unknown
	}
	var passed, others []standing.Standing
	for _, name := range slices.Sorted(maps.Keys(soakByEnvironment)) {
		if s := standing.Of(r.laneIn(name), r.Deployment.Version); s.State == versionstate.Passed {
			passed = append(passed, s)
		} else {
			others = append(others, s)
		}
	}
	switch text := standing.Describe(r.Deployment.Version, others); {
	case slices.ContainsFunc(others, func(s standing.Standing) bool { return s.State != versionstate.Unknown }):
		return newNotMet("%s It must pass there first.", text)
	case len(others) > 0:
		return newUnknown("%s To see why: bakewatch list", text)
	}
	return r.checkSoak(passed, soakByEnvironment)
}

// checkSoak names the longest wait. Its text doesn't change while time passes, so asking again journals nothing.
func (r release) checkSoak(passed []standing.Standing, soakByEnvironment map[string]rules.Duration) finding {
	version, longest := r.Deployment.Version, time.Duration(0)
	found := newMet("%s", standing.Describe(version, passed))
	for _, s := range passed {
		needed := soakByEnvironment[s.Lane.Environment]
		if s.IsEarly {
			needed = r.findSoakOfPolicies(s.Lane.Environment)
		}
		soak, isLive := standing.Soak(r.laneIn(s.Lane.Environment), version, s, r.Now)
		demand := fmt.Sprintf("%s has passed in %s, and must stay live there for %s", version, s.Lane.Environment, needed)
		switch left := time.Duration(needed) - soak; {
		case left > 0 && !isLive:
			return newNotMet("%s. It didn't, so deploy it there again or release a newer version.", demand)
		case left > longest:
			longest, found = left, newNotMet("%s, until %s.", demand, r.Now.Add(left).UTC().Format("2 Jan 15:04:05 MST"))
		}
	}
	return found
}

// findSoakOfPolicies returns what an early pass doesn't skip.
func (r release) findSoakOfPolicies(environment string) (soak rules.Duration) {
	for _, spec := range r.required.Specs()[1:] { // the first is the plan's
		if slices.Contains(spec.EnvironmentsBefore(r.Deployment.Environment), environment) {
			soak = max(soak, spec.SoakDuration)
		}
	}
	return soak
}

// onlyWarnsOfEnvironments is true for a version that isn't new here, and for rollbacks in environments that nothing names.
func (r release) onlyWarnsOfEnvironments(c rules.ReadyCondition) bool {
	if c != rules.ConditionElsewhere && c != rules.ConditionWaves || r.checkLanesAreKnown() != (finding{}) {
		return false
	}
	isRebuild := r.Preview.HealthyBuild != watcher.Build{}
	return !isRebuild && !standing.IsNew(r.laneIn(r.Deployment.Environment), r.Deployment.Version) ||
		c == rules.ConditionElsewhere && !slices.ContainsFunc(r.listDoubtsElsewhere(), r.isBlockedBy)
}

func (r release) isBlockedBy(doubt standing.Standing) bool {
	return slices.ContainsFunc(r.required.Specs(), func(s rules.ReadySpec) bool {
		return slices.Contains(s.BlockingConditions, rules.ConditionElsewhere) && (len(s.Elsewhere) == 0 || slices.Contains(s.Elsewhere, doubt.Lane.Environment))
	})
}
