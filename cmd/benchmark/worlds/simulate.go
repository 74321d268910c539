package worlds

import (
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/cmd/benchmark/bakewatch"
	"github.com/bakewatch/bakewatch/cmd/benchmark/simulator"
	"github.com/bakewatch/bakewatch/rules/eprocess"
)

const (
	daySeconds             = 86_400
	watchSeconds           = 3 * simulator.BakeSeconds // a bake is extended twice at most
	usualErrorRate         = 0.003
	minutesBetweenReleases = 60
	longestColdStart       = 360 // seconds
)

// simulation holds what to expect in each step of the history and of the bake.
type simulation struct {
	Scenario
	random                     simulator.RandomStream
	stepSeconds                int
	historySteps               int
	requestsByStep             []float64
	errorRateByStep            []float64 // of all versions
	brokenClientRequestsByStep []float64 // failing requests that one client sends besides
	newVersionErrorRateByStep  []float64 // error rate in each step of the bake, besides errorRate
}

// simulateDeployment also returns how many seconds after the deployment a bad version begins to fail.
func (c Scenario) simulateDeployment(seed, number uint64) (d bakewatch.CountsAroundDeployment, faultStart int) {
	s := c.newSimulation(simulator.NewRandomStream(seed, number))
	s.applyBackground()
	d.EarlierDeploymentMinutesAgo = s.deployEarlierVersions()
	s.deployNewVersion()

	newVersionCounts, oldVersionCounts := make([]eprocess.Counts, len(s.newVersionErrorRateByStep)), []eprocess.Counts(nil)
	for i := range newVersionCounts {
		step := s.historySteps + i
		newVersionCounts[i] = s.count(s.requestsByStep[step], combineErrorRates(s.errorRateByStep[step], s.newVersionErrorRateByStep[i]), s.brokenClientRequestsByStep[step])
		if c.hasOldVersion {
			oldVersionCounts = append(oldVersionCounts, s.drawRequestCountsOfSteps(step, step+1))
		}
	}
	if c.background == counterResets || c.background == missedScrapes {
		s.loseCounts(newVersionCounts)
	}
	perEvaluation := c.evaluationSeconds / s.stepSeconds
	d.EvaluationInterval = time.Duration(c.evaluationSeconds) * time.Second
	d.NewVersion, d.OldVersion = eprocess.SumInGroups(newVersionCounts, perEvaluation), eprocess.SumInGroups(oldVersionCounts, perEvaluation)
	minutes, lastHour := s.countHistory()
	d.HistoryByMinute, d.RecentHistory = minutes, eprocess.SumInGroups(lastHour, perEvaluation)
	if c.background == missedScrapes {
		s.missScrapes(d.NewVersion)
	}
	return d, s.stepSeconds * max(0, slices.IndexFunc(s.newVersionErrorRateByStep, func(rate float64) bool { return rate > 0 }))
}

func (c Scenario) newSimulation(random simulator.RandomStream) *simulation {
	s := &simulation{Scenario: c, random: random, stepSeconds: min(15, c.evaluationSeconds)}
	errorRate, days := usualErrorRate, 2
	if c.hasNoErrorsBefore {
		errorRate = 0
	}
	if errorRate > 0 && c.requestsPerSecond*errorRate < 0.01 {
		days = 5 // the rule reads more than a day if there were few errors
	}
	s.historySteps = days * daySeconds / s.stepSeconds
	steps := s.historySteps + watchSeconds/s.stepSeconds
	s.requestsByStep, s.errorRateByStep, s.brokenClientRequestsByStep = make([]float64, steps), make([]float64, steps), make([]float64, steps)
	s.newVersionErrorRateByStep = make([]float64, watchSeconds/s.stepSeconds)
	for i := range steps {
		s.requestsByStep[i], s.errorRateByStep[i] = c.requestsPerSecond*float64(s.stepSeconds), errorRate
	}
	return s
}

// applyBackground changes the traffic and the errors of all versions.
func (s *simulation) applyBackground() {
	switch s.background {
	case dailyCycle:
		s.applyDailyCycle()
	case drift:
		s.applyDrift()
	case nightlyJob:
		start := s.random.IntN(daySeconds)
		for day := 0; day*daySeconds < len(s.requestsByStep)*s.stepSeconds; day++ {
			delay := 120 * s.random.NormFloat64()
			s.forEachStepInPeriod((day*daySeconds+start+int(delay))/s.stepSeconds, 1200, func(i int) { s.errorRateByStep[i] *= 8; s.requestsByStep[i] *= 1.5 })
		}
	case autoscaling:
		s.forRandomEvents(36, func(step int) {
			coldInstances := 0.2 * s.between(0.05, 0.4)
			s.forEachStepInPeriod(step, s.between(15, 60), func(i int) { s.errorRateByStep[i] += coldInstances })
		})
	case retryStorms:
		s.forRandomEvents(3, func(step int) {
			errorRate, trafficFactor := s.between(0.2, 0.6), s.between(2, 4)
			s.forEachStepInPeriod(step, s.between(30, 90), func(i int) { s.errorRateByStep[i] = errorRate; s.requestsByStep[i] *= trafficFactor })
		})
	case brokenClient:
		s.forRandomEvents(2, func(step int) {
			requests := s.requestsPerSecond * float64(s.stepSeconds) * s.between(0.03, 0.3)
			s.forEachStepInPeriod(step, s.between(120, 900), func(i int) { s.brokenClientRequestsByStep[i] += requests })
		})
	case blips:
		s.forRandomEvents(4, func(step int) {
			factor := math.Pow(10, s.between(1, 2))
			s.forEachStepInPeriod(step, s.between(15, 75), func(i int) { s.errorRateByStep[i] = min(0.95, s.errorRateByStep[i]*factor) })
		})
	case idlePeriods:
		busy, idle := s.convertSecondsToSteps(s.between(60, 600)), s.convertSecondsToSteps(s.between(60, 1200))
		phase := s.random.IntN(busy + idle)
		for i := range s.requestsByStep {
			if (i+phase)%(busy+idle) >= busy {
				s.requestsByStep[i] = 0
			}
		}
	case steady, smallErrorClusters, largeErrorClusters, counterResets, missedScrapes: // the expected values stay the same
	}
}

// applyDailyCycle varies traffic by a factor of 2.5 over the day, with noise of 15% over ten minutes, and errors by
// other phases.
func (s *simulation) applyDailyCycle() {
	trafficPhase, errorPhase, halfDayPhase := s.between(0, 2*math.Pi), s.between(0, 2*math.Pi), s.between(0, 2*math.Pi)
	noise, kept := 0.0, math.Exp(-60.0/600)
	var trafficFactor, errorFactor float64
	for i := range s.requestsByStep {
		if second := i * s.stepSeconds; second%60 == 0 {
			timeOfDay := 2 * math.Pi * float64(second) / daySeconds
			noise = noise*kept + 0.15*math.Sqrt(1-kept*kept)*s.random.NormFloat64()
			trafficFactor = math.Exp(0.9*math.Sin(timeOfDay+trafficPhase) + noise)
			errorFactor = math.Exp(0.5*math.Sin(timeOfDay+errorPhase) + 0.3*math.Sin(2*timeOfDay+halfDayPhase))
		}
		s.requestsByStep[i] *= trafficFactor
		s.errorRateByStep[i] *= errorFactor
	}
}

// applyDrift varies errors by a factor of typically 1.5 over hours.
func (s *simulation) applyDrift() {
	const deviation = 0.4
	logFactor, kept := deviation*s.random.NormFloat64(), math.Exp(-float64(s.stepSeconds)/3600)
	for i := range s.errorRateByStep {
		logFactor = logFactor*kept + deviation*math.Sqrt(1-kept*kept)*s.random.NormFloat64()
		s.errorRateByStep[i] *= math.Exp(logFactor - deviation*deviation/2)
	}
}

// deployEarlierVersions lets healthy versions start in the history, and returns when.
func (s *simulation) deployEarlierVersions() (minutesAgo []int) {
	last := 15 + s.random.IntN(minutesBetweenReleases)
	for ago := last + (s.earlierDeployments-1)*minutesBetweenReleases; ago >= last; ago -= minutesBetweenReleases {
		minutesAgo = append(minutesAgo, ago)
		rates := s.errorRateByStep[s.historySteps-ago*60/s.stepSeconds:]
		for i, share := range s.drawColdStart() {
			rates[i] = combineErrorRates(rates[i], share)
		}
	}
	return minutesAgo
}

// deployNewVersion lets the new version start, and fail if it is bad.
func (s *simulation) deployNewVersion() {
	copy(s.newVersionErrorRateByStep, s.drawColdStart())
	if s.fault == nil {
		return
	}
	const partsOfStep = 5 // a version may fail for a part of a step
	share := s.fault(s.random)
	for i := range s.newVersionErrorRateByStep {
		sum := 0.0
		for part := range partsOfStep {
			sum += share((float64(i) + (float64(part)+0.5)/partsOfStep) * float64(s.stepSeconds))
		}
		s.newVersionErrorRateByStep[i] = combineErrorRates(s.newVersionErrorRateByStep[i], sum/partsOfStep)
	}
	if s.isAnnouncedLate {
		live := s.historySteps - s.convertSecondsToSteps(s.between(60, 180))
		for i := live; i < s.historySteps; i++ {
			s.errorRateByStep[i] = combineErrorRates(s.errorRateByStep[i], share(float64((i-live)*s.stepSeconds)))
		}
	}
}

// drawColdStart returns the error rate in each step after a start, or nothing if the version starts cleanly.
func (s *simulation) drawColdStart() []float64 {
	c := s.coldStart
	if c.maxPeak == 0 || c.affectedDeploymentShare > 0 && s.random.Float64() >= c.affectedDeploymentShare {
		return nil
	}
	peak, duration := s.between(c.minPeak, c.maxPeak), s.between(120, 300)
	rates := make([]float64, s.convertSecondsToSteps(longestColdStart))
	for i := range rates {
		second := (float64(i) + 0.5) * float64(s.stepSeconds)
		switch {
		case c.shape == coldStartBriefOutage: // it may end within a step
			rates[i] = peak * min(1, max(0, duration/5/float64(s.stepSeconds)-float64(i)))
		case second >= duration:
		case c.shape == coldStartConstant:
			rates[i] = peak
		case c.shape == coldStartExponentialFading:
			rates[i] = peak * math.Exp(-3*second/duration)
		case c.shape == coldStartFading:
			rates[i] = peak * math.Pow(1-second/duration, 1.5)
		}
	}
	return rates
}

// countHistory returns the minutes before the deployment, and the steps of the last hour. Older steps are
// drawn as whole minutes, which saves most of the time.
func (s *simulation) countHistory() (minutes, lastHour []eprocess.Counts) {
	stepsPerMinute, recent := 60/s.stepSeconds, s.historySteps-3600/s.stepSeconds
	for step := 0; step < recent; step += stepsPerMinute {
		minutes = append(minutes, s.drawRequestCountsOfSteps(step, step+stepsPerMinute))
	}
	for step := recent; step < s.historySteps; step++ {
		lastHour = append(lastHour, s.drawRequestCountsOfSteps(step, step+1))
	}
	return append(minutes, eprocess.SumInGroups(lastHour, stepsPerMinute)...), lastHour
}

// drawRequestCountsOfSteps draws what all versions count from one step until before another.
func (s *simulation) drawRequestCountsOfSteps(from, to int) eprocess.Counts {
	var requests, failing, brokenClientRequests float64
	for i := from; i < to; i++ {
		requests += s.requestsByStep[i]
		failing += s.requestsByStep[i] * min(1, s.errorRateByStep[i])
		brokenClientRequests += s.brokenClientRequestsByStep[i]
	}
	return s.count(requests, failing/max(requests, 1e-9), brokenClientRequests)
}

func (s *simulation) count(requests, errorRate, brokenClientRequests float64) eprocess.Counts {
	total := s.random.Poisson(requests)
	var bad int
	switch s.background {
	case smallErrorClusters:
		bad = s.random.ClusteredBinomial(total, errorRate, 4)
	case largeErrorClusters:
		bad = s.random.ClusteredBinomial(total, errorRate, 20)
	default:
		bad = s.random.Binomial(total, min(1, errorRate))
	}
	fromClient := s.random.Poisson(brokenClientRequests)
	return eprocess.Counts{Total: float64(total + fromClient), Bad: float64(bad + fromClient)}
}

// loseCounts removes a part of the first counts, as if instances had restarted.
func (s *simulation) loseCounts(counts []eprocess.Counts) {
	for i := range s.convertSecondsToSteps(s.between(30, 90)) {
		kept := s.between(0.3, 0.9)
		counts[i].Total = math.Round(counts[i].Total * kept)
		counts[i].Bad = min(counts[i].Total, math.Round(counts[i].Bad*kept))
	}
}

// missScrapes removes 3% of the counts, and some in a row.
func (s *simulation) missScrapes(counts []eprocess.Counts) {
	gap, length := s.random.IntN(simulator.ScrapesPerBake), 4+s.random.IntN(12)
	for i := range counts {
		if s.random.Float64() < 0.03 || i >= gap && i < gap+length {
			counts[i] = eprocess.MissingCounts
		}
	}
}

func (s *simulation) between(low, high float64) float64 { return low + (high-low)*s.random.Float64() }

// convertSecondsToSteps returns how many steps are about as long, at least one.
func (s *simulation) convertSecondsToSteps(seconds float64) int {
	return max(1, int(math.Round(seconds/float64(s.stepSeconds))))
}

func (s *simulation) forEachStepInPeriod(first int, seconds float64, change func(step int)) {
	for i := max(0, first); i < min(len(s.requestsByStep), first+s.convertSecondsToSteps(seconds)); i++ {
		change(i)
	}
}

// forRandomEvents calls happen with the steps of independent events.
func (s *simulation) forRandomEvents(perDay float64, happen func(step int)) {
	pause := func() float64 { return s.random.ExpFloat64() * daySeconds / perDay }
	for second := pause(); second < float64(len(s.requestsByStep)*s.stepSeconds); second += pause() {
		happen(int(second) / s.stepSeconds)
	}
}

// combineErrorRates returns how many requests fail for at least one of two independent reasons.
func combineErrorRates(a, b float64) float64 { return 1 - (1-a)*(1-b) }
