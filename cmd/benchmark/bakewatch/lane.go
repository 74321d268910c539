package bakewatch

import (
	"strconv"
	"time"

	"github.com/bakewatch/bakewatch/cmd/benchmark/simulator"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// WatchOutcome is what became of the watch so far.
type WatchOutcome struct {
	Passed                          bool
	VerdictOfUnhealthyRuleAtBakeEnd rules.Verdict // of the first rule that wasn't healthy at the end of the bake
	RolledBackWithoutAsking         bool
}

// Outcome returns what became of the watch so far.
func (w *SimulatedWatch) Outcome() WatchOutcome { return w.laneDriver.watchOutcome }

// singleRuleWatch implements simulator.DetectorRun.
type singleRuleWatch struct{ *SimulatedWatch }

func (w singleRuleWatch) ObserveAndCheckAlarm(s simulator.ScrapeDelta) bool {
	return w.SimulatedWatch.ObserveAndCheckAlarm(s)
}

var simulatedDeploymentTime = time.Date(2026, 1, 5, 12, 0, 0, 0, time.UTC)

// laneDriver gives evaluations to the state machine. To save time, it leaves out those that can't change anything.
type laneDriver struct {
	watcher.Lane
	lastVerdicts  []rules.Verdict
	watchOutcome  WatchOutcome
	isWatchClosed bool
}

func ruleNameOfIndex(rule int) string { return "rule" + strconv.Itoa(rule) }

// lanesByRuleCountMinusOne are lanes with an open watch of one rule, two rules, and so on.
var lanesByRuleCountMinusOne = [...]watcher.Lane{newLaneWithOpenWatch(1), newLaneWithOpenWatch(2), newLaneWithOpenWatch(3)}

func newLaneDriver(ruleCount int) laneDriver {
	return laneDriver{Lane: lanesByRuleCountMinusOne[ruleCount-1], lastVerdicts: make([]rules.Verdict, ruleCount)}
}

// newLaneWithOpenWatch returns a lane in which version 1 has passed and version 2 was just deployed.
func newLaneWithOpenWatch(ruleCount int) watcher.Lane {
	yes := true
	minutes := func(n int) rules.Duration { return rules.Duration(time.Duration(n) * time.Minute) }
	plan := rules.Plan{
		Service: "shop", EvaluationInterval: rules.Duration(simulator.ScrapeIntervalSeconds * time.Second),
		BakeDuration: rules.Duration(simulator.BakeSeconds * time.Second), MinBakeDuration: minutes(30), MaxRolloutDuration: minutes(30), MaxBlindDuration: minutes(5),
		Rollbacks: []rules.RollbackSpec{{ExecutorName: "tool", TargetChoice: rules.TargetLastPassed, Timeout: minutes(5), VerifyTimeout: minutes(10), IsDeploymentReversible: &yes}},
		Authorities: []rules.AuthorityClause{
			{Power: rules.PowerAuto},
			{Power: rules.PowerAsk, RequiredVotesByGroup: map[string]int{"oncall": 1}, VoteTimeout: minutes(60), OnVoteTimeout: rules.KeepOnVoteTimeout},
		},
		PeopleByGroup: map[string][]string{"oncall": {"ben"}},
	}
	for i := range ruleCount {
		plan.Rules = append(plan.Rules, rules.RuleSpec{Name: ruleNameOfIndex(i), Kind: "error-rate", Severity: rules.SeverityCritical, EnforcementMode: rules.ModeEnforce})
	}
	l := laneDriver{Lane: watcher.Lane{ID: rules.LaneID{Service: "shop", Environment: "production"}}}
	for i, version := range []string{"1", "2"} {
		at := simulatedDeploymentTime.Add(time.Duration(i-1) * time.Hour)
		l.applyInput(watcher.LaneInput{Now: at, DeploymentEvent: &watcher.DeploymentEventWithPlan{Plan: &plan, Deployment: rules.Deployment{
			EventID: version, Service: "shop", Environment: "production", Version: version, Step: rules.DeploymentFinished, Strategy: rules.StrategyRolling, OccurredAt: at, DeployedBy: "ana",
		}}})
		if version == "1" {
			healthy := make([]rules.Evaluation, ruleCount)
			for j := range healthy {
				healthy[j] = rules.Evaluation{RuleName: ruleNameOfIndex(j), Verdict: rules.VerdictHealthy}
			}
			l.recordEvaluations(at.Add(simulator.BakeSeconds*time.Second), healthy)
		}
	}
	return l.Lane
}

func (l *laneDriver) applyEvaluations(secondsSinceDeployment int, evaluations []rules.Evaluation) (alarm bool) {
	if l.isWatchClosed {
		return false
	}
	isBakeOver := secondsSinceDeployment >= simulator.BakeSeconds
	canChangeState := isBakeOver
	for i, e := range evaluations {
		canChangeState = canChangeState || e.Verdict != l.lastVerdicts[i] || e.Verdict == rules.VerdictBreached
		l.lastVerdicts[i] = e.Verdict
	}
	if !canChangeState {
		return false
	}
	alarm = l.recordEvaluations(simulatedDeploymentTime.Add(time.Duration(secondsSinceDeployment)*time.Second), evaluations)
	if isBakeOver && !l.watchOutcome.Passed {
		for _, e := range evaluations {
			verdict := e.Verdict
			if verdict == rules.VerdictInconclusive {
				verdict = e.BakeEndVerdictIfInconclusive
			}
			if verdict != rules.VerdictHealthy && l.watchOutcome.VerdictOfUnhealthyRuleAtBakeEnd == rules.VerdictInconclusive {
				l.watchOutcome.VerdictOfUnhealthyRuleAtBakeEnd = verdict
			}
		}
	}
	return alarm
}

func (l *laneDriver) recordEvaluations(at time.Time, evaluations []rules.Evaluation) (alarm bool) {
	return l.applyInput(watcher.LaneInput{Now: at, EvaluationRound: &watcher.EvaluationRound{WatchSeq: l.OpenWatch.Seq, Evaluations: evaluations}})
}

// applyInput applies all entries that the state machine writes about an input.
func (l *laneDriver) applyInput(in watcher.LaneInput) (alarm bool) {
	for range 10 {
		e, ok := l.NextEntry(in)
		if !ok {
			break
		}
		e.Seq = l.LastEntrySeq + 1
		l.Lane = l.WithEntryApplied(e)
		switch e.Kind {
		case watcher.EntryRollbackDecided:
			l.watchOutcome.RolledBackWithoutAsking, alarm = true, true
		case watcher.EntryRulingChanged:
			alarm = alarm || e.Ruling.Power >= rules.PowerAsk
		case watcher.EntryWatchClosed:
			l.isWatchClosed, l.watchOutcome.Passed = true, e.Outcome == watcher.OutcomePassed
		default:
		}
	}
	return alarm
}
