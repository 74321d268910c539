// Package effect says what a release has changed, for better or worse. No ruling depends on it. It is pure.
//
//	tracker.go  compares the bake with the time before it, or with the old version beside it
//	routes.go   routes that came or went
//	look.go     compares later hours with the same hours before the release
//	report.go   what is stored, and its sentences
package effect

import (
	"cmp"
	"math"
	"slices"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/internal/judge/yardstick"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// Measure is stored in journals.
type Measure string

// The measures.
const (
	Errors  Measure = "errors"
	Latency Measure = "latency"
	CPU     Measure = "cpu"
	Memory  Measure = "memory"
	Handles Measure = "handles" // only later looks have them
)

type traits struct {
	name     string
	unit     quantity.Unit
	ruleKind string // that judges it
	symptom  serving.Symptom
	// slack is a difference that matters to no one.
	slack float64
	level func(*block) picture.Level
}

var measures = map[Measure]traits{
	Errors:  {"error rate", quantity.UnitRatio, "error-rate", serving.Errors, 0.001, func(b *block) picture.Level { return b.errors }},
	Latency: {"mean latency", quantity.UnitSeconds, "latency", serving.Slowness, 0.001, func(b *block) picture.Level { return b.latency }},
	CPU:     {"CPU per request", quantity.UnitSeconds, rules.KindResources, serving.Usage, 0, func(b *block) picture.Level { return b.cpu }},
	Memory:  {"memory", quantity.UnitBytes, rules.KindResources, serving.Usage, 8 << 20, func(b *block) picture.Level { return b.memory }},
	Handles: {"open handles", quantity.UnitNone, rules.KindResources, serving.Usage, 50, func(b *block) picture.Level { return b.handles }},
}

// OfPass are the measures that a pass reports, in their order.
func OfPass() []Measure { return []Measure{Errors, Latency, CPU, Memory} }

// OfRule returns the measures that a kind of rule judges.
func OfRule(kind string) []Measure {
	return slices.DeleteFunc(append(OfPass(), Handles), func(m Measure) bool { return measures[m].ruleKind != kind })
}

// Name is for people, in the middle of a sentence.
func (m Measure) Name() string { return cmp.Or(measures[m].name, string(m)) }

// Title is Name at the start of one.
func (m Measure) Title() string { return capitalize(m.Name()) }

// Format returns a value with its unit.
func (m Measure) Format(value float64) string { return quantity.Format(value, measures[m].unit) }

func (m Measure) scale() yardstick.Scale {
	switch m {
	case Errors:
		return yardstick.ProvenShare()
	case Latency:
		return yardstick.Mean(durationSpread)
	default:
		return yardstick.Gauge()
	}
}

// durationSpread is the standard deviation of a request's duration, in means. Real ones have long tails.
const durationSpread = 1.5

// exceeds reports whether one level is higher than another by more than a rise, chance and slack.
func (m Measure) exceeds(high, low picture.Level, rise float64) bool {
	if !high.IsKnown() || !low.IsKnown() || high.Mean()-low.Mean() <= measures[m].slack {
		return false
	}
	count := high.Count * low.Count / (high.Count + low.Count) // both have their chance
	pair, scale := picture.Level{Sum: high.Mean() * count, Count: count}, m.scale()
	switch m {
	case Errors:
		rise = max(rise, 1/math.Sqrt(count)) // with that of the scale, four standard deviations
	case Latency:
		rise = max(rise, scale.Chance(pair, low.Mean()))
	default:
	}
	return scale.Rise(pair, low.Mean()) > rise
}

// block is what a service did in some minutes.
type block struct {
	errors, latency picture.Level
	// cpu is cores of requests a second. The others are readings.
	cpu, cores, memory, handles picture.Level
}

func (b *block) addCounts(c *picture.Counts) {
	b.errors = b.errors.Plus(serving.Errors.Of(c))
	if took := serving.Slowness.Of(c); took.IsKnown() {
		b.latency = b.latency.Plus(took)
	}
}

func (b *block) addUsage(u picture.Usage) {
	if u.Cores > 0 && u.RequestsPerSecond > 0 {
		b.cpu = b.cpu.Plus(picture.Level{Sum: u.Cores, Count: u.RequestsPerSecond})
		b.cores = b.cores.Plus(reading(u.Cores))
	}
	b.memory, b.handles = b.memory.Plus(reading(u.Bytes)), b.handles.Plus(reading(u.Handles))
}

// reading takes 0 for unknown, as the picture does.
func reading(value float64) picture.Level {
	if value <= 0 {
		return picture.Level{}
	}
	return picture.Level{Sum: value, Count: 1}
}

func (b *block) requests() float64 { return max(b.errors.Count, b.latency.Count) }

// typical adds up the middle third of the blocks by each measure, so that neither a start nor a blip counts.
// A measure that most of them lack is unknown.
func typical(blocks []block) block {
	middle := func(level func(*block) picture.Level) (sum picture.Level) {
		var known []picture.Level
		for i := range blocks {
			if l := level(&blocks[i]); l.IsKnown() {
				known = append(known, l)
			}
		}
		if 2*len(known) < len(blocks) {
			return sum
		}
		slices.SortFunc(known, func(a, b picture.Level) int { return cmp.Compare(a.Mean(), b.Mean()) })
		for _, l := range known[len(known)/3 : len(known)-len(known)/3] {
			sum = sum.Plus(l)
		}
		return sum
	}
	return block{
		errors: middle(measures[Errors].level), latency: middle(measures[Latency].level), cpu: middle(measures[CPU].level),
		cores: middle(func(b *block) picture.Level { return b.cores }), memory: middle(measures[Memory].level), handles: middle(measures[Handles].level),
	}
}
