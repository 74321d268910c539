// Package drawnplans measures whether a written limit means what it says. A seed draws a plan with one limit, and a release.
// The reference shares no code with the judge: it is the alert that the plan's author would have written, run by Prometheus' engine.
//
// Start reading at New, then alert.go and result.go.
package drawnplans

import (
	"fmt"
	"math"
	"time"

	"github.com/bakewatch/bakewatch/cmd/benchmark/simulator"
	"github.com/bakewatch/bakewatch/rules"
)

// All times are seconds since the deployment.
const (
	scrapeInterval = 15
	minute         = 60
	history        = 150 * minute
	warmUp         = 5 * minute // the longest for a service whose starts are unknown
	bake           = 30 * minute
	watchLength    = bake + 15*minute
)

// leastAllowed bad requests fit into each window. With fewer, the alert itself is mostly chance.
const leastAllowed = 5

// Trial is all that a seed draws.
type Trial struct {
	seed uint64
	plan plan
	rate float64 // requests a second
	// before and after are the shares of bad requests of the two versions, as multiples of what the limit allows.
	before, after float64
	beforeSince   int // until then, the old version was far below the limit
	change        change
	changed       span
	oldShare      float64 // of the requests, which the old version keeps
}

type span struct{ from, until int }

// change is what the release does.
type change string

const (
	unchanged  change = "unchanged"
	halved     change = "halves what is above the limit"
	worseBelow change = "worse, but below the limit"
	burst      change = "one burst"
	justAbove  change = "a little above the limit"
	farAbove   change = "far above the limit"
	lateAbove  change = "above the limit, later"
)

// plan has one rule with a limit.
type plan struct {
	max      float64   // a share of errors, or seconds
	quantile float64   // 0: the rule is about errors
	edges    []float64 // of the histogram
	window   int
	judge    string // a key of the rule; may be empty
}

var bucketLayouts = [][]float64{
	{0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10}, // of Prometheus' clients
	{0.05, 0.1, 0.2, 0.3, 0.4, 0.5, 0.75, 1, 1.5, 2, 5},
	{0.01, 0.1, 0.3, 1.2, 5},
}

// New draws a plan, and a release of its service.
func New(seed uint64) Trial {
	d := dice{simulator.NewRandomStream(seed, 0)}
	t := Trial{seed: seed, plan: drawPlan(d), before: d.size(0.05, 0.5), beforeSince: -history, changed: span{0, watchLength}}
	t.rate = max(d.size(1, 100), leastAllowed/(t.plan.allowed()*float64(t.plan.window)))
	t.oldShare = pick(d, 0, 0, 0, 0.5)
	t.change = pick(d, unchanged, worseBelow, worseBelow, burst, justAbove, justAbove, farAbove, lateAbove)
	if wasAbove := d.IntN(10) < 3; wasAbove {
		t.before, t.beforeSince = d.size(1.5, 4), -minute*pick(d, 15, 45, 90, history/minute)
		t.change = pick(d, unchanged, halved, halved, farAbove)
	}
	t.drawChange(d)
	return t
}

func drawPlan(d dice) plan {
	p := plan{
		max: pick(d, 0.005, 0.01, 0.02, 0.05, 0.1), edges: pick(d, bucketLayouts...), window: minute * pick(d, 1, 2, 5, 5, 10),
		judge: pick(d, "", "", ", compare_to = []", ", judge = 'threshold'"),
	}
	if d.IntN(2) == 0 {
		p.max, p.quantile = pick(d, 0.1, 0.2, 0.25, 0.3, 0.4, 0.5, 0.75, 1), pick(d, 0.9, 0.95, 0.99)
	}
	return p
}

func (t *Trial) drawChange(d dice) {
	switch t.change {
	case unchanged:
		t.after = t.before
	case halved:
		t.after = t.before / 2
	case worseBelow:
		t.before, t.after = d.size(0.02, 0.1), d.size(0.25, 0.6)
	case burst: // it adds at most half of what a window allows
		const length = 2 * scrapeInterval
		t.changed.from = pick(d, minute, 90, 5*minute, 10*minute, 20*minute)
		t.changed.until = t.changed.from + length
		t.before, t.after = d.size(0.02, 0.2), d.size(0.2, 0.5)*float64(t.plan.window)/length
	case justAbove:
		t.after = d.size(1.3, 2)
	case farAbove:
		t.after = max(1, t.before) * d.size(3, 8)
	case lateAbove:
		t.after, t.changed.from = d.size(1.5, 5), minute*(6+d.IntN(10))
	}
}

// allowed returns the share of bad requests at the limit.
func (p plan) allowed() float64 {
	if p.quantile > 0 {
		return 1 - p.quantile
	}
	return p.max
}

func (p plan) rule() string {
	limit := fmt.Sprintf("kind = 'error-rate', max = '%g%%'", 100*p.max)
	if p.quantile > 0 {
		limit = fmt.Sprintf("kind = 'latency', quantile = %g, max = '%gms'", p.quantile, 1000*p.max)
	}
	return fmt.Sprintf("{ %s, window = '%s'%s }", limit, duration(p.window), p.judge)
}

// toml has the keys of the README's plan.
func (p plan) toml() string {
	return "select.version = 'version'\nrule = [" + p.rule() + "]\n"
}

// String describes the trial in one line.
func (t Trial) String() string {
	return fmt.Sprintf("seed=%d %s buckets=%d rate=%.3g old-share=%g before=%.2gx since=%dm %s: %.2gx from %s",
		t.seed, t.plan.rule(), len(t.plan.edges), t.rate, t.oldShare, t.before, t.beforeSince/minute, t.change, t.after, duration(t.changed.from))
}

func duration(seconds int) rules.Duration {
	return rules.Duration(time.Duration(seconds) * time.Second)
}

type dice struct{ simulator.RandomStream }

// size draws each order of magnitude equally often.
func (d dice) size(low, high float64) float64 { return low * math.Pow(high/low, d.Float64()) }

func pick[T any](d dice, from ...T) T { return from[d.IntN(len(from))] }
