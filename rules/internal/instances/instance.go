package instances

import (
	"slices"
	"time"
)

// reading is what Prometheus has of one instance at one instant.
type reading struct {
	host, pod               string
	podState                podState
	isDown                  bool
	startedAt               float64 // in Unix seconds; 0: unknown
	requests                float64
	resets                  float64 // of one of its series, in the last minutes
	hasRequests, followsGap bool
	isVersion, isOtherOnes  bool // labels say so; neither: they don't tell
}

// instance is one target. It keeps its address if a deployment replaces its process.
type instance struct {
	name, host, pod string
	isNew           bool // it appeared with the deployment, or later
	role            role
	since           time.Time // when it appeared, or got its role
	seenAt          time.Time
	downSince       time.Time // zero: it is up
	hasBeenUp       bool      // in its role
	wasUpBefore     bool
	isReady         bool // although it is down
	wasDownBefore   bool // and ever since
	countsRequests  bool

	startedAt      float64
	isSeveral      bool // start times went back and forth
	counter        counter
	resets         float64
	comebacks      int         // after failed scrapes
	restarts       []time.Time // without the deployment's own
	unexplained    []time.Time // falls of the counter
	doubtfulFallAt time.Time   // the last one that neither a start time nor a failed scrape showed to be a restart
}

type role uint8

const (
	roleUnknown role = iota // it may be waiting for the version
	roleVersion
	roleOther // it has another version, and will keep it
)

// memory is how long restarts count.
const memory = 30 * time.Minute

// add also notices when the instance gets the version: its labels say so or, if they cannot, its process was replaced.
func (i *instance) add(at, previous time.Time, r reading, labelsTell bool) {
	i.seenAt, i.countsRequests = at, i.countsRequests || r.hasRequests
	if i.isReady = r.podState == podReady; r.isDown && i.downSince.IsZero() || r.podState == podInitializing {
		i.downSince = previous
	}
	hasFallen := false
	if !r.isDown {
		hasFallen = i.addProcess(at, r)
		i.downSince, i.hasBeenUp, i.wasDownBefore = time.Time{}, true, false
	}
	switch {
	case r.isOtherOnes:
		i.role = roleOther
	case i.role != roleVersion && (r.isVersion || !labelsTell && hasFallen):
		i.beginVersion(previous, r)
	case labelsTell && r.hasRequests && !r.isVersion:
		i.role = roleUnknown
	}
	isOld := func(t time.Time) bool { return at.Sub(t) > memory }
	i.restarts, i.unexplained = slices.DeleteFunc(i.restarts, isOld), slices.DeleteFunc(i.unexplained, isOld)
}

// beginVersion forgets the earlier process, and the restart that replaced it.
func (i *instance) beginVersion(since time.Time, r reading) {
	i.role, i.since, i.hasBeenUp = roleVersion, since, !r.isDown
	i.restarts, i.unexplained, i.comebacks, i.isSeveral, i.doubtfulFallAt = nil, nil, 0, false, time.Time{}
	i.counter = counter{isKnown: r.hasRequests, value: r.requests}
}

// startJitter is by how many seconds the start time of one process can vary.
const startJitter = 1.5

// addProcess reports whether another process answered than the last time.
func (i *instance) addProcess(at time.Time, r reading) bool {
	isBack, fall := !i.downSince.IsZero() && i.hasBeenUp, noFall
	if isBack {
		i.comebacks++
	}
	if r.hasRequests {
		fall = i.counter.add(r.requests, r.resets > 0 || r.followsGap || isBack)
	}
	isRestart := (fall == beganAgain || fall != noFall && isBack) && len(i.unexplained) < 2
	if r.startedAt > 0 && i.startedAt > 0 {
		if r.startedAt < i.startedAt-startJitter {
			i.isSeveral, i.restarts = true, nil
		}
		isRestart = r.startedAt > i.startedAt+startJitter && !i.isSeveral
	}
	i.startedAt = max(i.startedAt, r.startedAt)
	hasSeriesFallen := fall != noFall || r.resets > i.resets && i.hasBeenUp && !r.followsGap
	if i.resets = r.resets; hasSeriesFallen && !isBack && (!isRestart || i.startedAt == 0) {
		i.doubtfulFallAt = at
	}
	switch {
	case isRestart:
		i.restarts = append(i.restarts, at)
	case fall != noFall:
		i.unexplained = append(i.unexplained, at)
	}
	// A process that lives for seconds has no time to climb, but scrapes fail while it is away.
	if i.startedAt == 0 && i.comebacks >= 2 && !i.counter.keepsGrowing() {
		i.restarts, i.unexplained = append(i.restarts, i.unexplained...), nil
		slices.SortFunc(i.restarts, time.Time.Compare)
	}
	return isRestart || fall != noFall
}

// forgiveStart forgets crashes at the start once they have stopped, as when a dependency wasn't up yet.
func (i *instance) forgiveStart(at time.Time, timeToStart, calm time.Duration) {
	if last := i.lastRestart(); i.downSince.IsZero() && last.Sub(i.since) <= timeToStart && at.Sub(last) >= calm {
		i.restarts = nil
	}
}

func (i *instance) lastRestart() time.Time {
	if len(i.restarts) == 0 {
		return time.Time{}
	}
	return i.restarts[len(i.restarts)-1]
}

func (i *instance) timeDown(at time.Time) time.Duration {
	if i.downSince.IsZero() {
		return 0
	}
	return at.Sub(i.downSince)
}

func (i *instance) hasSeveralProcesses() bool {
	return len(i.unexplained) >= 6 || len(i.unexplained) >= 3 && (i.startedAt > 0 || i.counter.keepsGrowing())
}
