package pods

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/versionname"
	"github.com/bakewatch/bakewatch/rules"
)

type podID struct{ name, version string }

// pod is its series of one instant, and what earlier ones add. A time without a series is when the rule first saw it.
type pod struct {
	podID
	labels, waiting map[string]string
	isReady         bool
	wasReady        bool
	// hadSidecarLoop outlasts the loop for as long as the other containers take to recover from it.
	hadSidecarLoop bool

	startedAt, readyChangedAt, runsSince time.Time
	firstReadyAt                         time.Time // zero: the rule never saw it ready
	timeToStart, deadline                time.Duration
	// timeToCrash is the part of its start in which crashes may still stop by themselves.
	timeToCrash time.Duration

	crashes     *crashes // of the container that the series are about
	byContainer map[string]*crashes
	pullError   string // older kubelets drop it while they back off
	trouble
}

// crashes are those of one container.
type crashes struct {
	labels          map[string]string
	total, forgiven int
	clean           int           // exits with code 0 that aren't forgiven yet
	firstAt, lastAt time.Time     // the first one isn't forgiven
	lifetime        time.Duration // before the last one
	earlierLifetime time.Duration // of the run before that; 0: unknown
}

func (c *crashes) count() int { return c.total - c.forgiven }

// podSeries are the results about one pod.
type podSeries struct {
	ready, waiting, crashes rules.Sample
	seconds                 map[string]time.Duration
}

// isCount is false for NaN too.
func isCount(value float64) bool { return value >= 0 && value < 1e9 }

func groupByPod(got []rules.QueryResult) map[string]*podSeries {
	byName := map[string]*podSeries{}
	for result := range secondsResult + 1 {
		for _, s := range got[result].Samples {
			switch p := byName[s.Labels["pod"]]; {
			case !isCount(s.Value):
			case result == readyResult:
				byName[s.Labels["pod"]] = &podSeries{ready: s, seconds: map[string]time.Duration{}}
			case p == nil:
			case result == secondsResult:
				p.seconds[s.Labels["of"]] = time.Duration(s.Value * float64(time.Second))
			case result == waitingResult && s.Value > 0:
				p.waiting = s
			case result == crashesResult && s.Value > p.crashes.Value:
				p.crashes = s
			}
		}
	}
	return byName
}

// timeOf returns the zero time if there is no such series.
func (s *podSeries) timeOf(what string, now time.Time) time.Time {
	if age, isKnown := s.seconds[what]; isKnown {
		return now.Add(-age)
	}
	return time.Time{}
}

func (e *evidence) read(got []rules.QueryResult) {
	before := e.pods
	e.pods, e.own, e.earlier, e.evicted = map[podID]*pod{}, nil, nil, nil
	for name, s := range groupByPod(got) {
		id := podID{name, s.ready.Labels["version"]}
		p := before[id]
		if p == nil || s.timeOf("age", e.at).Sub(p.startedAt) > time.Second { // a StatefulSet uses the name again
			p = &pod{podID: id, byContainer: map[string]*crashes{}}
		}
		e.pods[id] = p
		e.update(p, s)
		e.addToGroup(p)
	}
	e.learnStart()
	for _, group := range [][]*pod{e.own, e.earlier, e.evicted} {
		slices.SortFunc(group, func(a, b *pod) int { return strings.Compare(a.name, b.name) })
		for _, p := range group {
			p.timeToCrash = max(p.timeToStart, course.TimeToStart(e.longestCrashingStart))
			p.timeToStart = max(p.timeToStart, course.TimeToStart(e.longestStart))
			e.forgiveCrashes(p)
			p.trouble = e.findTrouble(p)
			p.hadSidecarLoop = p.symptom != "" && (p.hadSidecarLoop || p.labels["sidecar"] != "" && p.hasCrashed() && p.isLasting)
		}
	}
	e.rememberEarlierPods()
	e.readNeighbors(got)
	e.downSince = e.findDowntime()
	if e.downSince.IsZero() {
		e.servedAt = e.at
	} else {
		e.downAt = e.at
	}
}

func (e *evidence) addToGroup(p *pod) {
	switch isOwn := versionname.IsSameDeployment(p.version, e.version); {
	case p.waiting["reason"] == evicted:
		if isOwn && p.readyChangedAt.After(e.deployedAt) && e.at.Sub(p.readyChangedAt) < maxCrashGap {
			e.evicted = append(e.evicted, p)
		}
	case isOwn:
		e.own = append(e.own, p)
		if e.firstStartAt.IsZero() || p.startedAt.Before(e.firstStartAt) {
			e.firstStartAt = p.startedAt
		}
	case e.previous == "" || p.version == "" || versionname.IsSameDeployment(p.version, e.previous):
		e.earlier = append(e.earlier, p)
		e.learnExits(p)
	}
}

// learnStart goes by the previous version's pods. It keeps the longest start so far, because the rollout deletes them.
func (e *evidence) learnStart() {
	for _, p := range e.earlier {
		ranBeforeCrash := p.crashes.lifetime >= e.patience/2 // that run would count as a part of its start
		took := cmp.Or(p.firstReadyAt, p.readyChangedAt).Sub(p.startedAt)
		if !p.isReady || ranBeforeCrash || took > picture.MaxDowntime { // a blip after days may be all that is known
			continue
		}
		e.longestStart = max(e.longestStart, took)
		if p.crashes.total > 0 {
			e.longestCrashingStart = max(e.longestCrashingStart, took)
		}
	}
}

func (e *evidence) update(p *pod, s *podSeries) {
	if isReady := s.ready.Value > 0; isReady != p.isReady || p.startedAt.IsZero() {
		p.isReady, p.readyChangedAt = isReady, e.at
	}
	if p.waiting != nil {
		p.runsSince = e.at
	}
	p.labels, p.waiting = s.ready.Labels, s.waiting.Labels
	p.startedAt = cmp.Or(s.timeOf("age", e.at), p.startedAt, e.at)
	p.readyChangedAt = cmp.Or(s.timeOf("readiness", e.at), p.readyChangedAt)
	p.timeToStart = max(e.patience, e.warmUp, s.seconds["probe"])
	p.deadline = s.seconds["deadline"]
	if p.isReady && !p.wasReady {
		p.firstReadyAt = p.readyChangedAt
	}
	p.firstReadyAt = cmp.Or(s.timeOf("first readiness", e.at), p.firstReadyAt)
	container := p.labels["container"]
	c := cmp.Or(p.byContainer[container], &crashes{})
	if total := int(s.crashes.Value); total > c.total {
		lastAt := cmp.Or(s.timeOf("crash", e.at), e.at)
		lifetime, isKnown := s.seconds["lifetime"]
		if !isKnown {
			lifetime = lastAt.Sub(latest(p.runsSince, p.startedAt))
		}
		c.labels, c.earlierLifetime = s.crashes.Labels, c.lifetime
		if c.endedCleanly() {
			c.clean += total - c.total
		}
		c.total, c.lastAt, c.lifetime = total, lastAt, lifetime
	}
	if s.crashes.Labels["probe"] != "" { // its Event may come after the crash
		c.labels = s.crashes.Labels
	}
	p.crashes, p.byContainer[container] = c, c
	p.runsSince = cmp.Or(s.timeOf("run", e.at), latest(p.runsSince, p.startedAt, c.lastAt))
	p.wasReady = p.wasReady || p.isReady || p.readyChangedAt.Sub(p.startedAt) > e.patience/4
}

// forgiveCrashes leaves out those from before the deployment, and those at the start that have stopped. It needs no
// history for that, which a restart of the daemon would lose.
func (e *evidence) forgiveCrashes(p *pod) {
	c := p.crashes
	if e.exitedAsUsual(p) {
		c.forgiven, c.clean = min(c.total, c.forgiven+c.clean), 0
	}
	lastRunAt := c.lastAt.Add(-c.lifetime)
	haveStopped := p.isReady && !e.mayCrashAgain(p)
	wereAllEarly := c.lastAt.Sub(p.startedAt) < p.timeToCrash || c.lastAt.Before(e.deployedAt)
	wereOthersEarly := lastRunAt.Sub(p.startedAt) < min(p.timeToCrash, c.lifetime/2) || lastRunAt.Before(e.deployedAt)
	switch {
	case c.count() == 0:
		c.firstAt = time.Time{}
	case guard.EarlyCrashes.Applies(wereAllEarly && haveStopped):
		c.forgiven, c.firstAt = c.total, time.Time{}
	case guard.EarlyCrashes.Applies(wereOthersEarly && c.lifetime > e.patience): // only the last one counts
		c.forgiven, c.firstAt = c.total-1, c.lastAt
	case c.firstAt.IsZero() && c.count() == 1:
		c.firstAt = c.lastAt
	case c.firstAt.IsZero(): // the kubelet restarts at once, and then waits for 10s, 20s, 40s and so on
		c.firstAt = latest(p.startedAt, lastRunAt.Add(-10*time.Second*(1<<min(c.count()-2, 5)-1)))
	}
}

func latest(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }
