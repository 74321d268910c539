package draw

import (
	"fmt"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/internal/paging"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	day = 24 * hour
	// maxInstancesOfDays keeps the samples of several days in memory.
	maxInstancesOfDays = 4
	// lastLife gives a bad version the time to be found, and its rollback to end.
	lastLife = 30 * minute
)

// Days is a service and a run of its releases, minutes to a day apart.
type Days struct {
	seed          uint64
	service       service
	past          int  // seconds of samples before the first release
	isFirstKnown  bool // the version before the first release has passed
	hasFlakyPager bool
	versions      []version
	// skipsRedeployment lets the next build follow an acceptance at once.
	skipsRedeployment bool
	chatFilter        paging.Filter
	keepsJournal      bool
}

// intent says why a version is released.
type intent string

const (
	feature    intent = "healthy"
	purpose    intent = "changed"
	mistake    intent = "bad"
	workingFix intent = "fix"
	failingFix intent = "failing-fix"
)

// version is one release of Days. Its times count from the end of its rollout.
type version struct {
	name    string
	intent  intent
	fault   fault
	faultOf string // the version that brought the fault
	fixes   string // as its event says
	// distraction is also a change that is made on purpose.
	distraction    distraction
	distracted     span
	changeOf       string // the version that brought a change which people accept
	life           int    // until the next release
	daemonDown     span
	arePeopleAwake bool
	twist
}

func (v version) isBad() bool { return v.intent == mistake || v.intent == failingFix }

var (
	// Only people can roll these back, so they often stay live.
	refusalFault = fault{name: "refusals", apply: refuseHalf}
	leakFault    = fault{name: "handle-leak", apply: leakHandles}

	plainFaultsOfDays = []fault{errorFault, errorFault, slowFault, crashFault}
	faultsOfDays      = append([]fault{refusalFault, leakFault}, plainFaultsOfDays...)

	droppedRoute  = distraction{name: "dropped-route", apply: dropRoute}
	meantSlowdown = distraction{name: "meant-slowdown", symptoms: []symptom{slow}, apply: harmNewVersion}
	changes       = append(findDistractions("few-milliseconds", "renamed-route"), droppedRoute, meantSlowdown)

	// longOutage outlasts the watch.
	longOutage = distraction{name: "long-outage", symptoms: failingOrSlow, apply: harmDependency}
	outages    = append(findDistractions("dependency", "shared-outage", "unseen-outage", "blip", "load", "trouble-elsewhere"), longOutage)
)

func findDistractions(names ...string) []distraction {
	return slices.DeleteFunc(slices.Concat(distractions, twins), func(d distraction) bool { return !slices.Contains(names, d.name) })
}

func harmNewVersion(w *world, _ dice) { w.harm(watched, always, w.trouble, onNew) }
func dropRoute(w *world, _ dice)      { w.changeSlowRoute(onNew, func(f *flow) { f.rate = 0 }) }

func refuseHalf(w *world, _ dice) {
	w.change(watched, always, func(f *flow) {
		if f.isNew && f.route.hasUsers() {
			f.refused, f.refusal = 0.5, "429"
		}
	})
}

// office has users for 14 hours a day. They come and go within an hour.
func office() recording {
	const open, ramp = 14 * hour, hour
	r := recording{Name: "office"}
	for t := 0; t < day; t += minute {
		r.Percents = append(r.Percents, 100*float64(max(0, min(ramp, t, open-t)))/ramp)
	}
	return r
}

// NewDays draws four to six releases. The last is plainly bad, so that its rollback shows the target.
func NewDays(seed uint64) Days {
	d := newDice(seed, "days")
	s := drawService(d)
	for !starts(s) || !steadyParts(s) || s.instances > maxInstancesOfDays || s.strategy == rules.StrategyCanary {
		s = drawService(d)
	}
	s.drawDetails(d)
	s.shape, s.hasEarlierRelease = steady, false
	days := Days{seed: seed, service: s, past: history, isFirstKnown: !s.hasVersions || d.chance(0.5)}
	if d.chance(0.3) {
		days.past += 2 * day
		days.service.shape = office()
		days.service.shapeOffset = (days.past + d.seconds(0, day)) / minute
	}
	var last version
	for range 3 + d.IntN(3) {
		last = drawVersion(d, days.nextName(), last)
		days.versions = append(days.versions, last)
	}
	name := days.nextName()
	days.versions = append(days.versions, version{
		name: name, intent: mistake, fault: pick(d, plainFaultsOfDays...), faultOf: name, distraction: noDistraction, life: lastLife,
	})
	return days
}

func (d Days) nextName() string { return fmt.Sprint("1.", len(d.versions)+1) }

func drawVersion(d dice, name string, before version) version {
	v := version{name: name, intent: pick(d, feature, feature, purpose, mistake), fault: noFault, distraction: noDistraction, arePeopleAwake: d.chance(0.4)}
	if before.isBad() {
		v.intent = pick(d, workingFix, failingFix)
		v.fixes = pick(d, "", "", before.name)
	}
	v.life = int(d.size(3*minute, day)) / minute * minute
	switch v.intent {
	case mistake:
		v.fault, v.faultOf = pick(d, faultsOfDays...), name
	case failingFix:
		v.fault, v.faultOf = before.fault, before.faultOf
	case purpose:
		v.distraction, v.distracted = pick(d, changes...), always
	case feature, workingFix:
		if d.chance(distractionChance) {
			v.drawOutage(d)
		}
	}
	if d.chance(0.25) {
		from := d.seconds(0, min(v.life, maxWatch))
		v.daemonDown = span{from, min(v.life, from+d.seconds(tick, 3*minute))}
	}
	return v
}

// drawOutage begins after the version has done well, because only then can time clear it. It ends with the version at the latest.
func (v *version) drawOutage(d dice) {
	outage, from, length := pick(d, outages...), d.seconds(cleanTime+minute, 29*minute), d.seconds(minute, 8*minute)
	switch outage.name {
	case longOutage.name:
		length = d.seconds(40*minute, 2*hour)
	case "blip":
		length = d.seconds(10, 40)
	}
	if from < v.life {
		v.distraction, v.distracted = outage, span{from, min(v.life, from+length)}
	}
}

// String describes the days in one line.
func (d Days) String() string {
	var all []string
	for _, v := range d.versions {
		all = append(all, fmt.Sprintf("%s=%s/%s/%s/%s", v.name, v.intent, v.fault.name, v.distraction.name, duration(v.life)))
	}
	return fmt.Sprintf("seed=%d %s %s", d.seed, strings.Join(all, " "), d.service)
}
