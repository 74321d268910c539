package quality

import (
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/bakewatch/bakewatch/cmd/benchmark/bakewatch"
	"github.com/bakewatch/bakewatch/cmd/benchmark/simulator"
)

// The other tools are tuned on other deployments than the reported ones.
const (
	TuningSeed    = 20_260_101
	ReportingSeed = 20_260_731
)

// ServiceProfile is a kind of service under one kind of noise.
type ServiceProfile struct {
	RequestsPerSecond, HealthyErrorRate float64
	Noise                               simulator.NoiseKind
}

func (s ServiceProfile) String() string {
	return fmt.Sprintf("%g/s p0=%g %s", s.RequestsPerSecond, s.HealthyErrorRate, s.Noise)
}

// AllServiceProfiles returns every combination of noise, request rate and error rate.
func AllServiceProfiles() (all []ServiceProfile) {
	for _, noise := range simulator.NoiseKindsToBenchmark() {
		for _, rate := range simulator.RequestRatesToBenchmark() {
			for _, p0 := range simulator.HealthyErrorRatesToBenchmark() {
				all = append(all, ServiceProfile{rate, p0, noise})
			}
		}
	}
	return all
}

// Config says how much to simulate.
type Config struct {
	Seed uint64
	// ChooseDeploymentCountsForControl returns how many healthy deployments of a service to simulate with a control,
	// and how many bad ones for each error rate factor. There can't be more bad ones than healthy ones.
	ChooseDeploymentCountsForControl func(ServiceProfile, simulator.ControlKind) (healthy, bad int)
	// ChooseDeploymentCountForThreeRules returns how many healthy deployments a plan with three rules judges. Optional.
	ChooseDeploymentCountForThreeRules func(ServiceProfile) int
	WorkerCount                        int
	OnProgress                         func(done, all int) // optional

	// LoadStoredPart returns what StorePart got in an earlier run with the same seed and counts. Both are
	// optional, and called by several goroutines.
	LoadStoredPart func(BenchmarkPartKey) (AlarmTallies, bool)
	StorePart      func(BenchmarkPartKey, AlarmTallies)
}

// BenchmarkPartKey names a part of the benchmark: one service profile with all detectors, or with
// a plan with three rules.
type BenchmarkPartKey struct {
	ServiceProfile
	UsesThreeRules bool
}

const simulationsPerJob = 50

type benchmarkPartProgress struct {
	BenchmarkPartKey
	resultsByJobIndex []AlarmTallies
	remainingJobs     atomic.Int64
	finishedResult    AlarmTallies
}

// simulationBatchJob is a range of one part's simulated services.
type simulationBatchJob struct {
	*benchmarkPartProgress
	jobIndexInPart                           int
	firstSimulationIndex, endSimulationIndex int
}

func (c Config) listParts() (parts []BenchmarkPartKey) {
	for _, s := range AllServiceProfiles() {
		parts = append(parts, BenchmarkPartKey{s, false})
		// The three rules have error rates of their own.
		if s.HealthyErrorRate == simulator.HealthyErrorRatesToBenchmark()[0] && c.ChooseDeploymentCountForThreeRules != nil {
			parts = append(parts, BenchmarkPartKey{s, true})
		}
	}
	return parts
}

func (c Config) simulationCountOfPart(p BenchmarkPartKey) (count int) {
	if p.UsesThreeRules {
		return c.ChooseDeploymentCountForThreeRules(p.ServiceProfile)
	}
	for _, control := range simulator.ControlKindsToBenchmark() {
		healthy, _ := c.ChooseDeploymentCountsForControl(p.ServiceProfile, control)
		count = max(count, healthy)
	}
	return count
}

// loadStoredPartsAndListJobs returns all parts, the jobs of those that are not stored yet, and their simulations.
func (c Config) loadStoredPartsAndListJobs() (parts []*benchmarkPartProgress, jobs []simulationBatchJob, simulations int) {
	for _, p := range c.listParts() {
		part := &benchmarkPartProgress{BenchmarkPartKey: p}
		parts = append(parts, part)
		if c.LoadStoredPart != nil {
			if stored, ok := c.LoadStoredPart(p); ok {
				part.finishedResult = stored
				continue
			}
		}
		count := c.simulationCountOfPart(p)
		for from := 0; from < count; from += simulationsPerJob {
			jobs = append(jobs, simulationBatchJob{part, len(part.resultsByJobIndex), from, min(from+simulationsPerJob, count)})
			part.resultsByJobIndex = append(part.resultsByJobIndex, nil)
		}
		simulations += count
		part.remainingJobs.Store(int64(len(part.resultsByJobIndex)))
	}
	return parts, jobs, simulations
}

// RunBenchmark simulates all deployments and returns the alarms of every detector.
func RunBenchmark(c Config) AlarmTallies {
	parts, jobs, simulations := c.loadStoredPartsAndListJobs()
	var next, done atomic.Int64
	var workers sync.WaitGroup
	for range max(1, c.WorkerCount) {
		workers.Go(func() {
			for i := int(next.Add(1)) - 1; i < len(jobs); i = int(next.Add(1)) - 1 {
				c.runJobAndStorePartIfFinished(jobs[i])
				if n := done.Add(int64(jobs[i].endSimulationIndex - jobs[i].firstSimulationIndex)); c.OnProgress != nil {
					c.OnProgress(int(n), simulations)
				}
			}
		})
	}
	workers.Wait()
	sum := AlarmTallies{}
	for _, p := range parts {
		sum.mergeResult(p.finishedResult)
	}
	return sum
}

// runJobAndStorePartIfFinished runs a job. The last job of a part merges and stores the part's results.
func (c Config) runJobAndStorePartIfFinished(j simulationBatchJob) {
	if j.UsesThreeRules {
		j.resultsByJobIndex[j.jobIndexInPart] = c.runJobWithThreeRules(j)
	} else {
		j.resultsByJobIndex[j.jobIndexInPart] = c.runJobWithAllDetectors(j)
	}
	if j.remainingJobs.Add(-1) > 0 {
		return
	}
	j.finishedResult = AlarmTallies{}
	for _, r := range j.resultsByJobIndex {
		j.finishedResult.mergeResult(r)
	}
	j.resultsByJobIndex = nil
	if c.StorePart != nil {
		c.StorePart(j.BenchmarkPartKey, j.finishedResult)
	}
}

func (c Config) runJobWithAllDetectors(j simulationBatchJob) AlarmTallies {
	r := AlarmTallies{}
	detectors := AllDetectors()
	for n := j.firstSimulationIndex; n < j.endSimulationIndex; n++ {
		base := simulator.DeploymentCase{RequestsPerSecond: j.RequestsPerSecond, HealthyErrorRate: j.HealthyErrorRate, ErrorRateFactor: 1, NoiseKind: j.Noise}
		service := simulator.NewSimulatedService(base, c.Seed, uint64(n))
		startRun := make([]func(simulator.DeploymentCase) simulator.DetectorRun, len(detectors))
		for i := range detectors {
			startRun[i] = detectors[i].Factory(service.ServiceHistory)
		}
		for _, control := range simulator.ControlKindsToBenchmark() {
			healthy, bad := c.ChooseDeploymentCountsForControl(j.ServiceProfile, control)
			for _, factor := range simulator.ErrorRateFactorsToBenchmark() {
				if n >= healthy || factor != 1 && n >= bad {
					continue
				}
				deployment := base
				deployment.ErrorRateFactor, deployment.Control = factor, control
				scrapes := service.SimulateDeployment(factor, control)
				for i := range detectors {
					if !detectors[i].IgnoresControl || control == simulator.ControlNone {
						r.getOrCreateTally(AlarmTallyKey{deployment, detectors[i].Name}).addOutcome(runDetectorUntilRollback(startRun[i](deployment), scrapes))
					}
				}
			}
		}
	}
	return r
}

// runDetectorUntilRollback shows the scrapes to a detector until it rolls back.
func runDetectorUntilRollback(d simulator.DetectorRun, scrapes []simulator.ScrapeDelta) (o deploymentOutcome) {
	// The others never ask before they roll back.
	watch, isBakewatch := d.(interface{ Outcome() bakewatch.WatchOutcome })
	for i, s := range scrapes {
		if d.ObserveAndCheckAlarm(s) && o.alarmScrapeNumber == 0 {
			o.alarmScrapeNumber = i + 1
		}
		if o.alarmScrapeNumber > 0 && (!isBakewatch || watch.Outcome().RolledBackWithoutAsking) {
			o.rollbackWithoutAskingScrapeNumber = i + 1
			break
		}
	}
	return o
}
