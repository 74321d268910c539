package blackbox

import (
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// others are the probes of other services. They tell a version's failure from that of the prober, or of a proxy that all share.
type others struct {
	failing map[string]otherFailure
	// wellAt is the last success of any.
	wellAt time.Time
	// overflowedAt is when there were last too many to follow.
	overflowedAt time.Time
}

type otherFailure struct {
	target      string
	first, last time.Time
	status      status
}

func (o *others) add(at time.Time, failing, lastSuccesses []rules.Sample) {
	maps.DeleteFunc(o.failing, func(_ string, f otherFailure) bool { return at.Sub(f.last) > timeToRecover })
	for _, s := range failing {
		key := nameTarget(s.Labels) // it outlasts the prober
		f, isKnown := o.failing[key]
		if !isKnown && len(o.failing) >= maxOthers {
			o.overflowedAt = at
			continue
		}
		if !isKnown {
			f = otherFailure{target: key, first: at}
		}
		f.last, f.status = at, status(s.Value)
		o.failing[key] = f
	}
	for _, s := range lastSuccesses {
		if timeOf(s).After(o.wellAt) {
			o.wellAt = timeOf(s)
		}
	}
}

// listAlike returns the targets that began to fail at about the same time and in the same way, and still do.
func (o *others) listAlike(own *failure) (targets []string) {
	for _, f := range o.failing {
		if f.status.isLike(own.status) && f.first.Sub(own.first).Abs() <= likeOnset {
			targets = append(targets, f.target)
		}
	}
	slices.Sort(targets)
	return slices.Compact(targets)
}
