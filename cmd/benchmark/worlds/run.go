package worlds

import (
	"fmt"
	"hash/crc32"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/bakewatch/bakewatch/rules/counting"
)

// Scenario is a world at one request rate, with or without the old version beside the new one.
type Scenario struct {
	World
	requestsPerSecond float64
	hasOldVersion     bool
}

// String returns what Config.CellPattern is matched with, such as "100% fail, 10/s, old version".
func (c Scenario) String() string {
	control := "no control"
	if c.hasOldVersion {
		control = "old version"
	}
	return fmt.Sprintf("%s, %g/s, %s", c.Name, c.requestsPerSecond, control)
}

// Config says what to simulate.
type Config struct {
	Seed                          uint64
	HealthyDeploymentsPerScenario int
	CellPattern                   *regexp.Regexp
	WorkerCount                   int
}

func (c Config) badDeploymentsPerScenario() int { return max(40, c.HealthyDeploymentsPerScenario/10) }

// Run simulates and judges all deployments.
func (c Config) Run() Report {
	var cells []Scenario
	for _, world := range AllWorlds() {
		for _, requestsPerSecond := range []float64{0.5, 10, 300} {
			for _, hasOldVersion := range []bool{false, true} {
				if cell := newCell(world, requestsPerSecond, hasOldVersion); c.CellPattern.MatchString(cell.String()) {
					cells = append(cells, cell)
				}
			}
		}
	}
	results := make([]cellResult, len(cells))
	var started atomic.Int64
	var workers sync.WaitGroup
	for range c.WorkerCount {
		workers.Go(func() {
			for i := int(started.Add(1)) - 1; i < len(cells); i = int(started.Add(1)) - 1 {
				results[i] = c.runCell(cells[i])
			}
		})
	}
	workers.Wait()
	return Report{config: c, results: results}
}

func newCell(world World, requestsPerSecond float64, hasOldVersion bool) Scenario {
	if world.evaluationSeconds == 0 {
		world.evaluationSeconds = 15
	}
	return Scenario{world, requestsPerSecond, hasOldVersion}
}

func (c Config) runCell(cell Scenario) cellResult {
	deployments := c.HealthyDeploymentsPerScenario
	if cell.fault != nil {
		deployments = c.badDeploymentsPerScenario()
	} else if cell.goal == calmTarget {
		deployments *= 2 // the strictest target needs a narrower confidence interval
	}
	r := cellResult{Scenario: cell, deploymentCount: deployments}
	seed := c.Seed ^ uint64(crc32.ChecksumIEEE([]byte(cell.String())))<<20
	for number := range uint64(deployments) {
		counts, faultStart := cell.simulateDeployment(seed, number)
		o := counts.JudgeWithDefaultPlan()
		if o.SecondsToQuestion > 0 {
			r.secondsToQuestion = append(r.secondsToQuestion, o.SecondsToQuestion-faultStart)
		}
		if o.SecondsToRollback > 0 {
			r.secondsToRollback = append(r.secondsToRollback, o.SecondsToRollback-faultStart)
		}
		if o.Passed {
			r.calledHealthy++
		}
	}
	return r
}

// cellResult counts the outcomes of one cell.
type cellResult struct {
	Scenario
	deploymentCount                      int
	secondsToQuestion, secondsToRollback []int // of the deployments that had one, after the fault began
	calledHealthy                        int
}

// blamedPerThousand returns the measured rate of questions and rollbacks, and its 95% confidence interval.
func (r cellResult) blamedPerThousand() (rate, low, high float64) {
	blamed := len(r.secondsToQuestion)
	low, high = counting.WilsonInterval(blamed, r.deploymentCount)
	return 1000 * float64(blamed) / float64(r.deploymentCount), 1000 * low, 1000 * high
}

// medianOverAllDeployments returns the median over all deployments, or false if at least half of them had none.
func (r cellResult) medianOverAllDeployments(seconds []int) (int, bool) {
	if 2*len(seconds) <= r.deploymentCount {
		return 0, false
	}
	return slices.Sorted(slices.Values(seconds))[r.deploymentCount/2], true
}

// missesTarget reports whether a bad version isn't found in time, or whether surely too many healthy ones are blamed.
func (r cellResult) missesTarget() bool {
	if r.fault == nil {
		_, low, _ := r.blamedPerThousand()
		return low > r.maxBlamedPerThousand()
	}
	isLate := func(seconds []int, limit int) bool {
		median, ok := r.medianOverAllDeployments(seconds)
		return limit > 0 && (!ok || median > limit)
	}
	return r.goal.findsAll && len(r.secondsToQuestion) < r.deploymentCount ||
		isLate(r.secondsToQuestion, r.goal.secondsToQuestion) || isLate(r.secondsToRollback, r.goal.secondsToRollback)
}

func (r cellResult) maxBlamedPerThousand() float64 {
	if r.hasOldVersion {
		return r.goal.maxBlamedPerThousandWithControl
	}
	return r.goal.maxBlamedPerThousand
}
