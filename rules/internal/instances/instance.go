package instances

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/picture"
)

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

	isShared       bool        // by several processes
	restarts       []time.Time // without the deployment's own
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
func (i *instance) add(at, previous time.Time, now *picture.Instance, labelsTell bool) {
	i.seenAt, i.countsRequests = at, i.countsRequests || now.CountsRequests
	i.isReady = now.PodState == picture.PodReady
	if !now.IsDown {
		i.downSince, i.hasBeenUp, i.wasDownBefore = time.Time{}, true, false
	} else if i.downSince.IsZero() || now.PodState == picture.PodInitializing {
		i.downSince = previous
	}
	i.addProcess(at, now.Process)
	switch isVersion := now.Version == picture.ThisVersion; {
	case now.Version == picture.OtherVersion:
		i.role = roleOther
	case i.role != roleVersion && (isVersion || !labelsTell && now.Process.IsReplaced):
		i.beginVersion(previous, now)
	case labelsTell && now.CountsRequests && !isVersion:
		i.role = roleUnknown
	}
}

func (i *instance) addProcess(at time.Time, p picture.Process) {
	i.isShared = p.IsShared
	if p.HasFallenDoubtfully {
		i.doubtfulFallAt = at
	}
	i.restarts = slices.DeleteFunc(append(i.restarts, p.Restarts...), func(t time.Time) bool { return p.HasManyStartTimes || at.Sub(t) > memory })
	slices.SortFunc(i.restarts, time.Time.Compare)
}

// beginVersion forgets the earlier process, and the restart that replaced it.
func (i *instance) beginVersion(since time.Time, now *picture.Instance) {
	i.role, i.since, i.hasBeenUp = roleVersion, since, !now.IsDown
	i.restarts, i.doubtfulFallAt = nil, time.Time{}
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
