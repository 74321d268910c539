package worlds

import (
	"fmt"
	"math"

	"github.com/bakewatch/bakewatch/cmd/benchmark/simulator"
)

// World is one kind of service and deployment.
type World struct {
	Name               string
	background         background
	hasNoErrorsBefore  bool // else 0.3% of requests fail usually
	coldStart          coldStart
	fault              fault // nil: the version is healthy
	earlierDeployments int   // healthy ones, one each hour
	isAnnouncedLate    bool  // 1 to 3 minutes after the version went live
	evaluationSeconds  int   // between evaluations; 0: 15
	goal               goal
}

// goal is what a judge should reach. Zero values aren't checked.
type goal struct {
	maxBlamedPerThousand, maxBlamedPerThousandWithControl float64 // of 1,000 healthy deployments
	secondsToQuestion, secondsToRollback                  int     // at most, in the median
	findsAll                                              bool
}

// background is what happens to all versions of a service.
type background string

const (
	steady             background = "steady"
	dailyCycle         background = "daily cycle"
	drift              background = "drift"
	smallErrorClusters background = "errors in clusters of 4"
	largeErrorClusters background = "errors in clusters of 20"
	nightlyJob         background = "nightly job"
	autoscaling        background = "autoscaling"
	retryStorms        background = "retry storms"
	brokenClient       background = "one broken client"
	blips              background = "blips"
	counterResets      background = "counter resets"
	missedScrapes      background = "missed scrapes"
	idlePeriods        background = "idle periods"
)

// coldStart is the errors that vanish within 2 to 5 minutes of a deployment.
type coldStart struct {
	minPeak, maxPeak        float64 // share of requests; both 0: versions start cleanly
	shape                   coldStartShape
	affectedDeploymentShare float64 // of deployments; 0: all
}

type coldStartShape int

const (
	coldStartFading            coldStartShape = iota
	coldStartConstant                         // until it ends at once
	coldStartExponentialFading                // fast at first
	coldStartBriefOutage                      // nearly everything fails for up to a minute
)

// fault draws what a bad version does: the share of requests that fail, by the seconds since the deployment.
type fault func(simulator.RandomStream) func(second float64) float64

func newConstantFault(share float64) fault { return failingFrom(0, share) }

func failingFrom(start, share float64) fault {
	return func(simulator.RandomStream) func(float64) float64 {
		return func(second float64) float64 {
			if second < start {
				return 0
			}
			return share
		}
	}
}

// flapping fails for some seconds of each cycle, whose phase is random.
func flapping(failingSeconds, cycleSeconds, share float64) fault {
	return func(random simulator.RandomStream) func(float64) float64 {
		phase := random.Float64() * cycleSeconds
		return func(second float64) float64 {
			if math.Mod(second+phase, cycleSeconds) < failingSeconds {
				return share
			}
			return 0
		}
	}
}

// newLeakFault fails more and more for 15 minutes, up to 30%.
func newLeakFault(startMinute float64) fault {
	return func(simulator.RandomStream) func(float64) float64 {
		return func(second float64) float64 { return 0.3 * min(1, max(0, (second/60-startMinute)/15)) }
	}
}

var (
	calmTarget           = goal{maxBlamedPerThousand: 1, maxBlamedPerThousandWithControl: 1}
	coldTarget           = goal{maxBlamedPerThousand: 5, maxBlamedPerThousandWithControl: 5}
	noisyWorldGoal       = goal{maxBlamedPerThousand: 15, maxBlamedPerThousandWithControl: 3}
	outageTarget         = goal{secondsToQuestion: 45, secondsToRollback: 60, findsAll: true}
	failing20PercentGoal = goal{secondsToQuestion: 260, secondsToRollback: 260, findsAll: true}
	failing5PercentGoal  = goal{secondsToQuestion: 330, secondsToRollback: 330, findsAll: true}
	flappingFaultGoal    = goal{secondsToQuestion: 240, findsAll: true}
)

// AllWorlds returns the worlds that the benchmark knows.
func AllWorlds() []World {
	all := []World{
		{Name: "no error ever", hasNoErrorsBefore: true, background: steady, goal: calmTarget},
		{Name: "no error ever, idle periods", hasNoErrorsBefore: true, background: idlePeriods, goal: calmTarget},
		{Name: "cold start, level 3–30%", background: dailyCycle, coldStart: coldStart{minPeak: 0.03, maxPeak: 0.3, shape: coldStartConstant}, goal: coldTarget},
		{Name: "cold start, level 3–30%, at each of 20 deployments", background: dailyCycle, coldStart: coldStart{minPeak: 0.03, maxPeak: 0.3, shape: coldStartConstant}, earlierDeployments: 20, goal: coldTarget},
		{Name: "cold start, fast fading 5–50%", background: dailyCycle, coldStart: coldStart{minPeak: 0.05, maxPeak: 0.5, shape: coldStartExponentialFading}, goal: coldTarget},
		{Name: "cold start, 50–100% for 24–60 s", background: dailyCycle, coldStart: coldStart{minPeak: 0.5, maxPeak: 1, shape: coldStartBriefOutage}, goal: coldTarget},

		{Name: "100% fail", background: dailyCycle, fault: newConstantFault(1), goal: outageTarget},
		{Name: "20% fail", background: dailyCycle, fault: newConstantFault(0.2), goal: failing20PercentGoal},
		{Name: "5% fail", background: dailyCycle, fault: newConstantFault(0.05), goal: failing5PercentGoal},
		{Name: "1% fail", background: dailyCycle, fault: newConstantFault(0.01)},
		{Name: "100% fail, no error before", hasNoErrorsBefore: true, background: steady, fault: newConstantFault(1), goal: outageTarget},
		{Name: "5% fail, no error before", hasNoErrorsBefore: true, background: steady, fault: newConstantFault(0.05), goal: failing5PercentGoal},
		{Name: "100% fail from minute 10", background: dailyCycle, fault: failingFrom(600, 1), goal: outageTarget},
		{Name: "fails 30 s of 2 min", background: dailyCycle, fault: flapping(30, 120, 1), goal: flappingFaultGoal},
		{Name: "fails 20 s of 1 min", background: dailyCycle, fault: flapping(20, 60, 1), goal: flappingFaultGoal},
		{Name: "fails 45 s of 5 min", background: dailyCycle, fault: flapping(45, 300, 1), goal: flappingFaultGoal},
		{Name: "leak from minute 8", background: dailyCycle, fault: newLeakFault(8), goal: goal{findsAll: true}},
		{Name: "leak from minute 20", background: dailyCycle, fault: newLeakFault(20), goal: goal{findsAll: true}},
		{Name: "100% fail, autoscaling", background: autoscaling, fault: newConstantFault(1), goal: outageTarget},
		{Name: "20% fail, autoscaling", background: autoscaling, fault: newConstantFault(0.2), goal: goal{findsAll: true}},
		{Name: "leak from minute 8, one broken client", background: brokenClient, fault: newLeakFault(8), goal: goal{findsAll: true}},
		{Name: "20% fail, idle periods", background: idlePeriods, fault: newConstantFault(0.2)},
		{Name: "5% fail, announced late", background: dailyCycle, fault: newConstantFault(0.05), isAnnouncedLate: true, goal: failing5PercentGoal},
		{Name: "100% fail, announced late", background: dailyCycle, fault: newConstantFault(1), isAnnouncedLate: true, goal: outageTarget},
	}
	for _, b := range []background{steady, dailyCycle, drift, smallErrorClusters, largeErrorClusters, counterResets, missedScrapes, idlePeriods} {
		all = append(all, World{Name: string(b), background: b, goal: calmTarget})
	}
	for _, b := range []background{nightlyJob, autoscaling, retryStorms, brokenClient, blips} {
		all = append(all, World{Name: string(b), background: b, goal: noisyWorldGoal})
	}
	for _, peak := range [][2]float64{{0.01, 0.05}, {0.1, 0.5}} {
		cold, name := coldStart{minPeak: peak[0], maxPeak: peak[1]}, fmt.Sprintf("cold start, %g–%g%%", 100*peak[0], 100*peak[1])
		all = append(all, World{Name: name + ", deployed rarely", background: dailyCycle, coldStart: cold, goal: coldTarget})
		all = append(all, World{Name: name + ", at each of 20 deployments", background: dailyCycle, coldStart: cold, earlierDeployments: 20, goal: coldTarget})
		cold.affectedDeploymentShare = 0.1
		for _, n := range []int{10, 25, 40} {
			all = append(all, World{Name: fmt.Sprintf("%s, at a tenth of %d deployments", name, n), background: dailyCycle, coldStart: cold, earlierDeployments: n, goal: coldTarget})
		}
	}
	for _, n := range []int{10, 40} {
		suffix := fmt.Sprintf(" after %d clean starts", n)
		all = append(all,
			World{Name: "20% fail" + suffix, background: dailyCycle, earlierDeployments: n, fault: newConstantFault(0.2), goal: goal{secondsToQuestion: 60, secondsToRollback: 90, findsAll: true}},
			World{Name: "5% fail" + suffix, background: dailyCycle, earlierDeployments: n, fault: newConstantFault(0.05), goal: goal{secondsToQuestion: 90, secondsToRollback: 120, findsAll: true}},
		)
	}
	for _, seconds := range []int{5, 60} {
		suffix := fmt.Sprintf(", evaluated every %d s", seconds)
		all = append(all,
			World{Name: "daily cycle" + suffix, background: dailyCycle, evaluationSeconds: seconds, goal: calmTarget},
			World{Name: "cold start, 10–50%" + suffix, background: dailyCycle, coldStart: coldStart{minPeak: 0.1, maxPeak: 0.5}, evaluationSeconds: seconds, goal: coldTarget},
			World{Name: "5% fail" + suffix, background: dailyCycle, fault: newConstantFault(0.05), evaluationSeconds: seconds},
			World{Name: "100% fail" + suffix, background: dailyCycle, fault: newConstantFault(1), evaluationSeconds: seconds},
		)
	}
	return all
}
