package blackbox

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// A probe's series has labels of its prober, such as the pod. So when the prober is replaced, one series ends, and another of
// the same address begins. They are one probe. Two series that run side by side stay two, because they can disagree.

// addProbes comes before their results, so that series which begin together inherit nothing from each other. It leaves room for
// the probes of the past, which may have had other labels.
func (e *evidence) addProbes(at time.Time, samples []rules.Sample) {
	for _, s := range samples {
		key := keyOf(s.Labels)
		if e.probes[key] != nil || len(e.probes) >= maxOthers {
			continue
		}
		p := e.newSuccessor(nameTarget(s.Labels), at)
		i, _ := slices.BinarySearchFunc(e.sorted, p, func(a, b *probe) int { return cmp.Compare(a.target, b.target) })
		e.probes[key] = p
		e.sorted = slices.Insert(e.sorted, i, p)
	}
}

// newSuccessor returns a probe with all that is known of the address's last one.
func (e *evidence) newSuccessor(target string, at time.Time) *probe {
	var last *probe
	for _, p := range e.sorted { // of one address, the newest comes first
		isLater := last == nil || p.lastAt.After(last.lastAt)
		if p.target == target && p.foundAt.Before(at) && isLater {
			last = p
		}
	}
	next := *cmp.Or(last, &probe{target: target})
	next.foundAt = at
	if next.failure != nil {
		next.failure = new(*next.failure)
	}
	return &next
}

// isReplaced reports whether the series has ended, and a newer one of its address has taken over.
func (e *evidence) isReplaced(p *probe) bool {
	return slices.ContainsFunc(e.sorted, func(other *probe) bool {
		beganAtItsEnd := other.foundAt.After(p.foundAt) && other.foundAt.After(p.lastAt.Add(-maxHandover))
		return other.target == p.target && beganAtItsEnd && other.lastAt.Sub(p.lastAt) > 2*p.pause
	})
}
