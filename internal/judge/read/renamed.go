package read

import (
	"cmp"
	"slices"
	"time"
)

// twin is what a counter keeps when its target gets other labels.
type twin struct {
	class classKey
	field field
}

// renaming compares the new series of an instance with those that it had one step ago.
type renaming struct{ old, born []*track }

// discountRenamed takes from new series what they had counted under other labels. Argo Rollouts, for example, relabels pods
// at promotion. That has happened if each series of an instance has a new twin that goes on where it stands.
func (t *table) discountRenamed() {
	byInstance := map[string]*renaming{}
	for _, tr := range t.order {
		if name := tr.owner.instance; name != "" && tr.isPresent && tr.readAt.IsZero() {
			r := cmp.Or(byInstance[name], &renaming{})
			r.born = append(r.born, tr)
			byInstance[name] = r
		}
	}
	for _, tr := range t.order {
		if r := byInstance[tr.owner.instance]; r != nil && tr.readAt.Equal(t.readAt) && !tr.isRenamed {
			r.old = append(r.old, tr)
		}
	}
	for _, r := range byInstance {
		r.discount()
	}
}

func (r *renaming) discount() {
	if len(r.born) < len(r.old) {
		return
	}
	counted, now := sumTwins(r.old), sumTwins(r.born)
	for key, before := range counted {
		if value, exists := now[key]; !exists || value < before {
			return
		}
	}
	for _, tr := range r.born {
		for i := range tr.counters {
			c := &tr.counters[i]
			if key := (twin{tr.class.classKey, c.field}); now[key] > 0 {
				c.increase -= counted[key] * (c.value / now[key])
			}
		}
	}
	for _, tr := range r.old {
		tr.isRenamed = tr.total() > 0
	}
}

func sumTwins(tracks []*track) map[twin]float64 {
	sums := map[twin]float64{}
	for _, tr := range tracks {
		for _, c := range tr.counters {
			sums[twin{tr.class.classKey, c.field}] += c.last
		}
	}
	return sums
}

// minOverlapSteps is how many of its largest steps a sum must hold, so that no burst of requests happens to double it.
const minOverlapSteps = 10

// discountOverlap is discountRenamed for a sum by instance. That has each request twice until the old series end.
func (t *track) discountOverlap(gap time.Duration) {
	all := t.all()
	hasEnded := all.overlap > 0 && all.value-all.overlap < all.last
	hasBegun := gap == 0 && t.hasDoubled(all)
	for i := range t.counters {
		c := &t.counters[i]
		if hasEnded {
			c.overlap = 0
		} else if hasBegun {
			c.overlap = c.last
		}
		c.value = max(min(0, c.value), c.value-c.overlap)
	}
}

func (t *track) hasDoubled(all counter) bool {
	if all.overlap > 0 || all.largestIncrease == 0 || all.last <= minOverlapSteps*all.largestIncrease {
		return false
	}
	hasLess := func(c counter) bool { return c.isPresent && c.value < 2*c.last-0.5 }
	return all.value-2*all.last <= restartRoom*all.last/minOverlapSteps && !slices.ContainsFunc(t.counters, hasLess)
}

// discountShared drops the first values of a new series that stands about as high as the others of its kind. A queue such as BullMQ
// keeps its counters in a store, so each new process begins with all that was ever counted. Call it before readAt is set.
func (t *table) discountShared() {
	highest := map[classKey]float64{}
	for _, tr := range t.order {
		if !tr.readAt.IsZero() {
			highest[tr.class.classKey] = max(highest[tr.class.classKey], tr.total())
		}
	}
	for _, tr := range t.order {
		known := highest[tr.class.classKey]
		if tr.readAt.IsZero() && known > 0 && tr.total() > known/2 {
			tr.dropIncreases()
		}
	}
}
