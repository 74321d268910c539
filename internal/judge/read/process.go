package read

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

const (
	// startJitter is by how many seconds the start time of one process can vary.
	startJitter = 1.5
	// processMemory is how long an instance and its falls are remembered.
	processMemory = 30 * time.Minute
	// It takes so many unexplained falls to believe in several processes, or half as many with a second sign.
	fallsOfSharedAddress = 6
	// fallsOfLikelyCrashes and a failed scrape are three deaths, as in a crash loop.
	fallsOfLikelyCrashes = 2
)

// process follows what answers at one address. It alone says what a restart is.
type process struct {
	pod               string
	seenAt            time.Time
	isDown, hasBeenUp bool
	// isOld says that it ran before the deployment, and hasVersion that labels have named the deployed version since.
	isOld, hasVersion bool
	startedAt         float64
	// knownSince is when startedAt was first seen, and formerStart that of the process which surely ran before.
	knownSince  time.Time
	formerStart float64
	load        load
	// A process may be scraped before its first request. Its counters, and its share, then show the restart later.
	awaitsFall, awaitsShare bool
	lifeSigns
}

// lifeSigns are those of one version at an address.
type lifeSigns struct {
	hasManyStartTimes bool
	total             total
	comebacks         int         // after failed scrapes
	unexplained       []time.Time // falls of the total
}

// add takes the next sighting. followsGap says that the step before didn't show the instance.
func (p *process) add(at time.Time, i *sighting, followsGap bool) (change picture.Process) {
	isBack := p.isDown && p.hasBeenUp && !followsGap
	p.seenAt, p.isDown = at, i.IsDown
	p.unexplained = slices.DeleteFunc(p.unexplained, func(t time.Time) bool { return at.Sub(t) > processMemory })
	if !i.IsDown {
		change = p.addRunning(at, i, isBack, followsGap)
		p.hasBeenUp = true
	}
	if p.startedAt > 0 {
		change.StartedAt = time.Unix(int64(p.startedAt), 0).UTC()
	}
	falls, hasSecondSign := len(p.unexplained), p.startedAt > 0 || p.total.keepsGrowing()
	change.IsShared = falls >= fallsOfSharedAddress || hasSecondSign && falls >= fallsOfSharedAddress/2
	change.HasManyStartTimes = p.hasManyStartTimes
	if hasBeenAway := p.isDown || p.comebacks > 0; hasBeenAway && !hasSecondSign && falls >= fallsOfLikelyCrashes {
		change.MayCrashSince = p.unexplained[0]
	}
	return change
}

func (p *process) addRunning(at time.Time, i *sighting, isBack, followsGap bool) (change picture.Process) {
	if isBack {
		p.comebacks++
	}
	fell := noFall
	if i.CountsRequests {
		fell = p.total.add(i.total, i.hasSeriesFallen || !i.hasOldSeries || followsGap || isBack)
	}
	isRestart := (fell == beganAgain || fell != noFall && isBack) && len(p.unexplained) < 2
	if i.startedAt > 0 && p.startedAt > 0 {
		isOfLaggingReplica := i.isBehind || i.startedAt <= p.formerStart+startJitter && at.Sub(p.knownSince) < maxGap
		p.hasManyStartTimes = p.hasManyStartTimes || i.startedAt < p.startedAt-startJitter && !isOfLaggingReplica
		isRestart = i.startedAt > p.startedAt+startJitter && !p.hasManyStartTimes
	}
	p.noteStart(at, i.startedAt)

	hasFallen := fell != noFall || i.hasSeriesFallen && p.hasBeenUp && !followsGap
	change.HasFallenDoubtfully = hasFallen && !isBack && !p.awaitsFall && (!isRestart || p.startedAt == 0)
	change.IsReplaced = isRestart || fell != noFall
	p.awaitsFall = (p.awaitsFall || isRestart && p.startedAt > 0) && !i.hasSeriesFallen
	if isRestart && !i.CountsRequests {
		p.total.value = 0
	}
	p.awaitsShare = p.awaitsShare || change.IsReplaced
	if isRestart {
		change.Restarts = []time.Time{at}
	} else if fell != noFall {
		p.unexplained = append(p.unexplained, at)
	}
	// A process that lives for seconds has no time to climb, but scrapes fail while it is away.
	if p.startedAt == 0 && p.comebacks >= 2 && !p.total.keepsGrowing() {
		change.Restarts = append(p.unexplained, change.Restarts...)
		p.unexplained = nil
	}
	return change
}

// noteStart tells a successor from a worker beside the known process, which has started before either was seen.
func (p *process) noteStart(at time.Time, startedAt float64) {
	if startedAt > p.startedAt+startJitter {
		if startedAt > unixSeconds(p.knownSince) {
			p.formerStart = p.startedAt
		}
		p.knownSince = at
	}
	p.startedAt = max(p.startedAt, startedAt)
}

// beginVersion forgets the process that the deployment has replaced.
func (p *process) beginVersion(i *sighting) {
	p.awaitsFall = p.awaitsFall || p.total.isKnown && !i.CountsRequests
	p.isOld, p.hasBeenUp = false, !i.IsDown
	p.lifeSigns = lifeSigns{total: total{isKnown: i.CountsRequests, value: i.total}}
}

// total is the sum of an instance's requests. It falls when the process restarts, but also when several processes answer
// at one address. A process that restarts climbs from zero step by step. Several processes jump, and keep growing.
type total struct {
	isKnown            bool
	value, largestStep float64 // the step is since the last fall
	firstHigh, highest float64 // the first is before the first fall
}

type fall uint8

const (
	noFall fall = iota
	beganAgain
	unexplainedFall
)

// add needs to know whether a series may have been reset: a sum also falls when series expire.
func (t *total) add(value float64, mayBeReset bool) fall {
	last, wasKnown := t.value, t.isKnown
	t.isKnown, t.value = true, value
	t.highest = max(t.highest, value)
	if !wasKnown {
		return noFall
	}
	if value >= last || !mayBeReset {
		t.largestStep = max(t.largestStep, value-last)
		return noFall
	}
	step := t.largestStep
	t.largestStep, t.firstHigh = 0, cmp.Or(t.firstHigh, last)
	if step <= last/2 && value <= min(last/2, 1.5*step) {
		return beganAgain
	}
	return unexplainedFall
}

func (t *total) keepsGrowing() bool { return t.firstHigh > 0 && t.highest > 4*t.firstHigh }
