package watcher_test

import (
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// withVetoCountdown rolls back unless someone objects within ten minutes.
func withVetoCountdown(p *rules.Plan) {
	watchertest.WithQuestionNeedingOneVote("")(p)
	p.Authorities[0].Power = rules.PowerVeto
}

// withManagerEscalation also asks managers if too few people answer.
func withManagerEscalation(p *rules.Plan) {
	p.PeopleByGroup["managers"] = []string{"zoe", "max"}
	p.Authorities[0].Escalations = []rules.EscalationStep{{AddedGroup: "managers", VoteTimeout: watchertest.Minutes(15)}}
}

// withImpossibleRollbackAndFallback makes the version irreversible and offers to run stop-writes instead.
func withImpossibleRollbackAndFallback(p *rules.Plan) {
	no := false
	p.Rollbacks[0].IsDeploymentReversible, p.Rollbacks[0].ExecutorNameIfRollbackImpossible = &no, "stop-writes"
}

// deployAndRollBackByVotes deploys a version after 2.3.9 and rolls it back by vote.
func (l *laneHarness) deployAndRollBackByVotes(version string) {
	l.t.Helper()
	l.deployAndPass("2.3.9").submitDeploymentEvent(version, rules.DeploymentFinished)
	l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached)
	l.castVote("ben", authority.ChoiceRollBack)
	l.advanceClock(40 * time.Second).endRollback(actions.ResultDone)
	l.advanceClock(time.Minute).submitVerdicts(rules.VerdictHealthy)
}

// newBreachedRound returns a round in which every rule is breached.
func (l *laneHarness) newBreachedRound() *watcher.EvaluationRound {
	round := &watcher.EvaluationRound{WatchSeq: l.OpenWatch.Seq}
	for _, spec := range l.OpenWatch.Plan.Rules {
		round.Evaluations = append(round.Evaluations, rules.Evaluation{RuleName: spec.Name, Verdict: rules.VerdictBreached, MaxPower: rules.PowerAuto, Reason: typicalReasonsByVerdict[rules.VerdictBreached]})
	}
	return round
}
