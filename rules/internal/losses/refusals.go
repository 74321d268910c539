package losses

import (
	"cmp"
	"fmt"
	"math"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/yardstick"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// minReplacedShare is how far good answers must fall, as a part of the refusals. It leaves room for growing demand.
const minReplacedShare = 0.7

// refusals finds other answers that take the place of the version's good ones. Those of a greedy client come on top of them.
type refusals struct {
	*bake
	total  *total
	routes *routes
	// goodShare is the usual one, and usualRate that of the other answers.
	goodShare, usualRate float64
	// usualPlain is the share of plain refusals.
	usualPlain float64
	spell      time.Duration

	Shortfall
	onset        onset
	own, old     answers // during the shortfall
	lately       lately  // of own
	plain        lately  // likewise, by countPlain
	before       answers // of the last minutes without the version
	ofBake       answers
	mostFrequent picture.Status
	names        refusalNames // of the shortfall

	bursts bursts
}

func (r *refusals) learn(past *picture.Past) {
	steps := past.HealthySteps()
	if len(steps) == 0 {
		steps = past.Recent
	}
	goodOfAll := func(row *picture.Row) yardstick.Level {
		a := r.count(&row.Counts)
		return yardstick.Level{Sum: a.good, Count: a.all}
	}
	day := lastDayOf(past)
	r.goodShare = cmp.Or(yardstick.SeriesOf(r.rowsOf(steps), goodOfAll).Usual(fallScale()), yardstick.SeriesOf(day, goodOfAll).Usual(fallScale())).Mean()
	r.usualRate = (1 - r.goodShare) * r.forecast.Rate
	r.learnPlain(past)

	r.spell = yardstick.LearnSpell(yardstick.SeriesOf(day, func(row *picture.Row) yardstick.Level {
		a := r.count(&row.Counts)
		return yardstick.Level{Sum: a.good, Count: r.goodShare * min(a.all, r.forecast.Rate*day.Duration.Seconds())}
	}), fallenShare, recoveredShare)

	end := r.findEndOfOld(past)
	for _, step := range past.Between(end.Add(-r.Patience), end) {
		r.before = r.before.plus(r.count(&r.oldOf(step).Counts))
	}
}

func (r *refusals) tallyOf(a answers) Tally {
	return Tally{r.Interval, a.good, a.all, r.goodShare * a.all}
}

func (r *refusals) add(step *picture.Step, now onset) {
	if r.Duration == 0 {
		r.onset, r.own, r.old = now, answers{}, answers{}
		r.lately, r.plain, r.names = lately{}, lately{}, refusalNames{}
	}
	own, whole := r.count(&step.Version.Counts), r.count(&step.Whole.Counts)
	r.own, r.old = r.own.plus(own), r.old.plus(whole.minus(own))
	r.lately.add(own, r.at, guard.DrainMinutes*r.Minute/2)
	r.plain.add(r.countPlain(&step.Version), r.at, guard.DrainMinutes*r.Minute/2)
	r.ofBake = r.ofBake.plus(own)
	t := r.tallyOf(own)
	t.byRate -= r.usualRate * r.Interval.Seconds() * ratio(own.all, whole.all) // when users leave, the same refusals are a larger share
	r.Add(t, 1-graveShare)
	if r.Duration > 0 && own.good < own.all {
		r.mostFrequent = findMostFrequent(step.Version.Split(r.Measure, picture.ByRoute).Parts)
		r.names.add(r.Config, &step.Version)
	}

	symptom := r.symptomOf(&r.Shortfall)
	if r.Served > CollapsedShare*r.Expected() {
		symptom.UsualLength = r.spell
	}
	switch {
	case r.replaceGoodAnswers():
		r.IsProven = r.hasLasted(symptom)
	case r.Duration > max(r.Patience, symptom.UsualLength): // the total of that time says less and less
		r.Shortfall = Shortfall{}
	}
}

// sparesControl is for a canary, whose losses would hide in the usual ups and downs. A scanner hits all versions.
func (r *refusals) sparesControl() bool {
	hasControl := r.old.all >= max(MinExpectedToBreach, r.own.all/2)
	return hasControl && r.own.goodShare() < fallenShare*r.old.goodShare()
}

func (r *refusals) replaceGoodAnswers() bool {
	if r.IsProven || r.sparesControl() {
		return true
	}
	// Clients that try again make more refusals than there were good answers.
	clearFall := r.total.clearFall(1-fallenShare) * r.onset.rate
	return r.total.fallSince(r.onset) >= min(minReplacedShare*r.lostOfAll(), clearFall) && r.onset.rate > 0
}

// lostOfAll is in answers a second, of all versions.
func (r *refusals) lostOfAll() float64 {
	return ratio(r.lost()+r.tallyOf(r.old).lost(), r.Duration.Seconds())
}

func (r *refusals) find() *Loss {
	now := r.findCurrent()
	if r.spell > 0 { // the service has always had bursts
		return now
	}
	return findWorst(now, r.bursts.add(now, r.at, guard.DrainMinutes*r.Minute))
}

// bursts are losses that end before they are proven.
type bursts struct {
	count  int
	last   Loss
	seenAt time.Time
}

// add takes the current loss or nil. It returns the last one if they keep coming back within a pause.
func (b *bursts) add(now *Loss, at time.Time, pause time.Duration) *Loss {
	if at.Sub(b.seenAt) > pause {
		b.count = 0
	}
	if now != nil && (now.IsProven || now.isClear()) {
		if at.Sub(b.seenAt) > now.Duration {
			b.count++
		}
		b.last, b.seenAt = *now, at
	}
	if b.count < returnsOfPattern {
		return nil
	}
	found := b.last
	found.IsProven, found.IsGrave = true, false
	found.Reason += fmt.Sprintf(" That has happened %d times.", b.count)
	return &found
}

func (r *refusals) findCurrent() *Loss {
	// If the service was idle, these may be a scanner's. But they are no reason to pass.
	if r.onset.rate == 0 && r.ofBake.good == 0 && r.tallyOf(r.ofBake).lost() >= MinExpectedToBreach {
		return &Loss{IsReplaced: true, Reason: r.describe(r.ofBake)}
	}
	if !r.isSuspect() || !r.replaceGoodAnswers() {
		return nil
	}
	return &Loss{
		Shortfall: r.Shortfall, IsReplaced: true, Status: r.mostFrequent.Name, IsGrave: r.lostOfAll() >= graveShare*r.onset.rate,
		Before: r.tallyOf(r.before), Old: r.tallyOf(r.old), lately: r.tallyOf(r.lately.sum()),
		Reason: r.describe(r.lately.sum()), IsLikeErrors: r.replaceMostRequests(),
	}
}

func (r *refusals) describe(a answers) string {
	text := describeRefusals(a, r.mostFrequent, r.goodShare)
	if r.mostFrequent.Name == "" {
		text += r.names.describeStatuses()
	}
	return text + r.names.describeRoutes(r.routes.listLacking())
}

// describeChange returns sentences if the share of good answers is clearly lower than it was, or "".
func (r *refusals) describeChange() string {
	t := Expect(r.goodShare*r.ofBake.all, r.ofBake.good, 0)
	byChance := deviationsToDoubt * math.Sqrt(r.ofBake.all-r.ofBake.good)
	if t.lost() <= max(smallShare*r.ofBake.all, byChance) {
		return ""
	}
	return describeRefusals(r.ofBake, picture.Status{}, r.goodShare)
}

// findMostFrequent returns the status of most refusals, if one has more than half of them.
func findMostFrequent(parts map[string]*picture.Part) picture.Status {
	counts, all := map[picture.Status]float64{}, 0.0
	for _, part := range parts {
		for status, count := range part.Rejections {
			counts[status] += count
			all += count
		}
	}
	return findMajority(counts, all)
}

func findMajority(counts map[picture.Status]float64, all float64) picture.Status {
	for status, count := range counts {
		if 2*count > all {
			return status
		}
	}
	return picture.Status{}
}

func describeRefusals(a answers, status picture.Status, usualGoodShare float64) string {
	counts := formatCount(a.all-a.good) + " of " + formatCount(a.all)
	if status.Name != "" {
		counts += fmt.Sprintf(", mostly %s=%.40q", status.Label, status.Name)
	}
	return fmt.Sprintf("%s of requests are refused or redirected (%s). Usual: %s.",
		quantity.Format(1-a.goodShare(), quantity.UnitRatio), counts, quantity.Format(1-usualGoodShare, quantity.UnitRatio))
}
