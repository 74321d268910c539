package warmup

import (
	"cmp"
	"maps"
	"time"

	"github.com/bakewatch/bakewatch/internal/picture"
	"github.com/bakewatch/bakewatch/rules/eprocess"
)

const (
	// maxPause is longer than a scrape interval. An instance that has served within it still serves.
	maxPause = 75 * time.Second
	// maxStarts is how often one instance may warm up.
	maxStarts = 2
	// Beyond maxRemembered instances, those that don't serve are forgotten.
	maxRemembered = 2000
)

// Fleet follows the instances of a version. The oldest speak for it, and so do all that are warm. The others are young.
type Fleet struct {
	Tallies  []Tally // up to three
	Interval time.Duration
	// Duration is how long an instance warms up.
	Duration time.Duration

	instances             map[string]*instance
	beganAt               time.Time // the first step
	at, firstAt, oldestAt time.Time // the last instant, the version's first start, and that of the oldest that serves
	young, old, recentOld counts

	// excused is for how long cold instances were excused since a late one last got warm. Its limit ends a crash loop's excuse.
	excused   time.Duration
	excusedAt time.Time
	hasProof  bool // one has got warm
}

type instance struct {
	startedAt, servedAt time.Time
	restarts            int
	isWarm              bool
}

// Add takes the next step.
func (f *Fleet) Add(step *picture.Step) {
	f.at, f.oldestAt = step.At, time.Time{}
	f.young, f.old = counts{}, counts{}
	if f.instances == nil {
		f.instances = map[string]*instance{}
		f.beganAt = step.At
	}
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
		if in := f.instances[shares[i].ID]; !in.isWarm && f.isLater(in.startedAt, f.oldestAt) {
			sum = &f.young
		}
		for k, tally := range f.Tallies {
			sum[k] = sum[k].Plus(tally(&shares[i].Counts))
		}
	}
	f.rememberOld()
	if len(f.instances) > maxRemembered {
		maps.DeleteFunc(f.instances, func(_ string, in *instance) bool { return f.at.Sub(in.servedAt) > maxPause })
	}
}

// isLater is false for instances that start together, although their first scrapes differ.
func (f *Fleet) isLater(a, b time.Time) bool { return a.Sub(b) > f.Interval }

func (f *Fleet) update(now *picture.Share) {
	in := f.instances[now.ID]
	if in == nil {
		in = &instance{}
		f.instances[now.ID] = in
	} else if now.HasRestarted {
		in.restarts++
		if in.restarts < maxStarts {
			in.startedAt, in.servedAt, in.isWarm = time.Time{}, time.Time{}, false
		}
	}
	if now.Requests() > 0 {
		f.noteServing(in)
	}
	if f.at.Sub(in.servedAt) <= maxPause && (f.oldestAt.IsZero() || in.startedAt.Before(f.oldestAt)) {
		f.oldestAt = in.startedAt
	}
}

func (f *Fleet) noteServing(in *instance) {
	from := f.at.Add(-f.Interval)
	if from.Before(f.beganAt) { // the first step is mostly from before the deployment, so it makes no instance older than the new ones
		from = f.beganAt
	}
	in.servedAt, in.startedAt, f.firstAt = f.at, cmp.Or(in.startedAt, from), cmp.Or(f.firstAt, from)
	if in.isWarm || from.Sub(in.startedAt) < f.Duration {
		return
	}
	if in.isWarm = true; f.isLater(in.startedAt, f.firstAt) {
		f.excused, f.hasProof = 0, true
	}
}

// rememberOld keeps about four evaluations, but nothing of the oldest instances' own cold start.
func (f *Fleet) rememberOld() {
	keep := 0.75
	if f.at.Sub(f.oldestAt) <= f.Duration+f.Interval {
		keep = 0
	}
	for i, c := range f.recentOld {
		if f.old[i].Total > 0 {
			f.recentOld[i] = f.old[i].Plus(eprocess.Counts{Total: keep * c.Total, Bad: keep * c.Bad})
		}
	}
}

// excuse reports whether the last instant may be excused, and notes that it was.
func (f *Fleet) excuse() bool {
	if f.excusedAt.Before(f.at) && f.excused < f.Duration*3/2 {
		f.excused, f.excusedAt = f.excused+f.Interval, f.at
	}
	return f.excusedAt.Equal(f.at)
}

// IsInDoubt reports whether cold instances are being excused, although none like them has got warm yet.
func (f *Fleet) IsInDoubt() bool { return !f.hasProof && f.at.Sub(f.excusedAt) <= maxPause }

// Replaced returns when the oldest instance started, if it is still cold and all that were before it are gone.
func (f *Fleet) Replaced() (at time.Time, ok bool) {
	return f.oldestAt, f.isLater(f.oldestAt, f.firstAt) && f.at.Sub(f.oldestAt) <= f.Duration && f.excuse()
}

// Cold is what young instances had of the last instant's events. It is zero unless they did worse than the others.
type Cold struct {
	OfTotal, OfBad float64
	// IsAlone says that the other instances aren't in trouble too.
	IsAlone bool
}

// Cold takes the worst share that is usual for a measure.
func (f *Fleet) Cold(measure int, null float64) Cold {
	young, old := f.young[measure], f.recentOld[measure]
	if young.BadShare() <= coldFactor*max(null, old.BadShare()) || !f.excuse() {
		return Cold{}
	}
	all := young.Plus(f.old[measure])
	return Cold{OfTotal: young.Total / all.Total, OfBad: young.Bad / all.Bad, IsAlone: !isAbove(old, 2*null) || f.at.Sub(f.oldestAt) <= f.Duration}
}

// RemoveFrom returns the counts without those of the cold instances.
func (c Cold) RemoveFrom(all eprocess.Counts) eprocess.Counts {
	if c.OfTotal == 0 || !all.IsKnown() {
		return all
	}
	total := all.Total * (1 - c.OfTotal)
	return eprocess.Counts{Total: total, Bad: min(total, all.Bad*(1-c.OfBad))}
}
