package course

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

// forgetAfter outlasts gaps in an instance's scrapes.
const forgetAfter = 10 * time.Minute

// Life is what a Roster knows of an instance. A rule embeds it beside its own numbers.
type Life struct {
	Name, Host, Pod string
	// BornAt is the first step of its process; zero: that ran before the roster began.
	BornAt, SeenAt time.Time
	// HostGoneAt is the last step at which its machine was.
	HostGoneAt time.Time
	Restarts   int
	// IsNew says that it has appeared or restarted since the rollout began.
	IsNew bool
	// WasAway says that the step before SeenAt lacked it.
	WasAway bool
}

func (l *Life) life() *Life { return l }

// Label is its name for people.
func (l *Life) Label() string { return cmp.Or(l.Pod, l.Name) }

// Roster is the list of a service's instances. For each step, call Advance, and then See with each instance.
type Roster[I any, P interface {
	*I
	life() *Life
}] struct {
	Rollout Rollout
	// Memory is how long it keeps those that have left; 0: forgetAfter.
	Memory time.Duration
	At     time.Time

	previous time.Time
	byID     map[string]P
}

// Advance begins a step.
func (r *Roster[I, P]) Advance(at time.Time) {
	maps.DeleteFunc(r.byID, func(_ string, i P) bool {
		return min(r.At.Sub(i.life().SeenAt), r.At.Sub(i.life().HostGoneAt)) > cmp.Or(r.Memory, forgetAfter)
	})
	r.previous, r.At = r.At, at
}

// See returns the instance at an address.
func (r *Roster[I, P]) See(now *picture.Instance) P {
	i := r.see(now.Name, now.Name, now.Process.IsReplaced)
	i.life().Host, i.life().Pod = now.Host, now.Pod
	return i
}

// SeeShare is instead of See, for a list of those that count requests.
func (r *Roster[I, P]) SeeShare(now *picture.Share) P {
	return r.see(now.ID, now.Instance, now.HasRestarted)
}

func (r *Roster[I, P]) see(id, name string, isReplaced bool) P {
	i, isKnown := r.byID[id]
	if r.byID == nil {
		r.byID = map[string]P{}
	}
	if !isKnown {
		i = new(I)
		r.byID[id] = i
	}
	l := i.life()
	l.WasAway = !isKnown || l.SeenAt.Before(r.previous)
	l.Name, l.SeenAt = name, r.At
	if isKnown && !isReplaced {
		return i
	}
	if isKnown {
		l.Restarts++
	}
	if !r.previous.IsZero() {
		l.BornAt = r.At
	}
	l.IsNew = r.At.After(r.Rollout.From) && (isReplaced || !slices.Contains(r.Rollout.ofPrevious, name))
	return i
}

// Find returns nil for an unknown name, or ID of a share.
func (r *Roster[I, P]) Find(id string) P { return r.byID[id] }

// Forget makes the next one at that address another instance.
func (r *Roster[I, P]) Forget(id string) { delete(r.byID, id) }

// Has reports whether any known instance is so.
func (r *Roster[I, P]) Has(is func(P) bool) bool {
	for _, i := range r.byID {
		if is(i) {
			return true
		}
	}
	return false
}

// Known includes those that have left. It is sorted by name.
func (r *Roster[I, P]) Known() []P {
	return slices.SortedFunc(maps.Values(r.byID), func(a, b P) int { return strings.Compare(a.life().Name, b.life().Name) })
}

// Listed has those of the last step.
func (r *Roster[I, P]) Listed() []P {
	return slices.DeleteFunc(r.Known(), func(i P) bool { return i.life().SeenAt.Before(r.At) })
}
