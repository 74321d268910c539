package draw

import (
	"context"
	"fmt"
)

// Aftermath is Days in which what is true changes after Bakewatch has decided.
type Aftermath struct {
	story string
	days  Days
}

// twist is what is unusual about one of its releases. The zero value is nothing.
type twist struct {
	isUnannounced bool
	eventDelay    int
	// isKeptOnce lets people keep it at the first question, and sleep from then on.
	isKeptOnce bool
	// Its rollback reports success as usual, but leaves one instance, or needs so long for the last one.
	rollbackMisses bool
	rollbackTakes  int
}

// The stories that the report asks about by name.
const (
	storyOfAcceptance = "acceptance"
	storyOfReturn     = "comes-back"
	storyOfNight      = "night-release"
)

// stories add their releases to two healthy ones.
var stories = []struct {
	name string
	tell func(*Days, dice)
}{
	{"rollback-helps", rollBackPlainly},
	{"rollback-takes-minutes", rollBackSlowly},
	{"rollback-misses", missInstance},
	{"rollback-in-outage", rollBackInOutage},
	{"harm-after-pass", harmAfterPass},
	{"harm-after-vote", harmAfterVote},
	{"harm-after-excuse", harmAfterExcuse},
	{"fix-by-hand", fixByHand},
	{storyOfReturn, comeBack},
	{storyOfNight, releaseAtNight},
	{"late-event", announceLate},
	{storyOfAcceptance, acceptAndBuildAgain},
	{"third-try", tryThreeTimes},
	{"outage-ends", meetShortOutage},
}

// cleanLife is a bake, and a few minutes in which no deployment is near.
const cleanLife = 40 * minute

// NewAftermath takes the stories in turn.
func NewAftermath(seed uint64) Aftermath {
	days, story := NewDays(seed), stories[seed%uint64(len(stories))]
	days.service.shape, days.past, days.versions = steady, history, nil
	days.add(feature, noFault, cleanLife)
	days.add(feature, noFault, cleanLife)
	story.tell(&days, newDice(seed, "aftermath"))
	return Aftermath{story.name, days}
}

func (a Aftermath) String() string { return fmt.Sprintf("story=%s %s", a.story, a.days) }

// Judge is that of Days.
func (a Aftermath) Judge(ctx context.Context, planLines string) (AftermathResult, error) {
	result, err := a.days.Judge(ctx, planLines)
	return AftermathResult{a.story, result}, err
}

// add returns the release, which may be changed until the next is added.
func (d *Days) add(why intent, f fault, life int) *version {
	name := d.nextName()
	d.versions = append(d.versions, version{name: name, intent: why, fault: f, faultOf: name, distraction: noDistraction, life: life})
	return &d.versions[len(d.versions)-1]
}

// failFrom counts from the end of the rollout.
func failFrom(from int, share float64) fault {
	return fault{name: "later-errors", symptom: failing, apply: func(w *world, _ dice) {
		w.harm(watched, span{w.rollout.endsAt + from, forever}, trouble{failing: share}, onNew)
	}}
}

// meetOutage is one that no other service shows.
func (v *version) meetOutage(during span, symptoms ...symptom) {
	v.distracted = during
	v.distraction = distraction{name: "unseen-outage", symptoms: symptoms, apply: func(w *world, _ dice) { w.harm(watched, w.distracted, w.trouble, everywhere) }}
}

func rollBackPlainly(days *Days, d dice) { days.add(mistake, pick(d, plainFaultsOfDays...), lastLife) }

func rollBackSlowly(days *Days, d dice) {
	days.service.instances = max(3, days.service.instances)
	days.add(mistake, pick(d, errorFault, slowFault), lastLife).rollbackTakes = d.seconds(2*minute, 5*minute)
}

func missInstance(days *Days, d dice) {
	days.service.instances = max(2, days.service.instances)
	days.add(mistake, pick(d, errorFault, slowFault), lastLife).rollbackMisses = true
}

func rollBackInOutage(days *Days, d dice) {
	days.add(feature, noFault, hour).meetOutage(span{d.seconds(tick, minute), d.seconds(25*minute, 45*minute)}, failing, slow)
}

func meetShortOutage(days *Days, d dice) {
	from := d.seconds(cleanTime+minute, 20*minute)
	days.add(feature, noFault, hour).meetOutage(span{from, from + d.seconds(2*minute, 8*minute)}, failing, slow)
}

func harmAfterPass(days *Days, d dice) {
	from, share := d.seconds(cleanLife, 2*hour), d.size(0.05, 0.6)
	days.add(mistake, failFrom(from, share), from+d.seconds(20*minute, 3*hour))
	days.followHarm(d, share)
}

// followHarm adds a fix that works, one that is slower, one that doesn't work, or one with a fault of its own.
func (d *Days) followHarm(dice dice, share float64) {
	broken := d.versions[len(d.versions)-1].name
	switch pick(dice, workingFix, purpose, failingFix, mistake) {
	case purpose:
		fix := d.add(purpose, noFault, cleanLife)
		fix.distraction, fix.distracted = meantSlowdown, always
	case failingFix:
		d.add(failingFix, failFrom(-hour, share), cleanLife).fixes = broken
	case mistake:
		d.add(mistake, errorFault, lastLife).fixes = broken
	case workingFix, feature:
		d.add(workingFix, noFault, cleanLife)
	}
}

func harmAfterVote(days *Days, d dice) {
	share := d.size(0.2, 0.5)
	seen, later := failFrom(cleanTime+minute, 0.05), failFrom(d.seconds(20*minute, hour), share)
	growing := fault{name: "growing-errors", symptom: failing, apply: func(w *world, d dice) {
		seen.apply(w, d)
		later.apply(w, d)
	}}
	v := days.add(mistake, growing, 2*hour)
	v.arePeopleAwake, v.isKeptOnce = true, true
	days.followHarm(d, share)
}

func harmAfterExcuse(days *Days, d dice) {
	before := &days.versions[len(days.versions)-1]
	before.life += 20 * minute
	before.distracted = span{before.life - 10*minute, before.life + d.seconds(8*minute, 20*minute)}
	share := d.size(0.05, 0.3)
	before.distraction = distraction{name: "earlier-outage", apply: func(w *world, d dice) {
		w.harm(watched, w.distracted, trouble{failing: d.size(1.5, 3) * share}, everywhere)
	}}
	days.add(mistake, failFrom(-hour, share), 2*hour)
	days.followHarm(d, share)
}

// fixByHand comes while Bakewatch waits whether late errors end.
func fixByHand(days *Days, d dice) {
	days.service.hasVersions = true
	days.add(mistake, failFrom(cleanTime+minute, d.size(0.05, 0.6)), cleanTime+d.seconds(4*minute, 8*minute))
	fix := days.add(workingFix, noFault, lastLife)
	fix.isUnannounced = true
}

func comeBack(days *Days, d dice) {
	again := *days.add(mistake, pick(d, errorFault, slowFault), d.seconds(20*minute, 2*hour))
	again.fault.apply = func(*world, dice) {} // its name has the fault already
	again.life, again.arePeopleAwake = lastLife, true
	again.isUnannounced = days.service.hasVersions && d.chance(0.5)
	days.versions = append(days.versions, again)
}

func releaseAtNight(days *Days, d dice) {
	const evening = 12 * hour // after the office has opened
	days.past += day
	days.service.shape = office()
	days.service.shapeOffset = (day + evening - history) / minute
	days.versions[len(days.versions)-1].life = 7 * hour
	days.add(mistake, pick(d, errorFault, slowFault), 6*hour)
}

func announceLate(days *Days, d dice) {
	delay := d.seconds(hour, 3*hour)
	v := days.add(feature, noFault, delay+20*minute)
	v.eventDelay = delay
	v.meetOutage(span{delay - 15*minute, v.life}, failing)
}

func acceptAndBuildAgain(days *Days, d dice) {
	first := days.nextName()
	for _, f := range []fault{noFault, noFault, errorFault} {
		v := days.add(purpose, f, d.seconds(20*minute, acceptedLife))
		v.distraction, v.distracted, v.changeOf = meantSlowdown, always, first
	}
	days.versions[len(days.versions)-1].intent = mistake
	days.skipsRedeployment = true
}

// tryThreeTimes has no clean starts, which would have the first try rolled back before the second comes.
func tryThreeTimes(days *Days, d dice) {
	days.versions = nil
	share, cold := d.size(0.15, 0.5), d.seconds(minute, 150)
	days.add(mistake, failFrom(-hour, share), 2*minute)
	days.add(failingFix, failFrom(-hour, share), 2*minute)
	days.add(workingFix, noFault, lastLife).distraction = distraction{name: "cold-start", apply: func(w *world, _ dice) {
		w.harm(watched, always, trouble{failing: share / 5}, func(f *flow) bool { return f.isNew && f.age() < cold })
	}}
}
