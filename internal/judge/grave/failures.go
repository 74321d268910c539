package grave

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// failures follows the requests of all versions.
type failures struct {
	habit
	steps []flow // of the last window
	// demand is the time before the run. It grows by whole minutes, which have whole scrapes.
	demand, lastMinute flow
	run                run
}

// run is the time, up to now, in which far more requests have failed than usual.
type run struct {
	seenAt, at time.Time
	length     time.Duration
	first      flow // its first window
	// wasGrave keeps harm that hovers around a quarter from ending and paging again.
	wasGrave bool
}

func (f *failures) lastOfRun(span time.Duration) flow { return f.last(min(span, f.run.length)) }

func (f *failures) last(span time.Duration) (sum flow) {
	for _, step := range slices.Backward(f.steps) {
		if sum.seconds < span.Seconds() {
			sum = sum.plus(step)
		}
	}
	return sum
}

// flow is the requests of a span.
type flow struct {
	seconds, all, failed float64
	strays               float64 // failures on routes that had no good answers
}

func flowOf(a picture.Answers, span time.Duration) flow {
	return flow{seconds: span.Seconds(), all: max(a.All, a.Failed) + a.FailedAtCallers, failed: a.Failed + a.FailedAtCallers}
}

func (f flow) plus(more flow) flow {
	return flow{f.seconds + more.seconds, f.all + more.all, f.failed + more.failed, f.strays + more.strays}
}

// followedBy lets what is older than the memory fade.
func (f flow) followedBy(next flow, memory time.Duration) flow {
	kept := max(0, 1-next.seconds/memory.Seconds())
	return flow{kept * f.seconds, kept * f.all, kept * f.failed, kept * f.strays}.plus(next)
}

func (f flow) share() float64    { return f.failed / max(1, f.all) }
func (f flow) rate() float64     { return f.all / max(1, f.seconds) }
func (f flow) goodRate() float64 { return f.rate() * (1 - f.share()) }

func (f *failures) add(step *picture.Step, interval time.Duration) {
	now, r := flow{seconds: interval.Seconds()}, &f.run
	if step.Whole.Err(picture.Errors) == nil {
		now = flowOf(step.Whole.Answers, interval)
		now.strays = f.countStrays(&step.Version)
	}
	r.seenAt, r.at = cmp.Or(r.seenAt, step.At), step.At
	r.length += interval
	if r.length <= window {
		r.first = r.first.plus(now)
	}
	f.steps = append(f.steps[max(0, len(f.steps)-int(window/interval)):], now)
	recent := f.lastOfRun(picture.LongestScrape)
	if recent.all < course.MinRequests {
		recent = f.lastOfRun(window)
	}
	switch {
	case !f.isTroubled(recent):
		f.run = run{}
		if step.Whole.Answers.HasSeries {
			f.addDemand(now)
		}
	case f.isGrave():
		r.wasGrave = r.at.Sub(r.seenAt) >= window
	case !r.wasGrave: // lesser trouble doesn't date the harm that it grows into
		r.seenAt = latest(r.seenAt, r.at.Add(-window))
	}
}

func (f *failures) addDemand(step flow) {
	f.lastMinute = f.lastMinute.plus(step)
	if f.lastMinute.seconds >= picture.LongestScrape.Seconds() {
		f.demand, f.lastMinute = f.demand.followedBy(f.lastMinute, demandMemory), flow{}
	}
}

// isTroubled allows for one failure too few, which is much among a dozen requests.
func (f *failures) isTroubled(of flow) bool {
	return of.share() > f.UsualShare && of.failed+1 >= (f.UsualShare+course.TroubledShare)*of.all
}

func (f *failures) isGrave() bool {
	return f.hasGraveShare(f.lastOfRun(window)) || f.hasGraveShare(f.lastOfRun(picture.LongestScrape))
}

func (f *failures) hasGraveShare(of flow) bool {
	deviation := func(share float64) float64 { return math.Sqrt(share * (1 - share) * of.all) }
	least := max(course.MinRequests, guard.GraveShare*of.all-benefitOfDoubt*deviation(guard.GraveShare), course.ClearDeviations*deviation(f.UsualShare))
	return of.failed-f.UsualShare*of.all >= least
}

func (f *failures) find(t Terms, scrape time.Duration) *finding {
	r, now := &f.run, f.lastOfRun(window)
	if !r.wasGrave && !f.isGrave() || now.share() <= t.Limit || f.areExtra(t) {
		return nil
	}
	newest := f.last(scrape)
	isFineNow := newest.all >= course.MinRequests && !f.isTroubled(newest)
	found := &finding{seenAt: r.seenAt, mayHaveEnded: isFineNow || f.last(picture.LongestScrape).all == 0}
	if now.share() <= guard.LikeHarm*r.first.share() { // chance has made it grave, and it is what people know already
		found.beganAt = r.at.Add(-r.length)
	}
	if f.wasBadVersionLive && r.seenAt.Before(t.DeployedAt) { // that isn't news while the fix rolls out
		if !t.Rollout.HasEndedBy(r.at) {
			return nil
		}
		found.seenAt, found.beganAt = t.Rollout.EndedAt, time.Time{}
	}
	found.usual, found.usualAtStart = f.Spike(now.share())
	found.text = t.describeFailures(now)
	if f.demand.all > 0 {
		found.text += " Usual: " + quantity.Format(f.UsualShare, quantity.UnitRatio) + "."
	}
	return found
}

func (t Terms) describeFailures(f flow) string {
	symptom := "requests fail"
	if t.AreRetries {
		symptom = "attempts are retried"
	}
	return fmt.Sprintf("%s of all the service's %s (%s of %s).", quantity.Format(f.share(), quantity.UnitRatio), symptom,
		quantity.FormatNumber(math.Round(f.failed)), quantity.FormatNumber(math.Round(f.all)))
}

// areExtra reports whether the failures come on top of as many good answers as ever, as a scanner's do.
func (f *failures) areExtra(t Terms) bool {
	before, now := f.demand, f.last(picture.LongestScrape)
	if f.run.length >= window {
		now = f.last(window)
	}
	if before.all < course.MinRequests {
		return false
	}
	noise := riseDeviations * math.Sqrt(1/before.all+1/now.all)
	hasRisen := now.rate() >= before.rate()*(1+max(noise, guard.GraveShare/2))
	change, tolerance := now.goodRate()/before.goodRate()-1, max(noise, guard.GraveShare)
	if 2*now.strays > now.failed {
		return hasRisen && change > -tolerance
	}
	// Users who retry look alike, and more users get more good answers too.
	age := f.run.seenAt.Sub(t.DeployedAt)
	mayBeRetries := age >= 0 && age <= picture.LongestScrape+t.Interval
	return hasRisen && !mayBeRetries && math.Abs(change) < tolerance
}
