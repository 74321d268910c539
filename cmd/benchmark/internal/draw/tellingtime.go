package draw

import (
	"fmt"
	"strings"

	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
	"github.com/bakewatch/bakewatch/rules"
)

// A retelling of time changes when the events come, or how much the metrics say about it. The instances change as in the plain telling.

const (
	// longestLead is just within the default roll_out.
	longestLead  = 29 * minute
	longestDelay = 15 * minute
	clockError   = 2 * minute
	// longestProvenDelay is for a service without a label. After it, the start is a guess.
	longestProvenDelay = 5 * minute
	// catchUpTime is how long a decision may take after an event that came late.
	catchUpTime = 2 * minute

	// ghostVersion is announced, and never runs.
	ghostVersion = "1.9"
)

// timeTelling is the part of a telling that is about time. The zero value tells on time.
type timeTelling struct {
	// lead is how long before its rollout the first event comes, and delay how long after its beginning the only one does.
	lead, delay int
	// isPush says that the early event is the only one.
	isPush bool
	// clock is how far the sender's is ahead.
	clock   int
	label   labelling
	ending  ending
	ghost   ghost
	hasNoID bool
}

// labelling says how the version label follows the releases.
type labelling string

const (
	constantLabel labelling = "never changes"
	lazyLabel     labelling = "changes with every second release"
)

func (l labelling) spell(version, usual string) string {
	_, minor, _ := strings.Cut(version, ".")
	switch l {
	case constantLabel:
		return "0.1.0"
	case lazyLabel:
		return fmt.Sprintf("0.%d.0", 1+(minor[0]-'0')/2)
	}
	return usual
}

// ending is what follows the last release's start instead of its finish.
type ending string

const (
	endsWithFailure ending = "failed"
	neverEnds       ending = "nothing"
)

// ghost is a deployment that changes no instance. It is announced so long after the beginning of one release.
type ghost struct {
	release, after int
	// fails says that it is a job's start and failure, and not a push to Git.
	fails bool
}

var (
	earlyEvent  = aspect{draw: drawEarlyEvent, clear: func(t *telling) { t.lead = 0 }, timing: samePages}
	lateEvent   = aspect{draw: drawLateEvent, clear: func(t *telling) { t.delay = 0 }, timing: soonAfterEvent}
	otherLabels = aspect{draw: drawLabelling, clear: func(t *telling) { t.label = "" }, timing: samePages}
)

// timeAspects are drawn one for each telling, and the first three twice as often.
var timeAspects = []aspect{
	earlyEvent, earlyEvent, lateEvent, lateEvent, otherLabels, otherLabels,
	{
		draw:   func(t *telling, d dice, _ Days) { t.ending = pick(d, endsWithFailure, neverEnds) },
		clear:  func(t *telling) { t.ending = "" },
		timing: anyTiming,
	},
	{draw: drawGhost, clear: func(t *telling) { t.ghost = ghost{} }, timing: samePages},
	{
		draw:   func(t *telling, d dice, _ Days) { t.clock = pick(d, -clockError, clockError) },
		clear:  func(t *telling) { t.clock = 0 },
		timing: samePages,
	},
	{
		draw:  func(t *telling, _ dice, _ Days) { t.hasNoID, t.sending = true, eachTwice },
		clear: func(t *telling) { t.hasNoID = false },
	},
}

func drawEarlyEvent(t *telling, d dice, _ Days) {
	t.lead = int(d.size(minute, longestLead)) / tick * tick
	t.isPush = d.chance(0.7)
}

func drawLateEvent(t *telling, d dice, _ Days) { t.delay = d.seconds(minute, longestDelay) }

func drawLabelling(t *telling, d dice, _ Days) {
	t.label = pick(d, constantLabel, lazyLabel)
	t.naming = byCommit
}

// drawGhost announces it during a watch or after one, and so late that no page about it is due before the next release.
func drawGhost(t *telling, d dice, story Days) {
	t.ghost = ghost{release: d.IntN(len(story.versions)), fails: d.chance(0.5)}
	t.ghost.after = d.seconds(releaseInterval-longestLead, releaseInterval-5*minute)
}

// drawTellingOfTime adds a restart of the daemon to some.
func drawTellingOfTime(d dice, story Days) telling {
	var t telling
	pick(d, timeAspects...).draw(&t, d, story)
	if d.chance(0.25) {
		t.restartAt = drawMoment(d, story)
	}
	return t
}

// retime takes the events of a rollout as they would come on time.
func (t telling) retime(events []sentEvent, isLast bool) []sentEvent {
	first, last := events[0], events[len(events)-1]
	switch {
	case t.lead > 0 && t.isPush:
		events = nil
	case t.lead > 0:
		events = events[1:]
	case t.delay > 0:
		events = []sentEvent{last.movedTo(max(last.at, first.at+t.delay))}
	case isLast && t.ending == neverEnds:
		events = events[:1]
	case isLast && t.ending == endsWithFailure:
		events = []sentEvent{first, last.asFailure()}
	}
	for i := range events {
		events[i].OccurredAt = events[i].OccurredAt.Add(harness.TimeOf(t.clock).Sub(harness.TimeOf(0)))
		if t.hasNoID { // a publisher's second try gets another derived one
			events[i].EventID += fmt.Sprint("-", i)
		}
	}
	return events
}

// listEventsAhead returns those that come before the rollout of a release, which is due at that second.
func (t telling) listEventsAhead(story Days, release, dueAt int) []sentEvent {
	if t.lead == 0 || release >= len(story.versions) {
		return nil
	}
	events := telling{naming: t.naming}.listEvents(story.versions[release], story.service.strategy, span{dueAt, dueAt}, false)
	if t.isPush {
		return []sentEvent{events[1].movedTo(dueAt - t.lead)}
	}
	return []sentEvent{events[0].movedTo(dueAt - t.lead)}
}

func (t telling) listEventsOfGhost(story Days, release, beganAt int) []sentEvent {
	if t.ghost == (ghost{}) || release != t.ghost.release {
		return nil
	}
	at := beganAt + t.ghost.after
	events := telling{naming: t.naming}.listEvents(version{name: ghostVersion}, story.service.strategy, span{at, at}, false)
	if t.ghost.fails {
		return []sentEvent{events[0], events[1].movedTo(at + 2*minute).asFailure()}
	}
	return events[1:]
}

func (e sentEvent) movedTo(at int) sentEvent {
	e.at, e.OccurredAt = at, harness.TimeOf(at)
	return e
}

func (e sentEvent) asFailure() sentEvent {
	e.Step, e.FailureStatus = rules.DeploymentCancelled, "failed"
	return e
}

func (t telling) describeTime(add func(name, value string)) {
	addIf := func(isSo bool, name, value string) {
		if isSo {
			add(name, value)
		}
	}
	addIf(t.lead > 0 && t.isPush, "the only event is early by", duration(t.lead).String())
	addIf(t.lead > 0 && !t.isPush, "the start is early by", duration(t.lead).String())
	addIf(t.delay > 0, "the only event is late by", duration(t.delay).String())
	addIf(t.clock != 0, "clock", fmt.Sprintf("%+ds", t.clock))
	add("the label", string(t.label))
	add("after the start", string(t.ending))
	addIf(t.ghost != ghost{}, "a version that never comes", fmt.Sprintf("%+v", t.ghost))
	addIf(t.hasNoID, "id", "none")
}
