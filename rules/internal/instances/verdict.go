package instances

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

const (
	restartsOfCrashLoop = 3
	// crashLoopEnd is how long a crash loop must have stopped. Kubernetes waits up to 5m between restarts.
	crashLoopEnd = 6 * time.Minute
	// timeToEvict is how long the instances of a lost host stay listed. Kubernetes takes almost 6m.
	timeToEvict = 7 * time.Minute
)

// group is some instances, sorted by name.
type group []*instance

func (g group) where(is func(*instance) bool) group {
	return slices.DeleteFunc(slices.Clone(g), func(i *instance) bool { return !is(i) })
}

// split leaves out instances that service discovery has dropped: they were told to end. Until one is known to have
// the version, any may be the one that should. So may one that is down, where processes are replaced in place.
func (e *targetEvidence) split() (version, others group) {
	var all group
	judged := roleUnknown
	for _, i := range e.byName {
		if i.seenAt.Equal(e.at) && !i.wasDownBefore {
			if all = append(all, i); i.role == roleVersion {
				judged = roleVersion
			}
		}
	}
	slices.SortFunc(all, func(a, b *instance) int { return strings.Compare(a.name, b.name) })
	isInPlace := slices.ContainsFunc(all, func(i *instance) bool { return i.wasUpBefore && i.role == roleVersion })
	isJudged := func(i *instance) bool {
		return i.role == judged || isInPlace && i.role == roleUnknown && !i.downSince.IsZero()
	}
	return all.where(isJudged), all.where(func(i *instance) bool { return !isJudged(i) })
}

func (e *targetEvidence) evaluate() rules.Evaluation {
	result := rules.Evaluation{Verdict: rules.VerdictHealthy, MaxPower: rules.PowerAuto, Harm: e.witness.describeHarm()}
	version, others := e.split()
	if e.onset = (time.Time{}); len(version) == 0 {
		result.Verdict, result.Reason = rules.VerdictNoData, "Prometheus knows no instance of this version."
		return result
	}
	up := len(version.where(func(i *instance) bool { return i.downSince.IsZero() }))
	result.MeasuredValue, result.Reason = new(float64(up)), fmt.Sprintf("%d of %s up.", up, countInstances(len(version)))
	e.judgeCounters(&result, version)
	failing := e.judgeRestarts(&result, version)
	switch {
	case result.Verdict != rules.VerdictBreached && e.sleeps && up == 0: // only the expected work tells
		result.Verdict, result.Reason = rules.VerdictLowTraffic, "No instance is up, as often in the last day."
	case result.Verdict != rules.VerdictBreached || result.MaxPower < rules.PowerAuto:
		failing = append(failing, e.judgeDown(&result, version)...)
	}
	if len(failing) > 0 {
		e.considerOthers(&result, failing, version, others)
	}
	return result
}

// judgeCounters warns the plan's other rules of counters that fall without proof of a restart.
func (e *targetEvidence) judgeCounters(result *rules.Evaluation, version group) {
	for _, i := range version {
		switch {
		case e.at.Sub(i.doubtfulFallAt) > time.Duration(e.settings.Window)+e.interval:
		case i.isShared:
			result.Sign = rules.SignSeveralProcesses
			return
		default:
			result.Sign = rules.SignCountersFell
		}
	}
}

// judgeRestarts returns the instances that breach the rule.
func (e *targetEvidence) judgeRestarts(result *rules.Evaluation, version group) group {
	// Where labels tell, an instance without the version still restarts an older one.
	restarted := version.where(func(i *instance) bool { return len(i.restarts) > 0 && (i.role == roleVersion || !i.countsRequests) })
	restarts, deaths, most, first, goesOn := 0, 0, 0, e.at, false
	for _, i := range restarted {
		n, last := len(i.restarts), i.lastRestart()
		if restarts += n; i.timeDown(e.at) > e.interval { // one failed scrape is no death
			n, last = n+1, e.at
		}
		deaths, most, first = deaths+n, max(most, n), slices.MinFunc([]time.Time{first, i.restarts[0]}, time.Time.Compare)
		goesOn = goesOn || last.Sub(i.since) >= e.timeToStart(e.config) && e.at.Sub(last) < crashLoopEnd
	}
	if restarts == 0 {
		return nil
	}
	span := e.at.Sub(first) + e.interval
	counted := fmt.Sprintf("%s of %s in %s.", quantity.FormatCountWithNoun(float64(restarts), "restarts"), countInstances(len(restarted)), formatDuration(span))
	isLoop := most >= restartsOfCrashLoop || most >= 2 && deaths >= len(restarted)+2
	switch {
	case !isLoop && (len(restarted) < max(2, len(version)/4) || isOneHost(restarted, version)), !e.areUnusual(deaths, span):
		result.Reason += " " + counted
		return nil
	case !goesOn:
		if result.Reason = counted + " " + result.Reason; isLoop {
			result.Verdict, result.Sign = rules.VerdictInconclusive, rules.SignDoubt
		}
		return nil
	case isLoop:
		result.Sign, result.Reason = rules.SignCrashLoop, "It is in a crash loop: "+counted
	default:
		result.Reason = "Instances restart: " + counted
		result.LimitPower(rules.PowerAsk, "Someone may have restarted them.")
	}
	result.Verdict, result.Reason, e.onset = rules.VerdictBreached, result.Reason+nameFirst(restarted), first
	return restarted
}

// judgeDown returns the instances that breach the rule, or that make it a witness.
func (e *targetEvidence) judgeDown(result *rules.Evaluation, version group) group {
	isServing := e.witness.seesUnscrapedWork() || slices.ContainsFunc(version, func(i *instance) bool { return i.isReady })
	timeToStart := e.timeToStart(e.config)
	down := e.findDown(version, e.patience, timeToStart)
	if down == nil {
		if early := e.findDown(version, 2*e.interval, e.patience/2); early != nil && result.Verdict != rules.VerdictBreached {
			result.Verdict, result.Sign, result.Reason = rules.VerdictInconclusive, rules.SignDoubt, e.describeDown(early, version)
		}
		if dead := e.findDown(version, max(e.patience/2, 2*e.interval), timeToStart); 2*len(dead) >= len(version) && !isServing {
			result.Harm = e.describeDown(dead, version)
			return dead
		}
		return nil
	}
	result.Verdict, result.Reason, e.onset = rules.VerdictBreached, e.describeDown(down, version), down[0].downSince
	switch result.MaxPower, result.MaxPowerReason = rules.PowerAuto, ""; {
	case isServing:
		result.LimitPower(rules.PowerAsk, "A proxy or Kubernetes sees them serve, so only the scrapes may fail.")
	case 4*len(down) < len(version):
		result.LimitPower(rules.PowerAsk, "Most instances are fine, so their hosts may be the cause.")
	case len(down.where((*instance).hasVersion)) < 2 && len(down) < len(version) && slices.ContainsFunc(version, (*instance).hasVersion):
		result.LimitPower(rules.PowerAsk, "They never had the version, so they may have been retired.")
	case len(down) < len(version) && e.findDown(version, timeToEvict, timeToStart) == nil:
		result.LimitPower(rules.PowerAsk, fmt.Sprintf("Other instances are fine, so hosts may be lost. That is ruled out after %s.", formatDuration(timeToEvict)))
		result.AutoRollbackExpectedAt = e.onset.Add(timeToEvict)
	}
	return down
}

// findDown returns the instances that have been down for so long, if there are enough of them.
func (e *targetEvidence) findDown(version group, afterRunning, atStart time.Duration) group {
	isServed := slices.ContainsFunc(version, func(i *instance) bool { return i.countsRequests && i.downSince.IsZero() })
	down := version.where(func(i *instance) bool {
		// The version has shown that it starts, so one that the autoscaler adds more likely waits for its host.
		if isServed && !i.hasBeenUp && e.rollout.HasEndedBy(i.since.Add(-e.patience)) {
			return i.timeDown(e.at) >= max(atStart, picture.MaxDowntime)
		}
		if i.isStarting() {
			return i.timeDown(e.at) >= atStart
		}
		return i.timeDown(e.at) >= afterRunning
	})
	if !e.areEnough(down, version) {
		return nil
	}
	return down
}

func (i *instance) hasVersion() bool { return i.role == roleVersion }

func (i *instance) isStarting() bool { return !i.hasBeenUp || i.role != roleVersion }

// areEnough takes all of a version's instances, or two more than usual that don't just share a lost host.
func (e *targetEvidence) areEnough(down, version group) bool {
	usual := int(math.Ceil(e.shareDownBefore*float64(len(version.where(func(i *instance) bool { return i.isNew }))) - 1e-9))
	return len(down) == len(version) || len(down) >= usual+2 && !isOneHost(down, version)
}

// isOneHost reports whether these are just the instances of one of several hosts.
func isOneHost(some, all group) bool {
	onHost := all.where(func(i *instance) bool { return i.host == some[0].host })
	return slices.Equal(some, onHost) && len(onHost) < len(all)
}

func (e *targetEvidence) describeDown(down, version group) string {
	state, shortest := "down for", e.at.Sub(e.deployedAt)
	for _, i := range down {
		shortest = min(shortest, i.timeDown(e.at))
	}
	if len(down.where((*instance).isStarting)) == len(down) && e.at.Sub(e.deployedAt)-shortest < e.patience {
		state = "not started after"
	}
	return fmt.Sprintf("%d of %s %s %s.", len(down), countInstances(len(version)), state, formatDuration(shortest)) + nameFirst(down)
}

// considerOthers lowers the power of a breach that may not be the version's.
func (e *targetEvidence) considerOthers(result *rules.Evaluation, failing, version, others group) {
	failsToo := func(i *instance) bool {
		isFresh := i.isNew && i.role == roleOther && !i.hasBeenUp
		return isFresh && i.timeDown(e.at) >= e.patience/2 || len(i.restarts) >= 2 && !e.wasBadVersionLive
	}
	fellWithThem := func(other *instance) bool {
		return !other.downSince.IsZero() && slices.ContainsFunc(failing, func(i *instance) bool {
			return !i.isStarting() && other.downSince.Sub(i.downSince).Abs() <= 2*e.interval && other.downSince.Sub(i.since) > 2*e.interval
		})
	}
	isSidecar := func(i *instance) bool {
		return !i.countsRequests && slices.ContainsFunc(version, func(main *instance) bool {
			return main.countsRequests && main.downSince.IsZero() && cmp.Or(main.pod, main.host) == cmp.Or(i.pod, i.host)
		})
	}
	switch {
	case slices.ContainsFunc(others, failsToo):
		result.LimitPower(rules.PowerNotify, "Instances of another version fail too.")
	case slices.ContainsFunc(others, fellWithThem):
		result.LimitPower(rules.PowerAsk, "Older instances went down at the same moment.")
	case e.shareDownBefore > 0.99 && failing[0].isStarting():
		result.LimitPower(rules.PowerAsk, "All instances were down before the deployment too.")
	case len(failing.where(isSidecar)) == len(failing):
		result.LimitPower(rules.PowerAsk, "They serve no requests, and the instances beside them do. They may be sidecars.")
	case e.wasBadVersionLive && !e.rollout.HasEndedBy(e.at) && !failing[0].isNew && (!e.labelsTell || failing[0].role != roleVersion):
		result.LimitPower(rules.PowerAsk, "They may still run the bad version before this one.")
	case !e.wasBadVersionLive && result.Sign == rules.SignCrashLoop && e.restartsBefore >= len(e.byName)+restartsOfCrashLoop:
		result.LimitPower(rules.PowerAsk, "Instances kept restarting before the deployment too.")
	}
}

func countInstances(n int) string { return quantity.FormatCountWithNoun(float64(n), "instances") }

// nameFirst quotes and shortens the name, because a label can hold any text.
func nameFirst(g group) string {
	if name := cmp.Or(g[0].pod, g[0].name); name != "" {
		return fmt.Sprintf(" Look at %.80q.", name)
	}
	return ""
}
