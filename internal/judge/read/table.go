package read

import (
	"cmp"
	"hash/maphash"
	"maps"
	"slices"
	"time"

	"github.com/prometheus/common/model"

	"github.com/bakewatch/bakewatch/rules"
)

// maxTracks bounds a table's memory while labels keep changing. Beyond it, series that have ended are forgotten at once.
const maxTracks = 50_000

// table follows the series of one topic from step to step.
type table struct {
	topic
	detail detail
	// hasStamps says that the time of each owner's newest sample is read too.
	hasStamps bool
	// mayBeShared says that its counters may outlive their processes.
	mayBeShared bool

	tracks  map[uint64]*track // by the hash of their labels
	order   []*track          // as they appeared, so that sums come out alike each time
	owners  map[string]*owner
	classes map[classKey]*class

	readAt   time.Time     // zero: nothing is known to subtract
	filledAt time.Time     // of the last answer with series
	elapsed  time.Duration // between the last two answers
	samples  int           // at this step
	err      error         // why this step has no counts
}

// owner is the series that one instance has for one version.
type owner struct {
	id, instance string
	place        place
	label        string // of its version
	hasNoVersion bool
	// stamp is when its newest sample was taken, in Unix seconds.
	stamp     float64
	falls     int
	readAt    time.Time
	readiness readiness
	ownerStep
}

// ownerStep is what one step has shown.
type ownerStep struct {
	isPresent, isNew bool
	newStamp         float64  // 0: unknown
	movement         movement // the worst

	err error
}

// isBehind reports whether the answer is older than the last one, because it comes from another replica.
func (o *owner) isBehind() bool { return o.newStamp > 0 && o.newStamp < o.stamp }

// isLive is false if its series have ended, and only their last samples are left to count.
func (t *table) isLive(o *owner) bool { return o.isPresent && (o.newStamp > 0 || !t.hasStamps) }

func newTable(about topic, d detail) *table {
	return &table{topic: about, detail: d, tracks: map[uint64]*track{}, owners: map[string]*owner{}, classes: map[classKey]*class{}}
}

var hashSeed = maphash.MakeSeed()

// hashTrack is the same for all counters of a track.
func hashTrack(series map[string]string) (hash uint64) {
	for name, value := range series {
		switch name {
		case model.MetricNameLabel, feedLabel, model.BucketLabel, rangeLabel:
		default:
			hash += maphash.Comparable(hashSeed, [2]string{name, value})
		}
	}
	return hash
}

var errFirstValues = rules.NewQueryError(rules.QueryResultEmpty, "earlier values are unknown, so counting starts now")

// count turns the values of this step into increases.
func (t *table) count(at time.Time) {
	hasNewTracks := false
	for _, tr := range t.order {
		if !tr.isPresent {
			continue
		}
		o := tr.owner
		o.isPresent, o.isNew = true, o.readAt.IsZero()
		switch {
		case t.detail == summed:
			tr.readAt = time.Time{} // its values are increases already
			tr.count(0)
		case !o.isBehind():
			hasNewTracks = hasNewTracks || tr.readAt.IsZero()
			o.movement = max(o.movement, tr.follow(t.readAt.Sub(cmp.Or(tr.readAt, t.readAt))))
		}
	}
	if t.readAt.IsZero() && t.detail != summed {
		t.err = errFirstValues
	} else if hasNewTracks {
		t.discountRenamed()
		if t.mayBeShared {
			t.discountShared()
		}
	}
	for _, tr := range t.order {
		if tr.isPresent {
			tr.readAt, tr.owner.readAt, t.filledAt = at, at, at
			tr.mayBeOfOld = tr.mayBeOfOld && tr.owner.movement == wasReset
		} else if tr.owner.movement == wasReset {
			tr.readAt = time.Time{} // it has ended with its process
		}
	}
	t.elapsed = at.Sub(t.readAt)
	t.readAt = at
}

// dropIncreases is for values that only show where the counters stand.
func (t *table) dropIncreases() {
	for _, tr := range t.order {
		tr.dropIncreases()
	}
}

func (t *track) dropIncreases() {
	for i := range t.counters {
		t.counters[i].increase = 0
	}
}

// endStep also drops what has been gone for too long. An outage doesn't count, or all series would seem new after it.
func (t *table) endStep() {
	memory := seriesMemory
	if len(t.order) > maxTracks || t.detail == summed {
		memory = 0
	}
	oldest := t.filledAt.Add(-memory)
	isGone := func(tr *track) bool { return tr.readAt.Before(oldest) || tr.isRenamed && tr.readAt.Before(t.readAt) }
	for _, tr := range t.order {
		tr.endStep()
	}
	for _, o := range t.owners {
		o.stamp = max(o.stamp, o.newStamp)
		o.ownerStep = ownerStep{}
	}
	t.order = slices.DeleteFunc(t.order, isGone)
	if len(t.order) < len(t.tracks) {
		maps.DeleteFunc(t.tracks, func(_ uint64, tr *track) bool { return isGone(tr) })
		maps.DeleteFunc(t.owners, func(_ string, o *owner) bool { return o.readAt.Before(oldest) })
		clear(t.classes)
	}
	t.samples, t.err = 0, nil
}
