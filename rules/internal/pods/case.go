package pods

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

// claim is what the last breach is about.
type claim struct {
	pods     []*pod // empty: Kubernetes creates none
	since    time.Time
	obstacle course.Obstacle
	isOnePod bool
}

// first returns the pod whose trouble is the oldest.
func first(pods []*pod) *pod {
	return slices.MinFunc(pods, func(a, b *pod) int { return a.since.Compare(b.since) })
}

// Testify implements guard.Witness.
func (e *evidence) Testify(c *guard.Case) {
	failing := e.claim.pods
	c.Measure, c.Start.Obstacle = picture.InstancesDown, e.claim.obstacle
	if len(failing) > 0 {
		if first(failing).hasCrashed() {
			c.Measure = picture.Crashes
		}
		e.addInstances(c)
	}
	if len(failing) > 0 && e.claim.obstacle != ofCluster {
		c.Loss.AreSidecars = all(failing, func(p *pod) bool { return p.labels["sidecar"] != "" || p.hadSidecarLoop })
		c.Course, c.Restarts = e.findCourse(), e.findRestarts()
		e.addStart(&c.Start)
		e.addEarlierPods(c)
		e.addNeighbors(c)
	}
	c.Loss.IsOnePod = e.claim.isOnePod
	c.Start.Served = e.findServed(c)
}

// addInstances leaves out the pods with other trouble: they are neither affected nor fine.
func (e *evidence) addInstances(c *guard.Case) {
	for _, p := range e.own {
		i := course.Instance{
			Name: p.name, Host: p.labels["node"], IsHostGone: p.waiting["reason"] == "NodeNotReady",
			StartedAt: p.startedAt, Level: picture.Level{Count: 1},
		}
		switch {
		case e.isClaimed(p.symptom):
			i.Level.Sum, i.Since = 1, p.since
		case p.crashes.count() > 0 && c.Measure == picture.Crashes:
			i.Level.Sum = 1
		case p.symptom != "":
			continue
		}
		c.Instances = append(c.Instances, i)
		c.Now = c.Now.Plus(i.Level)
	}
}

func (e *evidence) isClaimed(s symptom) bool {
	return slices.ContainsFunc(e.claim.pods, func(p *pod) bool { return p.symptom.family() == s.family() })
}

// findCourse counts clean minutes only if the pods lost their health together. A leak grows from the start, and a pod that
// runs well between its crashes is in no outage.
func (e *evidence) findCourse() (found course.Course) {
	failing, oldest := e.claim.pods, first(e.claim.pods)
	found.FirstAt = e.claim.since
	if all(failing, e.hasOutlivedCrash) {
		found.EndedAt = oldest.crashes.lastAt
	}
	isOwnDoing := oldest.symptom == outOfMemory || oldest.hasCrashed() && oldest.crashes.count() > 1 && oldest.crashes.lifetime > 2*e.patience
	isTogether := all(failing, func(p *pod) bool { return p.since.Sub(oldest.since) <= likeOnset || p.startedAt.After(oldest.since) })
	if isOwnDoing || !isTogether || !oldest.wasReady {
		return found
	}
	found.TurnedUnready = oldest.symptom == unready && !slices.ContainsFunc(failing, (*pod).hasCrashed)
	if found.TurnedUnready || !e.failsAtStart(oldest) {
		found.Clean = max(0, oldest.since.Sub(latest(oldest.startedAt, oldest.firstReadyAt, e.deployedAt, e.rollout.StageStartedAt)))
	}
	return found
}

// findRestarts is about the pod with the shortest run. Memory that runs out is never occasional.
func (e *evidence) findRestarts() guard.Restarts {
	if !all(e.claim.pods, func(p *pod) bool { return p.symptom == crashing && p.crashes.count() > 1 }) {
		return guard.Restarts{}
	}
	c := slices.MinFunc(e.claim.pods, func(a, b *pod) int { return cmp.Compare(a.crashes.lifetime, b.crashes.lifetime) }).crashes
	return guard.Restarts{
		Most: c.count(), Uptime: max(c.lifetime, c.earlierLifetime),
		AreAtSameAge: (c.lifetime - c.earlierLifetime).Abs().Seconds() <= sameAge*c.lifetime.Seconds(),
		LoseNothing:  len(e.own) > 1 && e.downAt.Before(e.claim.since),
	}
}

func (e *evidence) hasOutlivedCrash(p *pod) bool {
	return p.hasCrashed() && p.isReady && e.at.Sub(p.runsSince) > p.crashes.lifetime*3/2+e.patience/4
}

// failsAtStart allows for a pod without a probe, which is ready as soon as it runs.
func (e *evidence) failsAtStart(p *pod) bool {
	return !p.wasReady || p.symptom != unready && p.since.Sub(p.startedAt) < e.patience/2
}

func (e *evidence) addStart(s *course.Start) {
	failing := e.claim.pods
	s.IsPending = all(failing, func(p *pod) bool { return p.symptom.isOfStart() && p.crashes.count() == 0 })
	s.Deadline = min(failing[0].deadline, maxDeadline)

	isOneFine := slices.ContainsFunc(e.own, func(p *pod) bool { return p.symptom == "" })
	neverRan := all(failing, func(p *pod) bool { return !p.wasReady && !p.hasCrashed() })
	cameLater := all(failing, func(p *pod) bool { return p.symptom != outOfMemory && e.rollout.HasEndedBy(p.startedAt) })
	s.HasSucceeded = isOneFine && neverRan || cameLater && !e.rollout.HasEndedBy(e.firstStartAt)
}

func (e *evidence) findServed(c *guard.Case) course.Served {
	getsUsers := slices.ContainsFunc(e.claim.pods, func(p *pod) bool { return p.wasReady })
	switch {
	case !e.downSince.IsZero():
		return course.NoneServed
	case e.doesEarlierServe() && !getsUsers && !c.Scale().Suffers(cmp.Or(c.Before.Level, c.Old.Level)):
		return course.AllServed
	}
	return course.SomeServed
}

// Downtime says since when no pod of any version is ready, and how long a start may take if that is the reason.
func (e *evidence) Downtime() (since time.Time, usual time.Duration) {
	if all(e.own, func(p *pod) bool { return p.symptom.isOfStart() }) {
		usual = e.longestStart
	}
	return e.downSince, usual
}

// findDowntime takes no pods at all for a workload that is scaled to zero, unless Kubernetes refuses to create them.
func (e *evidence) findDowntime() (since time.Time) {
	if e.problem == failedCreate {
		since = e.at
	}
	for _, p := range e.pods {
		if p.isReady || e.restsAsUsual(p) {
			return time.Time{}
		}
		if p.waiting["reason"] != evicted {
			since = latest(since, p.readyChangedAt, e.servedAt)
		}
	}
	if since.IsZero() {
		return since
	}
	return cmp.Or(e.downSince, since)
}
