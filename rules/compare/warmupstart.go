package compare

import (
	"time"

	"github.com/bakewatch/bakewatch/rules/eprocess"
)

// realTrafficFactor is how many times more real traffic is than a trickle, such as health checks.
const realTrafficFactor = 10

// warmUpStart is when a version began to warm up: at its first event, and once more when a trickle became real traffic.
type warmUpStart struct {
	age            time.Duration // of the version
	isSecond       bool
	versionTraffic meanTraffic
	serviceTraffic meanTraffic // before the deployment
}

// meanTraffic leaves out idle evaluations, because they must change nothing.
type meanTraffic struct{ eventsPerEvaluation, evaluations float64 }

func (m *meanTraffic) add(c eprocess.Counts) {
	if c.IsKnown() && c.Total > 0 {
		m.evaluations++
		m.eventsPerEvaluation += (c.Total - m.eventsPerEvaluation) / m.evaluations
	}
}

// endsTrickle is false for a peak of a version that already has the service's traffic. Failing under load is no cold start.
func (s *warmUpStart) endsTrickle(c eprocess.Counts) bool {
	realTraffic := realTrafficFactor * s.versionTraffic.eventsPerEvaluation
	return c.Total >= realTraffic && (s.serviceTraffic.evaluations == 0 || s.serviceTraffic.eventsPerEvaluation >= realTraffic)
}

// updateWarmUpStart moves the warm-up on until the first request. When real traffic follows a trickle, the warm-up and the test
// begin anew, unless that would discard a suspicion.
func (e *evidence) updateWarmUpStart(version eprocess.Counts) {
	s := &e.warmUpStart
	if s.versionTraffic.evaluations > 0 && !s.isSecond && s.endsTrickle(version) && !e.judge.Finding().IsSuspicious(e.requiredEValue()) {
		s.age, s.isSecond = e.versionAge()-e.evaluationInterval(), true
		e.judge, e.startupRecord = eprocess.NewJudge(*e.judge.Config()), nil // or trouble wouldn't seem to begin with the version
		e.judgedFrom = s.age
		e.unfinishedStep.clear()
		clear(e.startupMinutes[:])
		if e.Settings.EndsWarmUpEarly {
			e.quick = &quickPace{hasSeenStart: true}
		}
	}
	s.versionTraffic.add(version)
	if s.versionTraffic.evaluations == 0 {
		s.age = e.versionAge()
	}
}
