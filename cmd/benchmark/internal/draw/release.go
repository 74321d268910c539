// Package draw measures Bakewatch on random releases. A seed draws a service, a fault of its new version, and a
// distraction. The daemon's loop judges their samples, and the right answer follows from what was drawn.
//
// Start reading at New, then faults.go, distractions.go and truth.go. NewDays draws a run of releases from the same parts.
package draw

import (
	"fmt"
	"hash/crc32"
	"math"
	"regexp"
	"slices"

	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
	"github.com/bakewatch/bakewatch/cmd/benchmark/simulator"
)

// Most versions are healthy, because their goals are counted in thousandths.
const (
	faultChance       = 0.25
	distractionChance = 0.5
)

// FirstFullSeed is where, in each million, seeds begin to draw quiet faults, their twins, memory and handles too.
// Lower seeds keep their releases, because tests name them.
const FirstFullSeed = 100_000

// Release is all that a seed draws.
type Release struct {
	seed        uint64
	service     service
	fault       fault
	distraction distraction
	trouble     trouble     // of the distraction
	also        distraction // one of harmlessChanges, or zero
}

// New draws each part by itself. It draws the service again only if the rest can't happen to it: a feature toggle
// has no cold start.
func New(seed uint64) Release {
	r := Release{seed: seed, fault: noFault, distraction: noDistraction}
	isFull := seed%harness.ReportingSeed >= FirstFullSeed
	faults, distractions := faults, distractions
	if isFull {
		faults, distractions = slices.Concat(faults, quietFaults), slices.Concat(distractions, twins)
	}
	isWide := seed%harness.ReportingSeed >= FirstWideSeed
	if isWide {
		faults, distractions = append(faults, wideFaults...), append(distractions, scrapeGap)
	}
	if d := newDice(seed, "change"); isWide && d.chance(distractionChance) {
		r.also = pick(d, harmlessChanges...)
	}
	if d := newDice(seed, "fault"); d.chance(faultChance) {
		r.fault = pick(d, faults...)
	}
	if d := newDice(seed, "distraction"); d.chance(distractionChance) {
		r.distraction = pick(d, distractions...)
		r.trouble = drawTrouble(d, r.distraction.symptoms)
	}
	if r.also.name == r.distraction.name { // twice as much needn't be harmless
		r.also = distraction{}
	}
	d := newDice(seed, "service")
	for {
		r.service = drawService(d)
		if isFull {
			r.service.drawDetails(d)
		}
		if isWide {
			r.service.widen(d)
		}
		if r.service.has(r.fault.needs) && r.service.has(r.distraction.needs) {
			r.service.hasPods = isWide && replacesPods(r.service) && newDice(seed, "pods").chance(podsChance)
			return r
		}
	}
}

// maxSkippedSeeds ends the search for a description that no release has.
const maxSkippedSeeds = 100_000

// Find returns the first releases from a seed on whose descriptions match.
func Find(first uint64, count int, pattern *regexp.Regexp) (found []Release) {
	lastMatch := first
	for seed := first; len(found) < count && seed-lastMatch < maxSkippedSeeds; seed++ {
		if r := New(seed); pattern.MatchString(r.String()) {
			found = append(found, r)
			lastMatch = seed
		}
	}
	return found
}

// String describes the release in one line.
func (r Release) String() string {
	return fmt.Sprintf("seed=%d fault=%s distraction=%s %s", r.seed, r.fault.name, r.distraction.name, r.service)
}

// kind names the fault or, without one, the distraction.
func (r Release) kind() string {
	if r.fault.name == noFault.name {
		return r.distraction.name
	}
	return r.fault.name
}

// dice are the random numbers of one part of a release. A change to one part leaves the others as they were.
type dice struct{ simulator.RandomStream }

func newDice(seed uint64, part string) dice {
	return dice{simulator.NewRandomStream(seed, uint64(crc32.ChecksumIEEE(fmt.Append(nil, part, seed))))}
}

func (d dice) chance(p float64) bool { return d.Float64() < p }

// seconds draws whole ticks.
func (d dice) seconds(low, high int) int { return low + tick*d.IntN((high-low)/tick+1) }

// size draws each order of magnitude equally often.
func (d dice) size(low, high float64) float64 { return low * math.Pow(high/low, d.Float64()) }

func pick[T any](d dice, from ...T) T { return from[d.IntN(len(from))] }
