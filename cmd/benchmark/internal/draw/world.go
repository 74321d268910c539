package draw

import (
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
	"github.com/bakewatch/bakewatch/rules"
)

// All times are seconds since the deployment began.
const (
	tick           = 5
	scrapeInterval = 15
	minute         = 60
	hour           = 60 * minute
	forever        = harness.Never

	history = 3 * hour
	// maxWatch begins at the end of the rollout. It is the bake of 30m, and time for the waits that may follow.
	maxWatch = 45 * minute
)

func duration(seconds int) rules.Duration {
	return rules.Duration(time.Duration(seconds) * time.Second)
}

type span struct{ from, until int }

var always = span{-forever, forever}

func (s span) has(t int) bool    { return t >= s.from && t < s.until }
func (s span) shift(by int) span { return span{s.from + by, s.until + by} }

// The services of every world.
const (
	watched       = "shop"
	dependency    = "payments"
	caller        = "web"
	stranger      = "search"
	otherStranger = "mail"
)

var neighbors = []string{dependency, caller, stranger, otherStranger}

const (
	earlierVersion = "0.9"
	oldVersion     = "1.0"
	newVersion     = "1.1"
)

// instance is one target of Prometheus, with one version.
type instance struct {
	job, name, version   string
	listed, routed       span   // by service discovery, and by the router
	down                 []span // a process starts at the end of each
	unready, unscraped   span
	losesHost, isSidecar bool
}

func (i *instance) runs(t int) bool {
	return i.listed.has(t) && !slices.ContainsFunc(i.down, func(s span) bool { return s.has(t) })
}

func (i *instance) serves(t int) bool { return i.routed.has(t) && !i.unready.has(t) && i.runs(t) }

// world is the script of a release: which instances run when, and what happens to their requests.
type world struct {
	Release
	instances []*instance
	rollout   rollout
	effects   []effect
	events    []rules.Deployment
	notes     []string
	labels    map[string]string // of the watched service's versions, where they differ from the names here

	usageChanges []func(*usage)
	faultAt      int // 0: it comes with the version
	lateFaultAt  int // for one that meets all instances at once

	// distracted is when the distraction shows. If it isLikeFault, a bad version could give the same series.
	distracted  span
	isLikeFault bool

	allDown, allUnready span // also for instances that start meanwhile
	unscraped           span
	goneAt              int // when a rollback has removed the new version
	lastsUntil          int // if that is later than the end of the watch
}

func newWorld(r Release) *world {
	w := &world{Release: r, goneAt: forever}
	for _, job := range neighbors {
		w.addInstance(job, oldVersion, -2*history, tick)
	}
	w.deploy()
	if r.service.isWorker {
		w.addTasks(newDice(r.seed, "tasks"))
	}
	if r.fault.apply != nil {
		r.fault.apply(w, newDice(r.seed, "fault's details"))
	}
	if r.distraction.apply != nil {
		d := newDice(r.seed, "distraction's details")
		w.distracted = r.distraction.when(w, d)
		w.notef("%s from %s", r.distraction.name, duration(w.distracted.from))
		if w.distracted.until < forever {
			w.notef("until %s", duration(w.distracted.until))
		}
		r.distraction.apply(w, d)
	}
	if r.also.apply != nil {
		w.notef("also %s", r.also.name)
		r.also.apply(w, newDice(r.seed, "change's details"))
	}
	return w
}

func (w *world) notef(format string, args ...any) {
	w.notes = append(w.notes, fmt.Sprintf(format, args...))
}

func (w *world) addInstance(job, version string, t, startTime int) *instance {
	i := &instance{
		job: job, name: fmt.Sprint(job, "-", len(w.instances)), version: version,
		listed: span{t, forever}, routed: span{t + startTime, forever}, down: []span{{t, t + startTime - tick}},
	}
	w.instances = append(w.instances, i)
	return i
}

func (w *world) serving(job string, t int) (found []*instance) {
	for _, i := range w.instances {
		if i.job == job && i.serves(t) {
			found = append(found, i)
		}
	}
	return found
}

func (w *world) endsAt() int { return max(w.lastsUntil, w.rollout.endsAt+maxWatch) }
