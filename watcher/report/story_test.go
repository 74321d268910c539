package report

import (
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// story drives the real state machine and feeds its entries to a History. Its methods are about the lane deployed to last.
type story struct {
	History
	now        time.Time
	plan       *rules.Plan
	lane       watcher.Lane
	otherLanes map[rules.LaneID]watcher.Lane
	entries    []watcher.Entry
}

// newStory begins with version 1, which has passed.
func newStory() *story {
	s := &story{now: time.Date(2026, 5, 1, 9, 0, 0, 0, time.UTC), plan: watchertest.NewPlan(), otherLanes: map[rules.LaneID]watcher.Lane{}}
	return s.deploy("1").pass()
}

func (s *story) after(minutes int, in watcher.LaneInput) *story {
	s.now = s.now.Add(time.Duration(minutes) * time.Minute)
	in.Now = s.now
	for e, ok := s.lane.NextEntry(in); ok; e, ok = s.lane.NextEntry(in) {
		s.appendEntry(e)
	}
	return s
}

func (s *story) appendEntry(e watcher.Entry) *story {
	e.Seq, e.Lane, e.At = uint64(len(s.entries)+1), s.lane.ID, s.now
	s.lane, s.entries = s.lane.WithEntryApplied(e), append(s.entries, e)
	s.AddEntry(e)
	return s
}

func (s *story) deploy(version string, changes ...func(*rules.Deployment)) *story {
	d := rules.Deployment{EventID: fmt.Sprint("event-", len(s.entries)), Service: "checkout", Environment: "production", Version: version, DeployedBy: "dora", Step: rules.DeploymentFinished}
	for _, change := range changes {
		change(&d)
	}
	s.otherLanes[s.lane.ID] = s.lane
	s.lane = s.otherLanes[d.LaneID()]
	s.lane.ID = d.LaneID()
	return s.after(10, watcher.LaneInput{DeploymentEvent: &watcher.DeploymentEventWithPlan{Deployment: d, Plan: s.plan}})
}

func (s *story) evaluate(minutes int, verdict rules.Verdict, cause rules.BreachCause) *story {
	w := s.lane.OpenWatch
	if w == nil {
		return s
	}
	round := watcher.EvaluationRound{WatchSeq: w.Seq, VerifiesRollback: w.RollbackResult != nil, Evaluations: []rules.Evaluation{
		{RuleName: "errors", Verdict: verdict, MaxPower: rules.PowerAuto, Reason: "4% of requests fail. Limit: 1%.", Attribution: rules.BreachAttribution{Cause: cause}},
	}}
	if verdict == rules.VerdictHealthy {
		round.ConsecutiveHealthyRounds = 4
	}
	return s.after(minutes, watcher.LaneInput{EvaluationRound: &round})
}

func (s *story) pass() *story { return s.evaluate(30, rules.VerdictHealthy, "") }

func (s *story) breach(minutes int) *story {
	return s.evaluate(minutes, rules.VerdictBreached, rules.CauseThisDeployment)
}

func (s *story) endRollback(status actions.RollbackResultStatus) *story {
	grant, _ := s.lane.UnfinishedRollbackGrant()
	return s.after(1, watcher.LaneInput{RollbackResult: &actions.RollbackResult{IdempotencyKey: grant.IdempotencyKey(), Status: status}})
}

// recoverByRollback takes three minutes.
func (s *story) recoverByRollback() *story {
	return s.endRollback(actions.ResultDone).evaluate(2, rules.VerdictHealthy, "")
}

func (s *story) vote(choice authority.VoteChoice) *story {
	return s.after(4, watcher.LaneInput{Vote: &authority.Vote{QuestionSeq: s.lane.OpenWatch.Question.QuestionSeq, Person: "ben", Choice: choice, At: s.now}})
}

func (s *story) reportFalseAlarm() *story {
	past := s.lane.Ledger.PastWatches
	return s.after(1, watcher.LaneInput{FalseAlarmReport: &watcher.PersonRequest{RequestedBy: "ben", FalseAlarmWatchSeq: past[len(past)-1].WatchSeq}})
}

func (s *story) withPlan(change func(*rules.Plan)) *story {
	s.plan = watchertest.NewPlan(change)
	return s
}

func (s *story) report() Report {
	return s.BuildReport(Scope{From: s.now.Add(-DefaultPeriod), To: s.now})
}

func putErrorsInShadow(p *rules.Plan) { p.Rules[0].EnforcementMode = rules.ModeShadow }

func putErrorsOnTrial(p *rules.Plan) {
	enforced := p.Rules[0]
	enforced.Name = "other"
	p.Rules = append(p.Rules, enforced)
	putErrorsInShadow(p)
}
