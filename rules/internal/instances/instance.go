package instances

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

// instance is one target. It keeps its address if a deployment replaces its process.
type instance struct {
	course.Life
	isAdded        bool // it appeared with the deployment, or later
	role           role
	since          time.Time // when it appeared, or got its role
	wasUpBefore    bool
	wasDownBefore  bool // and ever since
	countsRequests bool

	firstUpAt time.Time // in its role
	downSince time.Time // zero: it is up
	// While it is down, Kubernetes may know that it is ready, or that it has crashed or lacks its image.
	isReady, isFailing bool

	isShared       bool // by several processes
	run            *run
	runsSince      time.Time
	restarts       []death   // without the deployment's own
	doubtfulFallAt time.Time // the last one that neither a start time nor a failed scrape showed to be a restart
	mayCrashSince  time.Time // zero: such falls don't look like crashes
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
	i.countsRequests = i.countsRequests || now.CountsRequests
	i.isReady = now.PodState == picture.PodReady
	i.isFailing = now.IsDown && (i.isFailing || now.PodState == picture.PodFailing)
	i.addProcess(at, i.timeDown(previous), now.Process)

	isVersion := now.Version == picture.ThisVersion
	switch {
	case now.Version == picture.OtherVersion:
		i.role = roleOther
	case !i.hasVersion() && (isVersion || !labelsTell && now.Process.IsReplaced):
		i.beginVersion(previous)
	case labelsTell && now.CountsRequests && !isVersion:
		i.role = roleUnknown
	}

	if !now.IsDown {
		i.markUp(at, now.Process.StartedAt)
	} else if i.isUp() || now.PodState == picture.PodInitializing {
		i.downSince = previous
	}
}

func (i *instance) markUp(at, startedAt time.Time) {
	if !i.hasBeenUp() {
		i.firstUpAt, i.runsSince = at, at
		// It may have run before its deployment was announced.
		if unseen := i.since.Sub(startedAt); i.isUp() && unseen > 0 && unseen <= rules.MaxDeployAnnouncementDelay {
			i.runsSince = at.Add(-unseen)
		}
	}
	i.downSince = time.Time{}
	i.wasDownBefore = false
}

func (i *instance) addProcess(at time.Time, downtime time.Duration, p picture.Process) {
	i.isShared, i.mayCrashSince = p.IsShared, p.MayCrashSince
	if p.HasFallenDoubtfully {
		i.doubtfulFallAt = at
	}
	for _, restartedAt := range p.Restarts {
		i.restarts = append(i.restarts, i.deathAt(restartedAt, downtime))
		i.runsSince = later(i.runsSince, restartedAt)
	}
	i.restarts = slices.DeleteFunc(i.restarts, func(d death) bool { return p.HasManyStartTimes || at.Sub(d.at) > memory })
	slices.SortFunc(i.restarts, func(a, b death) int { return a.at.Compare(b.at) })
}

func (i *instance) deathAt(at time.Time, downtime time.Duration) death {
	return death{at: at, uptime: max(0, at.Sub(cmp.Or(i.runsSince, i.since))-downtime), downtime: downtime}
}

// beginVersion forgets the earlier process, and the restart that replaced it.
func (i *instance) beginVersion(since time.Time) {
	i.role, i.since = roleVersion, since
	i.firstUpAt = time.Time{}
	i.doubtfulFallAt, i.mayCrashSince = time.Time{}, time.Time{}
	i.restarts = nil
}

// forgiveStart forgets crashes at the start once they have stopped, as when a dependency wasn't up yet.
func (i *instance) forgiveStart(at time.Time, timeToStart, calm time.Duration) {
	last := i.lastRestart()
	wereAtStart := !last.IsZero() && last.Sub(i.since) <= timeToStart
	haveStopped := i.isUp() && at.Sub(last) >= calm
	if guard.EarlyCrashes.Applies(wereAtStart && haveStopped) {
		i.restarts = nil
	}
}

// noteLoss marks a restart that is near the last step in which users lost requests.
func (i *instance) noteLoss(lostAt time.Time, interval time.Duration) {
	for k, d := range i.restarts {
		if before := d.at.Sub(lostAt); before >= -interval && before <= d.downtime+interval {
			i.restarts[k].hasLostRequests = true
		}
	}
}

func (i *instance) firstRestart() time.Time {
	if len(i.restarts) == 0 {
		return time.Time{}
	}
	return i.restarts[0].at
}

func (i *instance) lastRestart() time.Time {
	if len(i.restarts) == 0 {
		return time.Time{}
	}
	return i.restarts[len(i.restarts)-1].at
}

func (i *instance) timeDown(at time.Time) time.Duration {
	if i.isUp() {
		return 0
	}
	return at.Sub(i.downSince)
}

func (i *instance) isUp() bool       { return i.downSince.IsZero() }
func (i *instance) serves() bool     { return i.isUp() && i.countsRequests }
func (i *instance) hasBeenUp() bool  { return !i.firstUpAt.IsZero() }
func (i *instance) hasVersion() bool { return i.role == roleVersion }
func (i *instance) isStarting() bool { return !i.hasBeenUp() || !i.hasVersion() }

// place is what it shares with its sidecars.
func (i *instance) place() string { return cmp.Or(i.Pod, i.Host) }
