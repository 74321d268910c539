package grave

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// rollback compares with the time before it. Harm that only goes on is no news then.
type rollback struct {
	beganAt time.Time // zero: none has
	// before is the worse of the last minute and the last scrape, which shows harm that had only just begun.
	before flow
	downAt time.Time // when no instance served last, up to the rollback
	// isKnown means that a step came before it.
	isKnown bool

	labelsTell bool
	// isBadPrevious means that the steps are those of the rollback's target.
	isBadPrevious bool
	// ofBad is the last minute of the version that goes, where labels tell it.
	ofBad, ofAll flow
	// instances were there before it, and hasActed says that a step has come after it.
	instances []string
	hasActed  bool
	worseAt   time.Time // the first step of those up to now; zero: it isn't worse
}

// FollowRollback is called before the first step after that time. hasEnded says that the steps' version is its target.
func (m *Monitor) FollowRollback(beganAt time.Time, hasEnded bool) {
	m.rollback.beganAt, m.rollback.isBadPrevious = beganAt, hasEnded
}

func (m *Monitor) addToRollback(step *picture.Step) {
	r, minute, newest := &m.rollback, m.failures.last(picture.LongestScrape), m.failures.last(m.scrapeInterval())
	if r.isBefore(step) {
		r.before, r.isKnown, r.instances = minute, true, appendUntouched(r.instances[:0], step)
		if newest.all >= course.MinRequests && newest.share() > minute.share() {
			r.before = newest
		}
		if !m.downtime.gap.seenAt.IsZero() {
			r.downAt = step.At
		}
		return
	}
	r.hasActed = true
	bad := &step.Version
	if r.isBadPrevious {
		bad = &step.Previous
	}
	r.ofBad = r.ofBad.followedBy(flowOf(bad.Answers, m.interval), picture.LongestScrape)
	r.ofAll = r.ofAll.followedBy(flowOf(step.Whole.Answers, m.interval), picture.LongestScrape)
	if r.isWorse(minute) || r.isWorse(newest) {
		r.worseAt = cmp.Or(r.worseAt, step.At)
	} else {
		r.worseAt = time.Time{}
	}
}

// isBefore also holds while a running executor has touched no instance, where no label tells whose failures grow.
func (r *rollback) isBefore(step *picture.Step) bool {
	if r.beganAt.IsZero() || !step.At.After(r.beganAt) {
		return true
	}
	mayBeWaiting := !r.labelsTell && !r.isBadPrevious && !r.hasActed && len(r.instances) > 0
	return mayBeWaiting && slices.Equal(r.instances, appendUntouched(nil, step))
}

// appendUntouched adds the names of the instances whose process goes on.
func appendUntouched(names []string, step *picture.Step) []string {
	for i := range step.Fleet.Instances {
		if instance := &step.Fleet.Instances[i]; !instance.IsDown && !instance.Process.IsReplaced && len(instance.Process.Restarts) == 0 {
			names = append(names, instance.Name)
		}
	}
	return names
}

func (r *rollback) wasDown() bool { return !r.downAt.IsZero() && r.beganAt.Sub(r.downAt) < window }

func (r *rollback) isWorse(now flow) bool {
	before, both := r.before, r.before.plus(now).share()
	chance := riseDeviations * math.Sqrt(both*(1-both)*(1/max(1, before.all)+1/max(1, now.all)))
	return now.all >= course.MinRequests && now.share() >= before.share()+max(chance, leastWorsening, worseningPart*before.share())
}

// keepIfWorse leaves out the failures of the bad version itself, which may still be growing.
func (r *rollback) keepIfWorse(f *finding, now flow, t Terms) *finding {
	isOfBadVersion := r.labelsTell && 2*r.ofBad.failed > r.ofAll.failed
	if f == nil || r.worseAt.IsZero() || !r.isWorse(now) || isOfBadVersion {
		return nil
	}
	f.seenAt, f.beganAt = r.worseAt, time.Time{}
	f.text = t.describeFailures(now)
	return f
}

// schedule allows for a cutover as for any start.
func (r *rollback) schedule(f *finding, t Terms, at time.Time, scrape time.Duration) *rules.GraveHarm {
	if f == nil || !r.isKnown || r.wasDown() {
		return nil
	}
	before := "Before it, an instance served."
	if r.before.all >= course.MinRequests {
		before = "Before it, " + quantity.Format(r.before.share(), quantity.UnitRatio) + " of the requests failed."
	}
	f.text = serving.WorseText + " " + f.text + " " + before
	harm := t.schedule(f, at, scrape)
	harm.IsSinceRollback = true
	return harm
}

// SinceRollback is for OfPods and OfAnswers, with terms that begin at the rollback. It takes nil.
func SinceRollback(harm *rules.GraveHarm, t Terms) *rules.GraveHarm {
	if harm == nil || !harm.Since.After(t.DeployedAt) {
		return nil
	}
	harm.Text = serving.WorseText + " " + harm.Text + " That began after it."
	harm.IsSinceRollback = true
	return harm
}
