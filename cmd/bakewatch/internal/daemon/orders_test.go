package daemon

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/audit"
)

// Links, Slack and PagerDuty carry only votes, so they aren't in this matrix.
func TestOrderRulesAreTheSameForAllTransports(t *testing.T) {
	playVoteCases(t, orderTestCasesForTransports, func(t *testing.T, p *voteTestDaemon) {
		for _, c := range p.voteCases {
			p.giveAndCheckOrder(t, c)
		}
		entries := p.readJournal(t)
		for _, c := range p.voteCases {
			c.checkOrderInJournal(t, entries)
		}
		if findings := audit.CheckEntries(entries).Findings; len(findings) > 0 {
			t.Error(findings)
		}
	})
}

func orderTestCasesForTransports(transports []testVoteTransport) (cases []voteTestCase) {
	for _, with := range transports {
		if slices.Contains([]authority.AuthMethod{authority.AuthSignedLink, authority.AuthSlack, authority.AuthPagerDuty}, with.authMethod) {
			continue
		}
		add := func(order authority.VoteChoice, state testQuestionState, duration time.Duration) {
			with.voteChoiceToSend = order
			for _, who := range slices.Sorted(maps.Keys(testVoterNamesByRole)) {
				cases = append(cases, voteTestCase{testVoteTransport: with, testVoterRole: who, testQuestionState: state, disarmDuration: rules.Duration(duration)})
			}
		}
		for _, order := range []authority.VoteChoice{authority.OrderCancelWatch, authority.OrderReportFalseAlarm, authority.OrderRequestRollback} {
			for _, state := range []testQuestionState{questionStateNeverAsked, questionStateOpen, questionStateCountdown, questionStateAnsweredWithRollBack, questionStateWatchClosed} {
				add(order, state, 0)
			}
		}
		add(authority.OrderCancelWatch, questionStateOneKeepMissing, 0)
		add(authority.OrderDisarm, questionStateNeverAsked, 0) // the switch doesn't depend on a lane's state
		add(authority.OrderDisarm, questionStateNeverAsked, 4*time.Hour+time.Second)
		add(authority.OrderArm, questionStateNeverAsked, 0)
	}
	return cases
}

func (c voteTestCase) isOrderAllowed() bool {
	order, state, who := c.voteChoiceToSend, c.testQuestionState, c.testVoterRole
	mayKeep := who == voterRoleAskedToVote || who == voterRoleWithoutAccount
	switch {
	case c.identityStatusByRole[who] != identityStatusProven:
		return false
	case order == authority.OrderArm || c.disarmDuration > 0:
		return who == voterRoleInOtherGroup // arm_groups
	case state == questionStateNeverAsked:
		return true
	case order == authority.OrderReportFalseAlarm:
		return mayKeep || state == questionStateWatchClosed
	case order == authority.OrderCancelWatch:
		return state == questionStateCountdown && mayKeep || state == questionStateOneKeepMissing && who == voterRoleAskedToVote
	}
	return false
}

func (c voteTestCase) isArmingOrder() bool {
	return c.voteChoiceToSend == authority.OrderArm || c.voteChoiceToSend == authority.OrderDisarm
}

// serviceToDisarm differs for each case.
func (c voteTestCase) serviceToDisarm() string { return fmt.Sprint("switch-", c.watchSeq) }

func (p *voteTestDaemon) giveAndCheckOrder(t *testing.T, c voteTestCase) {
	t.Helper()
	if c.voteChoiceToSend == authority.OrderArm {
		if err := p.rollbackSwitch.DisarmServiceOrAll(t.Context(), c.serviceToDisarm(), "pia", "moving", time.Hour); err != nil {
			t.Fatal(err)
		}
		p.role.owner.Load().RecordArmingChanges(t.Context())
	}
	before := p.rollbackSwitch.DisarmReason(c.serviceToDisarm())
	accepted, response := c.sendVote(t, c)
	if switched := before != p.rollbackSwitch.DisarmReason(c.serviceToDisarm()); accepted != c.isOrderAllowed() || switched != (accepted && c.isArmingOrder()) {
		t.Errorf("%s, %s: accepted %t, switched %t, response %.200q", c.voteChoiceToSend, c, accepted, switched, response)
	}
}

func (c voteTestCase) checkOrderInJournal(t *testing.T, entries []watcher.Entry) {
	t.Helper()
	identity, person := c.identityStatusByRole[c.testVoterRole], ""
	if identity == identityStatusProven {
		person = testVoterNamesByRole[c.testVoterRole]
	}
	lane := entries[slices.IndexFunc(entries, func(e watcher.Entry) bool { return e.Seq == c.watchSeq })].Lane
	if c.isArmingOrder() {
		lane = rules.LaneID{Service: watcher.AllServicesWildcard}
	}
	var accepted, refused bool
	for i := range entries {
		if e := &entries[i]; e.Seq > c.lastSeqBeforeVote && e.Lane == lane && (e.ArmingChange == nil || e.ArmingChange.Service == c.serviceToDisarm()) {
			accepted = accepted || e.Order != nil && e.Order.Person == person || e.Ruling != nil && e.Ruling.PersonRollbackRequest != nil
			refused = refused || e.Vote != nil && e.Vote.Choice == c.voteChoiceToSend && e.Vote.Person == person
		}
	}
	// As with votes: while the watch is open, and for unidentified people only during a question.
	isAsking := slices.Contains([]testQuestionState{questionStateOpen, questionStateCountdown, questionStateOneKeepMissing}, c.testQuestionState)
	isRefusalJournaled := identity < identityStatusRejected && (c.isArmingOrder() || isAsking || person != "" && c.testQuestionState != questionStateWatchClosed)
	if accepted != c.isOrderAllowed() || !accepted && isRefusalJournaled && !refused {
		t.Errorf("%s, %s: journaled as accepted %t, as refused %t", c.voteChoiceToSend, c, accepted, refused)
	}
}

func (c voteTestCase) sendToDesk(ctx context.Context, desk watcher.Desk, by authority.IdentityProof) (err error) {
	arming := watcher.RollbackArmingOrder{Service: c.serviceToDisarm(), RequesterProof: by, AllowsUnknownService: true, DisarmDuration: c.disarmDuration}
	switch c.voteChoiceToSend {
	case authority.OrderCancelWatch:
		_, err = desk.CancelWatch(ctx, c.watchRef(), by, "I have looked")
	case authority.OrderRequestRollback:
		_, err = desk.OpenRollbackQuestion(ctx, c.watchRef(), by, "I have looked")
	case authority.OrderReportFalseAlarm:
		_, err = desk.ReportFalseAlarm(ctx, c.watchRef(), by, "I have looked")
	case authority.OrderDisarm:
		err = desk.DisarmRollbacks(ctx, arming)
	case authority.OrderArm:
		err = desk.ArmRollbacks(ctx, arming)
	default:
		_, err = desk.RecordVote(ctx, c.watchRef(), c.newVote(by))
	}
	return err
}

func (c voteTestCase) httpPathAndBody() (path, body string) {
	watch := "watches/" + c.watchRef().NumberEventIDOrService + "/"
	switch {
	case c.isArmingOrder():
		return string(c.voteChoiceToSend), fmt.Sprintf(`{"service":%q,"force":true,"for":%q}`, c.serviceToDisarm(), c.disarmDuration)
	case c.voteChoiceToSend.IsOrder():
		return watch + string(c.voteChoiceToSend), `{"reason":"I have looked"}`
	}
	return watch + "answers", fmt.Sprintf(`{"question":%d,"choice":%q,"reason":"I have looked"}`, c.questionSeq, c.voteChoiceToSend)
}

// passEarlierVersion gives the lane an ended watch, and a target that is trusted enough for a countdown.
func (s *testQuestionStateDriver) passEarlierVersion(plan rules.Plan) (watchSeq uint64) {
	s.Helper()
	now := s.simulatedTime
	s.simulatedTime = now.Add(-time.Duration(plan.BakeDuration))
	d := rules.Deployment{EventID: "earlier-" + s.ID.Service, Service: s.ID.Service, Environment: s.ID.Environment, Version: "1", Step: rules.DeploymentFinished}
	s.applyInputAndAppendEntries(watcher.LaneInput{DeploymentEvent: &watcher.DeploymentEventWithPlan{Deployment: d, Plan: &plan}})
	watchSeq, s.simulatedTime = s.OpenWatch.Seq, now
	s.recordVerdictsOfBothRules(rules.VerdictHealthy, rules.VerdictHealthy)
	return watchSeq
}

func planForQuestionState(plan rules.Plan, state testQuestionState) rules.Plan {
	if state == questionStateCountdown {
		plan.Authorities = slices.Clone(plan.Authorities)
		plan.Authorities[0].Power = rules.PowerVeto
	}
	return plan
}
