package course

import (
	"cmp"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

const (
	// maxPause is longer than a scrape interval. An instance that has served within it still serves.
	maxPause = 75 * time.Second
	// maxStarts is how often one instance may warm up.
	maxStarts = 2
)

// Warming follows the instances of a version. The oldest speak for it, and so do all that are warm. The others are young.
type Warming struct {
	Counters []Counter // up to three
	Interval time.Duration
	// Duration is how long an instance warms up.
	Duration time.Duration

	instances             Roster[warmer, *warmer]
	beganAt               time.Time // the first step
	at, firstAt, oldestAt time.Time // the last instant, the version's first start, and that of the oldest that serves
	young, old, recentOld counts

	// excused is for how long cold instances were excused since a late one last got warm. Its limit ends a crash loop's excuse.
	excused   time.Duration
	excusedAt time.Time
	hasProof  bool // one has got warm
}

type warmer struct {
	Life
	startedAt, servedAt time.Time
	isWarm              bool
}

// Add takes the next step.
func (f *Warming) Add(step *picture.Step) {
	f.at, f.oldestAt = step.At, time.Time{}
	f.young, f.old = counts{}, counts{}
	f.beganAt = cmp.Or(f.beganAt, step.At)
	f.instances.Advance(step.At)
	shares := step.Fleet.Shares
	for i := range shares {
		if shares[i].IsVersion {
			f.update(&shares[i])
		}
	}
	for i := range shares {
		if !shares[i].IsVersion {
			continue
		}
		sum := &f.old
		if in := f.instances.Find(shares[i].ID); !in.isWarm && f.isLater(in.startedAt, f.oldestAt) {
			sum = &f.young
		}
		for k, counter := range f.Counters {
			sum[k] = sum[k].Plus(counter(&shares[i].Counts))
		}
	}
	f.rememberOld()
}

// isLater is false for instances that start together, although their first scrapes differ.
func (f *Warming) isLater(a, b time.Time) bool { return a.Sub(b) > f.Interval }

func (f *Warming) update(now *picture.Share) {
	in := f.instances.SeeShare(now)
	if now.HasRestarted && in.Restarts < maxStarts {
		*in = warmer{Life: in.Life}
	}
	if now.Requests() > 0 {
		f.noteServing(in)
	}
	if f.at.Sub(in.servedAt) <= maxPause && (f.oldestAt.IsZero() || in.startedAt.Before(f.oldestAt)) {
		f.oldestAt = in.startedAt
	}
}

func (f *Warming) noteServing(in *warmer) {
	from := f.at.Add(-f.Interval)
	if from.Before(f.beganAt) { // the first step is mostly from before the deployment, so it makes no instance older than the new ones
		from = f.beganAt
	}
	in.servedAt, in.startedAt, f.firstAt = f.at, cmp.Or(in.startedAt, from), cmp.Or(f.firstAt, from)
	if in.isWarm || from.Sub(in.startedAt) < f.Duration {
		return
	}
	in.isWarm = true
	if f.isLater(in.startedAt, f.firstAt) {
		f.excused, f.hasProof = 0, true
	}
}

// rememberOld keeps about four evaluations, but nothing of the oldest instances' own cold start.
func (f *Warming) rememberOld() {
	keep := 0.75
	if f.at.Sub(f.oldestAt) <= f.Duration+f.Interval {
		keep = 0
	}
	for i, c := range f.recentOld {
		if f.old[i].Count > 0 {
			f.recentOld[i] = f.old[i].Plus(picture.Level{Count: keep * c.Count, Sum: keep * c.Sum})
		}
	}
}

// excuse reports whether the last instant may be excused, and notes that it was.
func (f *Warming) excuse() bool {
	if f.excusedAt.Before(f.at) && f.excused < f.Duration*3/2 {
		f.excused, f.excusedAt = f.excused+f.Interval, f.at
	}
	return f.excusedAt.Equal(f.at)
}

// IsInDoubt reports whether cold instances are being excused, although none like them has got warm yet.
func (f *Warming) IsInDoubt() bool { return !f.hasProof && f.at.Sub(f.excusedAt) <= maxPause }

// Replaced returns when the oldest instance started, if it is still cold and all that were before it are gone. Like Cold, it uses up time.
func (f *Warming) Replaced() (at time.Time, ok bool) {
	return f.oldestAt, f.isLater(f.oldestAt, f.firstAt) && f.at.Sub(f.oldestAt) <= f.Duration && f.excuse()
}

// Young returns the last instant's events of the young instances.
func (f *Warming) Young(measure int) picture.Level { return f.young[measure] }

// Cold is what young instances had of the last instant's events. It is zero unless they did worse than the others.
type Cold struct {
	OfTotal, OfBad float64
	// IsAlone says that the other instances aren't in trouble too.
	IsAlone bool
}

// Cold excuses young instances that do worse than the others, and than null, the worst usual share.
// That uses up some of the time for which instances are excused.
func (f *Warming) Cold(measure int, null float64) Cold {
	young, old := f.young[measure], f.recentOld[measure]
	if young.Mean() <= coldFactor*max(null, old.Mean()) || !f.excuse() {
		return Cold{}
	}
	all := young.Plus(f.old[measure])
	areOthersFarWorse := isAbove(old, 2*null)
	mayOthersBeCold := f.at.Sub(f.oldestAt) <= f.Duration
	return Cold{OfTotal: young.Count / all.Count, OfBad: young.Sum / all.Sum, IsAlone: !areOthersFarWorse || mayOthersBeCold}
}
