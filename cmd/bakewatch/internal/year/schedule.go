package year

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

const (
	day = 24 * time.Hour
	// stagingLead is how long before production a version goes to staging.
	stagingLead = 45 * time.Minute
	// runningCount versions are still watched at the end, for runningTime. The first is bad.
	runningCount, runningTime = 3, 6 * time.Minute
)

// Shares of the deployments to production.
const (
	failingShare    = 0.03
	slowShare       = 0.01
	falseAlarmShare = 0.1 // of the failing ones
)

var (
	people = []string{"eve", "ivo", "jon", "kira", "lena", "omar"}
	titles = []string{
		"Cache tax rates", "Retry failed exports", "Update dependencies", "Page long lists", "Read from the replica", "Drop the old endpoint",
		"Batch writes", "Log the request ID", `=cmd("calc") in a title`, "Escape <b>markup</b> & more",
	}
)

type deployment struct {
	event        rules.Deployment
	service      service
	changed      map[string]float64 // nil: it is healthy
	isFalseAlarm bool
}

// schedule returns the deployments, oldest first. Each version goes to staging, and then to production.
func (f Fleet) schedule() (all []deployment) {
	random := rand.New(rand.NewPCG(f.Seed, 0))
	times := make([]time.Time, f.Deployments/2)
	for i := range times {
		times[i] = f.drawWorkingTime(random)
	}
	slices.SortFunc(times, time.Time.Compare)
	counts := map[service]int{}
	for i, at := range times {
		s := f.drawService(random, at)
		fromEnd := len(times) - i
		if fromEnd <= runningCount {
			s, at = service(fromEnd+2), f.EndsAt.Add(-runningTime)
		}
		counts[s]++
		live := deployment{event: newEvent(random, s, counts[s], at), service: s}
		staged := live
		staged.event.Environment, staged.event.OccurredAt, staged.event.EventID = "staging", at.Add(-stagingLead), live.event.EventID+"-staging"
		switch luck := random.Float64(); {
		case fromEnd <= runningCount && s.onlyNotifies():
			live.changed = map[string]float64{"errors": 0.4}
		case luck < failingShare:
			live.changed, live.isFalseAlarm = map[string]float64{"errors": 0.05 + 0.3*random.Float64()}, random.Float64() < falseAlarmShare
		case luck < failingShare+slowShare:
			live.changed = map[string]float64{"slow": 0.2}
		}
		all = append(all, staged, live)
	}
	slices.SortStableFunc(all, func(a, b deployment) int { return a.event.OccurredAt.Compare(b.event.OccurredAt) })
	return all
}

func (f Fleet) drawWorkingTime(random *rand.Rand) time.Time {
	for {
		at := f.EndsAt.Add(-2*time.Hour - time.Duration(random.Int64N(int64(365*day)))).Truncate(time.Minute).UTC()
		isWeekday := at.Weekday() != time.Saturday && at.Weekday() != time.Sunday
		if isWeekday && at.Hour() >= 7 && at.Hour() < 19 {
			return at
		}
	}
}

// drawService prefers low numbers, because some services are deployed far more often than others.
func (f Fleet) drawService(random *rand.Rand, at time.Time) service {
	for {
		s := service(random.IntN(f.Services))
		if random.IntN(3) == 0 {
			s = service(random.IntN(int(s) + 1))
		}
		retiredAt := f.EndsAt.Add(-time.Duration(60+s%240) * day)
		if !s.isRetired() || at.Before(retiredAt) {
			return s
		}
	}
}

func newEvent(random *rand.Rand, s service, number int, at time.Time) rules.Deployment {
	version := fmt.Sprintf("1.%d.0", number)
	id := s.name() + "-" + version
	commit := sha256.Sum256([]byte(id))
	return rules.Deployment{
		EventID: id, Service: s.name(), Environment: "production", Version: version, Step: rules.DeploymentFinished, Strategy: rules.StrategyCanary,
		OccurredAt: at, CommittedAt: at.Add(-time.Duration(60+random.IntN(600)) * time.Minute), Commit: fmt.Sprintf("%x", commit[:20]),
		DeployedBy: people[random.IntN(len(people))], Notes: titles[random.IntN(len(titles))],
	}
}
