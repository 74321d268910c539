package instances

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

// Onset implements rules.OnsetDetector.
func (e *targetEvidence) Onset() (time.Time, bool) {
	switch {
	case e.crashes != nil:
		return e.crashes.first, true
	case e.replaced != nil:
		return e.replaced.first, true
	case e.outage.last != nil:
		return e.outage.last.Since, true
	}
	return time.Time{}, false
}

// Testify implements guard.Witness. It also tells of instances that are down too briefly for a breach.
func (e *targetEvidence) Testify(c *guard.Case) {
	if e.replaced != nil {
		e.testifyReplacements(c)
		return
	}
	if e.crashes == nil {
		e.outage.testify(c, e.config)
		return
	}
	r := e.crashes
	c.Measure, c.Restarts = picture.Crashes, r.Restarts
	e.describeInstances(c, e.version, func(i *instance) time.Time { return cmp.Or(i.firstRestart(), i.mayCrashSince, i.downSince) })
	c.Loss.AreSidecars = !r.of.has(e.isMain)
	c.Old.Level = e.others.level(func(i *instance) bool { return len(i.restarts) > 1 || e.failsToStart(i) })
	c.Before.Level = e.crashingBefore
	hasOutlivedRuns := e.at.Sub(r.last) > 2*r.Uptime+e.patience/2
	if r.areLoop && hasOutlivedRuns && r.of.all((*instance).isUp) {
		c.Course.EndedAt = r.last
	}
}

// describeInstances leaves out sidecars, which would seem to be instances that do well.
func (e *targetEvidence) describeInstances(c *guard.Case, all group, onsetOf func(*instance) time.Time) {
	for _, i := range all {
		one := course.Instance{Name: i.Label(), Host: i.Host, StartedAt: i.firstUpAt, Since: onsetOf(i), IsHostGone: e.isHostGone(i)}
		one.Level.Count = 1
		if !one.Since.IsZero() {
			one.Level.Sum = 1
		} else if !e.isMain(i) {
			continue
		}
		c.Instances = append(c.Instances, one)
		c.Now = c.Now.Plus(one.Level)
	}
}

// isMain is false for one that counts no requests beside one that does.
func (e *targetEvidence) isMain(i *instance) bool {
	return i.countsRequests || !e.servingPlaces[i.place()]
}

// describeOutage returns nil if no instance of the version is down.
func (e *targetEvidence) describeOutage() *guard.Case {
	all := slices.Concat(e.version, e.evicted)
	down := all.where(func(i *instance) bool { return !i.isUp() })
	if len(down) == 0 {
		return nil
	}
	c := &guard.Case{}
	e.describeInstances(c, all, func(i *instance) time.Time { return i.downSince })
	c.Loss.AreServing = e.witness.seesUnscrapedWork() || down.has(func(i *instance) bool { return i.isReady && !e.isHostGone(i) })
	c.Loss.AreSidecars = !down.has(e.isMain)
	if !c.Loss.AreSidecars {
		down = down.where(e.isMain)
	}
	c.Since = findOnset(down)
	if fallen := down.where(func(i *instance) bool { return !e.isPending(i) }); len(fallen) > 0 && c.Now.Mean() == 1 {
		c.Since = findOnset(fallen) // a rollout that goes on during an outage doesn't date it anew
	}
	c.Start.Served = e.findServed(c.Loss)
	c.Start.UsualGap = e.usualGap(e.config, e.at.Sub(c.Since))
	if !down.has(func(i *instance) bool { return i.isFailing }) {
		c.Start.IsPending = down.all(e.isPending) && !e.version.has(func(i *instance) bool { return len(i.restarts) > 0 })
		c.Course.Clean = course.TimeClean(e.rollout, e.findCalmSince(down), c.Since)
	}
	if down.all(e.isPending) {
		e.compareStarts(c)
	} else {
		e.compareRunning(c, down)
	}
	return c
}

// findOnset takes the middle one, because a single instance may have been lost long before the others.
func findOnset(down group) time.Time {
	byOnset := slices.SortedFunc(slices.Values(down), func(a, b *instance) int { return a.downSince.Compare(b.downSince) })
	return byOnset[len(byOnset)/2].downSince
}

// isPending also takes an instance that went down to get the version in place.
func (e *targetEvidence) isPending(i *instance) bool {
	return !i.hasBeenUp() || !i.hasVersion() && !e.isAfterRollout(i.downSince)
}

// findCalmSince returns since when the version has run without a restart of these instances; zero: it never ran.
func (e *targetEvidence) findCalmSince(down group) time.Time {
	since := e.firstUpAt
	if since.IsZero() && !e.labelsTell && !e.version.has((*instance).hasVersion) { // the deployment replaced no process
		since = e.rollout.EndedAt
	}
	for _, i := range down {
		since = later(since, i.lastRestart())
	}
	return since
}

func (e *targetEvidence) findServed(loss guard.Loss) course.Served {
	// Old instances end as soon as new ones are ready, which the next scrape shows only later.
	doOldServe := e.at.Sub(e.oldUpAt) <= e.patience/2
	switch {
	case loss.AreServing:
		return course.SomeServed
	case doOldServe && !e.witness.seesFailures():
		return course.AllServed
	case doOldServe, e.version.where(e.isMain).has((*instance).isUp):
		return course.SomeServed
	}
	return course.NoneServed
}

// compareStarts takes no old instance that just keeps running for a control, because it needn't start.
func (e *targetEvidence) compareStarts(c *guard.Case) {
	c.Old.Level = e.others.where(func(i *instance) bool { return i.isAdded }).level(e.failsToStart)
	if e.downBefore.Mean() == 1 { // a part may be ports without metrics
		c.Before.Level = e.downBefore
	}
}

func (e *targetEvidence) failsToStart(i *instance) bool {
	return i.isAdded && i.role == roleOther && !i.hasBeenUp() && i.timeDown(e.at) >= e.patience/2
}

// compareRunning leaves out old instances that the rollout may have ended.
func (e *targetEvidence) compareRunning(c *guard.Case, down group) {
	together := 2 * e.interval
	fellWithThem := func(old *instance) bool {
		return !old.isUp() && down.has(func(i *instance) bool {
			return old.downSince.Sub(i.downSince).Abs() <= together && old.downSince.Sub(i.since) > together
		})
	}
	fails := func(old *instance) bool { return fellWithThem(old) || e.failsToStart(old) || len(old.restarts) > 1 }
	c.Old.Level = e.others.where(func(old *instance) bool { return old.serves() || fails(old) }).level(fails)
	if c.Old.Level.Sum == 0 {
		c.Old.New = c.Now
	}
	c.Course.MayBeEvicted = c.Now.Mean() < 1
	if c.Start.Served == course.AllServed {
		c.Start.Served = course.SomeServed
	}
}

// HasOnlyFailedScrapes reports whether no process keeps restarting, and no proxy sees harm.
func (e *targetEvidence) HasOnlyFailedScrapes() bool {
	return e.crashes == nil && e.replaced == nil && e.witness.describeHarm() == "" && !e.version.has(func(i *instance) bool { return len(i.restarts) > 1 })
}
