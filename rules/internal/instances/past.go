package instances

import (
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

const (
	// pastStep is the period in which restarts are counted. Fewer than minPastSteps of them show no habit.
	pastStep     = 30 * time.Minute
	minPastSteps = 4
)

// past is what is usual for the service's instances.
type past struct {
	longestStart        time.Duration
	restartsPerSecond   float64
	departuresPerSecond float64
	sleeps              bool // all are often down, although they stay listed
	wasBadVersionLive   bool // right before the deployment
	incident            picture.Incident
}

func (p *past) learn(from *picture.Past) {
	p.wasBadVersionLive = from.WasBadVersionLive
	p.incident = from.Incident
	p.longestStart = course.LearnStart(course.EarlierStarts{Past: from}).MaxDowntime
	day := picture.Rows{Duration: from.Minutes.Duration, List: from.Minutes.Last(picture.Day)}
	var restarts, departures []float64
	for _, row := range day.Coarsen(pastStep).List {
		if row.HasInstances && row.Mark.IsHealthy() {
			restarts = append(restarts, float64(row.Restarts))
			departures = append(departures, float64(row.Departures))
		}
	}
	p.restartsPerSecond = findUsualRate(restarts)
	p.departuresPerSecond = max(findUsualRate(departures), findRecentTurnover(from))
	p.sleeps = from.Sleeps()
}

// findRecentTurnover is for an autoscaler that is busy only at some hours. It leaves out as many as one deployment ends.
func findRecentTurnover(from *picture.Past) (perSecond float64) {
	departures, size := 0, 0
	for _, step := range from.UpToBefore(pastStep) {
		if step.Mark == picture.Usual {
			departures += step.Fleet.Departures
			size = max(size, len(step.Fleet.Instances))
		}
	}
	return float64(max(0, departures-size)) / pastStep.Seconds()
}

// findUsualRate caps the counts, so that deployments and an earlier crash loop don't become usual.
func findUsualRate(counts []float64) (perSecond float64) {
	counts = padded(counts)
	slices.Sort(counts)
	most, total := 2+2*counts[(len(counts)-1)/2], 0.0
	for _, n := range counts {
		total += min(n, most)
	}
	return total / float64(len(counts)) / pastStep.Seconds()
}

// padded adds calm periods to a short past, which shows no habit.
func padded(values []float64) []float64 {
	return append(values, make([]float64, max(0, minPastSteps-len(values)))...)
}

func (p *past) timeToStart(c *config) time.Duration {
	return max(c.patience, time.Duration(c.settings.WarmUpDuration), course.TimeToStart(p.longestStart)+c.interval)
}

// mayBeStart asks the guards about trouble that was last seen so long after a start.
func (p *past) mayBeStart(c *config, age time.Duration) bool {
	return guard.IsOnHold(guard.Symptom{Age: age, TimeToStart: p.timeToStart(c)})
}

// usualGap lets other rules wait for a start as long as this one does, and no longer.
func (p *past) usualGap(c *config, lasted time.Duration) time.Duration {
	if !p.mayBeStart(c, lasted) {
		return 0
	}
	return p.longestStart
}

// isUnusual reports whether a rate gives so many deaths in such a span less than once in 20,000 times.
func isUnusual(deaths int, perSecond float64, span time.Duration) bool {
	mean, n := perSecond*span.Seconds(), float64(deaths)
	logFactorial, _ := math.Lgamma(n + 1)
	return n > mean && math.Exp(n*math.Log(mean)-mean-logFactorial)/(1-mean/(n+1)) < 5e-5 // bounds the tail of Poisson's distribution
}

// findCrashing returns the instances that kept restarting just before the deployment. Another deployment restarts each once.
func findCrashing(from *picture.Past) (crashing picture.Level) {
	counts, total := map[string]int{}, 0
	for _, step := range from.UpToBefore(10 * time.Minute) {
		for _, i := range step.Fleet.Instances {
			counts[i.Name] += len(i.Process.Restarts)
			total += len(i.Process.Restarts)
		}
	}
	crashing.Count = float64(len(counts))
	for _, count := range counts {
		if count > 1 && total >= len(counts)+restartsOfCrashLoop {
			crashing.Sum++
		}
	}
	return crashing
}
