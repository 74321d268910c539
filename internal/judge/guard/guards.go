package guard

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// guards is the one list. Its order doesn't matter.
var guards = []guard{
	{nameOfUnfelt, ofHarm, unfelt},
	{"odd requests", ofHarm, anyOf(extraRequests, onlyProbes, oneTenant)},
	{"occasional restart", ofHarm, occasionalRestart},
	{"no loss", ofLoss, anyOf(onlyScrapes, onlySidecars, onlyChecks, onePod, onlyMissing, noErrors, fewerRequests, alertStopped)},

	{"within the margin", ofLoss, withinMargin},
	{"before", ofPlace, beganBefore},
	{"old instances", ofPlace, oldInstances},
	{"few instances", ofPlace, anyOf(fewSuffer, othersStarted)},
	{"hosts", ofPlace, anyOf(hostsGone, heldUp)},
	{"dependency", ofPlace, anyOf(dependencySuffers, deployedAtOnset)},
	{"other services", ofPlace, anyOf(othersSuffer, sharedAlert)},
	{"load", ofPlace, loadRose},

	{"ordinary", ofTime, anyOf(ordinary, drifted)},
	{"start", ofTime, stillStarting},
	{"fading", ofTime, fading},
	{nameOfLate, ofTime, beganLate},
	{nameOfEnded, ofTime, ended},
	{"undecided", ofDoubt, anyOf(podsUndecided, mayBeEvicted, mayBeDraining, mayBeOfBadVersion, unproven)},
}

type guard struct {
	name  string
	asks  question
	limit look
}

// look returns nil if it has nothing to say.
type look func(*Case) *Limit

// anyOf returns the least limit of several ways to find the same.
func anyOf(looks ...look) look {
	return func(c *Case) (least *Limit) {
		for _, find := range looks {
			if l := find(c); l != nil && l.holdsAt(c.At) && (least == nil || l.compare(least, c.At) < 0) {
				least = l
			}
		}
		return least
	}
}

type question uint8

const (
	ofHarm  question = iota // do users suffer?
	ofLoss                  // is the sign about their requests at all?
	ofPlace                 // does something else suffer too, or only a part of the version?
	ofTime                  // does its course point away from the version?
	ofDoubt                 // will the cluster soon tell more?
)

// isAnsweredByPlan is true for what a written limit settles: how much is too much, and when to act.
func (q question) isAnsweredByPlan() bool { return q == ofHarm || q == ofTime }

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

	guard string
	asks  question
}

// Result is what the guards make of a Case.
type Result struct {
	Limits []Limit // the least first
	of     *Case
}

// Weigh lets every guard look at the case.
func Weigh(c *Case) Result { return weighBy(guards, c) }

func weighBy(list []guard, c *Case) Result {
	r := Result{of: c}
	if c.IsOfImage {
		return r
	}
	for _, g := range list {
		if c.IsWritten && g.asks.isAnsweredByPlan() {
			continue
		}
		if l := g.limit(c); l != nil && l.holdsAt(c.At) {
			l.guard, l.asks = g.name, g.asks
			r.Limits = append(r.Limits, *l)
		}
	}
	r.Limits = append(r.Limits, c.inherit(list)...)
	slices.SortStableFunc(r.Limits, func(a, b Limit) int {
		return cmp.Or(a.compare(&b, c.At), cmp.Compare(a.asks, b.asks), strings.Compare(a.guard, b.guard))
	})
	r.Limits = firstOfEachGuard(r.Limits)
	return r
}

func firstOfEachGuard(limits []Limit) (first []Limit) {
	for _, l := range limits {
		if !slices.ContainsFunc(first, func(known Limit) bool { return known.guard == l.guard }) {
			first = append(first, l)
		}
	}
	return first
}

// compare puts the lesser reach first, and then the longer wait.
func (l *Limit) compare(other *Limit, at time.Time) int {
	return cmp.Or(cmp.Compare(l.Reach, other.Reach), cmp.Compare(other.timeLeft(at), l.timeLeft(at)))
}

func (l *Limit) holdsAt(at time.Time) bool { return l.timeLeft(at) > 0 }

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
