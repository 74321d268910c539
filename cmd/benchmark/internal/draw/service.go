package draw

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"slices"
	"sync"

	"github.com/bakewatch/bakewatch/rules"
)

// service is what the released service is like when nothing is wrong.
type service struct {
	instances   int
	rate        float64 // users' requests a second
	usualErrors float64 // a share
	median      float64 // seconds, of the main route
	startTime   int     // until an instance serves

	strategy  rules.DeploymentStrategy
	isInPlace bool // an instance stops, and the next starts at its address

	hasVersions, hasRoutes         bool // as labels; a toggle's version is its cohort
	hasPayments, hasProxy, hasPods bool
	isWorker                       bool
	oddities
	olderPast         int // before the history that every service has
	hasEarlierRelease bool

	shape       recording
	shapeOffset int // minutes

	movedShare float64 // of the requests, from the main route to the slow one
	memory     float64 // bytes; 0: there are no metrics of memory and handles
	garbage    float64 // the share by which memory varies
}

func drawService(d dice) service {
	s := service{
		instances:         int(d.size(1, 31)),
		rate:              d.size(0.5, 500),
		usualErrors:       d.size(0.0001, 0.005),
		median:            d.size(0.004, 0.15),
		startTime:         d.seconds(10, 35),
		strategy:          rules.StrategyRolling,
		hasVersions:       d.chance(0.5),
		hasRoutes:         d.chance(0.5),
		hasEarlierRelease: d.chance(0.5),
		shape:             steady,
	}
	if d.chance(0.7) { // rolling updates are the most common, and come in two forms
		s.strategy = pick(d, rules.StrategyRolling, rules.StrategyBlueGreen, rules.StrategyCanary, rules.StrategyFeatureToggle)
	}
	s.isInPlace = s.strategy == rules.StrategyRolling && d.chance(0.5)
	if d.chance(0.5) {
		s.shape = pick(d, recordings()...)
		s.shapeOffset = d.IntN(len(s.shape.Percents) - (history+2*hour)/minute)
	}
	return s
}

func (s *service) drawDetails(d dice) {
	s.movedShare = d.size(0.1, 0.2) - slowRoute.share
	s.memory, s.garbage = d.size(50e6, 2e9), d.size(0.01, 0.3)
}

func (s service) shareOf(r *route) float64 {
	switch r {
	case mainRoute:
		return r.share - s.movedShare
	case slowRoute:
		return r.share + s.movedShare
	case paymentRoute:
		return r.share * oneIf(s.hasPayments)
	}
	return r.share
}

func (s service) medianOf(r *route) float64 {
	if r == paymentRoute {
		return paymentMedian
	}
	return s.median * r.slowness
}

func (s service) String() string {
	return fmt.Sprintf("strategy=%s in-place=%t instances=%d rate=%.3g versions=%t routes=%t shape=%s median=%.0fms earlier-release=%t payments=%t proxy=%t pods=%t past=%s",
		s.strategy, s.isInPlace, s.instances, s.rate, s.hasVersions, s.hasRoutes, s.shape.Name, 1000*s.median, s.hasEarlierRelease, s.hasPayments, s.hasProxy, s.hasPods, duration(s.past()))
}

func (s service) demand(t int) float64 {
	return s.rate * s.shape.Percents[(s.shapeOffset+(t+s.past())/minute)%len(s.shape.Percents)] / 100
}

// need is what a service must have, so that something can happen to it. Nil fits all.
type need func(service) bool

func (s service) has(n need) bool { return n == nil || n(s) }

// starts reports whether its releases start processes, which those of a flag don't.
func starts(s service) bool           { return s.strategy != rules.StrategyFeatureToggle }
func earlierStarts(s service) bool    { return starts(s) && s.hasEarlierRelease }
func canary(s service) bool           { return s.strategy == rules.StrategyCanary }
func severalInstances(s service) bool { return s.instances >= 3 }
func spareInstance(s service) bool    { return s.instances >= 2 }
func routeLabel(s service) bool       { return s.hasRoutes }
func upToTenInstances(s service) bool { return s.instances <= 10 }

// steadyParts gives a tenth of the service a dozen requests a minute.
func steadyParts(s service) bool { return s.rate >= 2 }

// noticeableDurations grow by tens of milliseconds if they triple.
func noticeableDurations(s service) bool { return s.median >= 0.025 }

func allOf(needs ...need) need {
	return func(s service) bool { return !slices.ContainsFunc(needs, func(n need) bool { return !n(s) }) }
}

type recording struct {
	Name     string
	Percents []float64 // of the mean rate, by minute
}

var steady = recording{Name: "steady", Percents: []float64{100}}

//go:embed recordings/rates.json
var recordedRates []byte

var recordings = sync.OnceValue(func() (all []recording) {
	if err := json.Unmarshal(recordedRates, &all); err != nil {
		panic(err)
	}
	return all
})
