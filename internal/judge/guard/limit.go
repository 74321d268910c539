package guard

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// Reach is the most that may follow from a claim.
type Reach uint8

// The reaches, in ascending order.
const (
	Remark Reach = iota // the version may pass, and its pass says what was seen
	Watch               // it can't pass, and no one is needed yet
	Notify              // no question, but watcher/messages may still page
	Ask
)

// Limit is what one guard allows.
type Limit struct {
	Reach Reach
	// Reason is one or more sentences, with the guard's own numbers.
	Reason string
	// Until is when a wait ends; zero: the limit holds for as long as its reason does.
	Until time.Time
	// Cause is what a guard of place suspects instead. Its reasons are ignored.
	Cause rules.BreachAttribution

	guard Name
	topic
}

// Result is what the guards make of a Case.
type Result struct {
	Limits []Limit // the least first, and one of each topic
	of     *Case
}

// Weigh lets every guard look at the case.
func Weigh(c *Case) Result { return weighBy(guards, c) }

func weighBy(list []Guard, c *Case) Result {
	r := Result{of: c}
	if c.IsOfImage {
		return r
	}
	limits := slices.Concat(c.findOwnLimits(list), c.inherit(list))
	slices.SortStableFunc(limits, func(a, b Limit) int {
		longerFirst := cmp.Compare(b.timeLeft(c.At), a.timeLeft(c.At))
		return cmp.Or(cmp.Compare(a.Reach, b.Reach), longerFirst, cmp.Compare(a.asks, b.asks), cmp.Compare(a.name, b.name))
	})
	for _, l := range limits {
		if !slices.ContainsFunc(r.Limits, func(known Limit) bool { return known.topic == l.topic }) {
			r.Limits = append(r.Limits, l)
		}
	}
	return r
}

// findOwnLimits returns those that still hold, by the names of their guards.
func (c *Case) findOwnLimits(list []Guard) (limits []Limit) {
	for _, g := range list {
		if g.limit == nil || c.isAnsweredByPlan(g.topic.asks) {
			continue
		}
		if l := g.limit(c); l != nil && g.Name.Applies(l.timeLeft(c.At) > 0) {
			l.guard, l.topic = g.Name, g.topic
			limits = append(limits, *l)
		}
	}
	slices.SortFunc(limits, func(a, b Limit) int { return cmp.Compare(a.guard, b.guard) })
	return limits
}

func (l *Limit) timeLeft(at time.Time) time.Duration {
	if l.Until.IsZero() {
		return math.MaxInt64
	}
	return l.Until.Sub(at)
}

func limit(reach Reach, format string, args ...any) *Limit {
	return &Limit{Reach: reach, Reason: fmt.Sprintf(format, args...)}
}

func (l *Limit) until(end time.Time) *Limit {
	l.Until = end.Truncate(time.Second)
	return l
}
