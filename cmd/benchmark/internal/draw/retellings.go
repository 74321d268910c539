package draw

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/rules"
)

// A retelling changes only how Bakewatch learns of a story. It needs no right answer: its result must equal that of the plain telling.

const (
	// tellingsPerStory each have about half of the aspects.
	tellingsPerStory = 3
	longestOutage    = 2 * minute
	// longestBackoff is the longest wait until a failed query is sent again, and an evaluation to catch up.
	longestBackoff = minute + scrapeInterval
)

// aspect is one way in which tellings differ. Each must keep a release's outcome, its rollback, and what people read about its content.
type aspect struct {
	draw  func(*telling, dice, Days)
	clear func(*telling)
	// timing says what else it must keep.
	timing timing
}

// timing is ordered from the strictest.
type timing int

const (
	sameTimesAndPages timing = iota
	laterByOutage
	samePages
	soonAfterEvent
	anyTiming
)

// aspects lists them all. A new way to tell Bakewatch something gets its row here.
var aspects = []aspect{
	{
		draw: func(t *telling, d dice, _ Days) {
			t.naming = pick(d, withPrefix, byCommit, byDate, withDigest, onlySettings, onlySettings)
		},
		clear: func(t *telling) { t.naming = "" },
	},
	{
		draw: func(t *telling, d dice, _ Days) {
			t.live = pick(d, liveAsAnnounced, liveAsAnnounced, liveInOtherSpelling, liveAsLabel, liveAsDigest, liveWithoutAnswer)
		},
		clear: func(t *telling) { t.live = "" },
	},
	{
		draw: func(t *telling, d dice, _ Days) {
			t.sending = pick(d, onlyFinished, eachTwice, startedLast, detailsAtEnd, pipelineFirst, toolFirst)
		},
		clear:  func(t *telling) { t.sending = "" },
		timing: anyTiming, // a watch begins with its first event
	},
	{draw: drawMark, clear: func(t *telling) { t.mark = "" }, timing: anyTiming}, // people may be asked before it comes
	{
		draw:   func(t *telling, d dice, story Days) { t.restartAt = drawMoment(d, story) },
		clear:  func(t *telling) { t.restartAt = 0 },
		timing: laterByOutage,
	},
	{draw: drawServerOutage, clear: func(t *telling) { t.outage = serverOutage{} }, timing: laterByOutage},
}

// drawMark leaves most tellings their rollback, which shows more.
func drawMark(t *telling, d dice, story Days) {
	switch {
	case d.chance(0.5):
	case story.versions[len(story.versions)-1].isBad():
		t.mark = pick(d, markedInStep, markedInRepeat, markedAndDenied)
	default:
		t.mark = pick(d, markedInStep, markedInRepeat, markedAndDenied, markedAfterPass)
	}
}

func drawServerOutage(t *telling, d dice, story Days) {
	from := drawMoment(d, story)
	t.outage.span = span{from, from + d.seconds(scrapeInterval, longestOutage)}
	t.outage.reason = pick(d, rules.QueryServerError, rules.QueryThrottled, rules.QueryTimedOut, rules.QueryResultPartial, rules.QueryResultTooLarge)
}

// drawMoment prefers those at which much happens: a watch's start, its decision and its end.
func drawMoment(d dice, story Days) int {
	i := d.IntN(len(story.versions))
	within := pick(d, span{0, scrapeInterval}, span{0, defaultBake}, span{defaultBake - minute, defaultBake + 2*minute})
	if story.versions[i].isBad() {
		within = pick(d, span{0, scrapeInterval}, span{0, 3 * minute}, span{0, 10 * minute})
	}
	return i*releaseInterval + d.seconds(within.from, within.until)
}

// Retellings is a story of one to three releases, each plainly good or plainly bad, and some ways to tell it.
type Retellings struct {
	story    Days
	tellings []telling
}

// NewRetellings draws several aspects for each telling.
func NewRetellings(seed uint64) Retellings {
	d := newDice(seed, "retellings")
	story := Days{seed: seed, service: NewDays(seed).service, past: history}
	story.service.shape = steady
	for range pick(d, 1, 1, 2, 2, 3) {
		v := version{name: story.nextName(), intent: feature, fault: noFault, distraction: noDistraction, life: releaseInterval}
		if d.chance(0.6) {
			v.intent = mistake
			v.fault = pick(d, plainFaultsOfDays...)
			v.faultOf = v.name
		}
		story.versions = append(story.versions, v)
	}
	r := Retellings{story: story}
	for len(r.tellings) < tellingsPerStory {
		var t telling
		for _, a := range aspects {
			if d.chance(0.5) {
				a.draw(&t, d, story)
			}
		}
		if t != (telling{}) {
			r.tellings = append(r.tellings, t)
		}
	}
	d = newDice(seed, "retellings of time")
	for range tellingsPerStory {
		r.tellings = append(r.tellings, drawTellingOfTime(d, story))
	}
	return r
}

// String describes the story in one line.
func (r Retellings) String() string { return r.story.String() }

// RetellingsResult has what the tellings of a story have changed.
type RetellingsResult struct {
	Retellings
	differences []string
	log         string
	ofTime      timeCounts
}

// Judge shrinks each telling that makes a difference to the fewest aspects that still make one.
func (r Retellings) Judge(ctx context.Context, planLines string) (RetellingsResult, error) {
	result := RetellingsResult{Retellings: r}
	c := comparer{story: r.story, planLines: planLines, plain: map[plainKind]told{}}
	for _, t := range r.tellings {
		found, err := c.compare(ctx, t)
		if err != nil {
			return result, err
		}
		result.ofTime.add(found.counts)
		if found.text == "" {
			continue
		}
		for _, a := range slices.Concat(aspects, timeAspects) {
			simpler := t
			a.clear(&simpler)
			if simpler == t {
				continue
			}
			still, err := c.compare(ctx, simpler)
			if err != nil {
				return result, err
			}
			if still.text != "" {
				t = simpler
				found = still
			}
		}
		result.differences = append(result.differences, fmt.Sprintf("[%s] %s", t, found.text))
		result.log += found.log
	}
	return result, nil
}

// Mistake is empty if no telling has made a difference.
func (r RetellingsResult) Mistake() string { return strings.Join(r.differences, "\n") }

// Story returns the rulings and messages of the tellings that differ, each after the plain one.
func (r RetellingsResult) Story() string { return r.log }

// String has the story, and a line for each difference.
func (r RetellingsResult) String() string {
	return strings.TrimSpace(r.story.String() + "\n" + r.Mistake())
}

// FormatRetellingsReport counts the differences.
func FormatRetellingsReport(results []RetellingsResult) string {
	var releases, tellings, differences int
	var ofTime timeCounts
	for _, r := range results {
		releases += len(r.story.versions)
		tellings += len(r.tellings)
		differences += len(r.differences)
		ofTime.add(r.ofTime)
	}
	const table = `| %d stories, %d releases | count |
|---|---|
| retellings of names, events and outages with another result | %d of %d |
| retellings of time with another result | %d of %d |
| healthy releases that page for an early event or a constant label | %d of %d |
| versions that never served, and pass or become a target | %d of %d |
`
	return fmt.Sprintf(table, len(results), releases, differences-ofTime.different, tellings-ofTime.tellings, ofTime.different, ofTime.tellings,
		ofTime.healthyPaged, ofTime.healthy, ofTime.trustedGhosts, ofTime.ghosts)
}
