package bakewatch

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eprocess"
)

// SimulatedWatch is Bakewatch's watch of one deployment.
type SimulatedWatch struct {
	plan       *judge.Plan
	laneDriver laneDriver
}

// startWatch opens a watch with one copy of the rule for each history, and lets them learn it.
func startWatch(rule rules.Rule, histories []*history, startups []rules.StartupRecord) *SimulatedWatch {
	lane := newLaneDriver(len(histories))
	deployment := lane.OpenWatch.Deployment
	deployment.PreviousVersion = "1"
	plan := judge.Start(judge.Config{
		Plan: lane.OpenWatch.Plan, Deployment: deployment,
		Build:    func(rules.Plan) ([]rules.Rule, error) { return slices.Repeat([]rules.Rule{rule}, len(histories)), nil },
		Startups: func(string) []rules.StartupRecord { return startups },
	})
	for i, h := range histories {
		plan.Rules[i].ReadBaseline(h.answer, h.excluded)
	}
	return &SimulatedWatch{plan: plan, laneDriver: lane}
}

// addCounts gives a rule what the new version, the old one and, if it has one, its reference service counted.
func (w *SimulatedWatch) addCounts(rule, seconds int, counts ...eprocess.Counts) {
	r := w.plan.Rules[rule]
	r.Add(simulatedDeploymentTime.Add(time.Duration(seconds)*time.Second), toQueryResults(counts[:len(r.Queries)]))
	if r.Err != nil {
		panic(r.Err) // a blind rule would look like one without false alarms
	}
}

// judge returns whether Bakewatch now decides to roll back, or asks people.
func (w *SimulatedWatch) judge(seconds int) (alarm bool) {
	return w.laneDriver.applyEvaluations(seconds, w.plan.Combine(nil))
}
