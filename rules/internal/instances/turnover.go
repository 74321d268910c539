package instances

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

// maxReplacementDelay is how long a scheduler takes to replace a dead instance. Autoscalers wait longer before they reverse a step.
const maxReplacementDelay = 4 * time.Minute

// run is the life of an instance, whose successor may get another address.
type run struct {
	*instance

	from, aliveAt time.Time
}

func (r *run) uptime() time.Duration { return r.aliveAt.Sub(r.from) }

// turnover has the recent runs of all versions, in the order in which they began.
type turnover []*run

// add takes an instance that a step lists. One that never comes up lives for as long as it is listed.
func (t *turnover) add(at time.Time, i *instance, now *picture.Instance) {
	if !now.SampledAt.IsZero() {
		at = now.SampledAt
	}
	if i.run == nil {
		i.run = &run{instance: i, from: at, aliveAt: at}
		*t = append(*t, i.run)
	}
	if i.isUp() || !i.hasBeenUp() {
		i.run.aliveAt = later(i.run.aliveAt, at)
	}
}

func (t *turnover) forget(before time.Time) {
	*t = slices.DeleteFunc(*t, func(r *run) bool { return r.SeenAt.Before(before) })
}

func (t turnover) where(is func(*run) bool) turnover {
	return slices.DeleteFunc(slices.Clone(t), func(r *run) bool { return !is(r) })
}

// replica is one place in the fleet, which instances have held one after the other.
type replica struct {
	replaced turnover
	current  *run
	// longestVacancy is between the end of one and the beginning of the next.
	longestVacancy time.Duration
}

// findReplicas gives each new run the place that has been vacant longest. Without one, the fleet has grown.
func (t turnover) findReplicas(hasEnded func(*run) bool) (all []*replica) {
	var ending []*replica // by their ends
	for _, r := range t {
		for len(ending) > 0 && r.from.Sub(ending[0].current.aliveAt) > maxReplacementDelay {
			ending = ending[1:]
		}
		place := &replica{current: r}
		if len(ending) > 0 && r.from.After(ending[0].current.aliveAt) {
			place, ending = ending[0], ending[1:]
			place.replace(r)
		} else {
			all = append(all, place)
		}
		if hasEnded(r) {
			k, _ := slices.BinarySearchFunc(ending, r.aliveAt, func(p *replica, at time.Time) int { return p.current.aliveAt.Compare(at) })
			ending = slices.Insert(ending, k, place)
		}
	}
	return all
}

func (p *replica) replace(next *run) {
	p.longestVacancy = max(p.longestVacancy, next.from.Sub(p.current.aliveAt))
	p.replaced = append(p.replaced, p.current)
	p.current = next
}

func (p *replica) keepsDying() bool { return len(p.replaced) > 1 }
