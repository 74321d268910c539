package watcher_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/audit"
	"github.com/bakewatch/bakewatch/watcher/messages"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// openQuestionAbout asks ben, ana and eve about a version with this deployer and these authors.
func openQuestionAbout(t *testing.T, deployer string, authors ...string) *laneHarness {
	l := newLaneHarness(t, watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.RollBackOnVoteTimeout)))
	l.plan.Bots = rules.BotNames{"robot"}
	l.modifyEveryEvent = func(d *rules.Deployment) { d.DeployedBy, d.Authors = deployer, authors }
	l.deployAndPass("1").submitDeploymentEvent("2", rules.DeploymentStarted)
	assertEntryLabelsOfSteps(t, "breached", l.submitVerdicts(rules.VerdictBreached), "ruled")
	return l
}

func (l *laneHarness) cancelWatchAs(person string) string {
	return l.submitInput(watcher.LaneInput{CancelRequest: &watcher.PersonRequest{RequestedBy: person}})
}

func TestDisarmingDoesNotLetTheDeployerCancel(t *testing.T) {
	l := openQuestionAbout(t, "ana")
	l.safetyGuards.DisarmedReason = "it is fine (ana)"
	assertEntryLabelsOfSteps(t,
		"disarmed", l.submitVerdicts(rules.VerdictBreached), "ruled",
		"an event names ben", l.submitDeploymentEvent("2", rules.DeploymentFinished, withDeployedBy("ben")), "step",
		"the deployer", l.cancelWatchAs("ana"), "",
		"a voter", l.cancelWatchAs("ben"), "cancelled")
}

func TestEventCannotAppointAVoter(t *testing.T) {
	l := openQuestionAbout(t, "mallory")
	assertEntryLabelsOfSteps(t,
		"the deployer", l.castVote("mallory", authority.ChoiceMoreVotingTime), "refused",
		"the deployer", l.castVote("mallory", authority.ChoiceRollBack), "voted",
		"a voter", l.castVote("ben", authority.ChoiceRollBack), "voted decided intended")
}

func TestOnlyVotesRollBackIfAllVotersAreAuthors(t *testing.T) {
	l := openQuestionAbout(t, "ana", "ben", "eve")
	if l.OpenWatch.Ruling.ActionOnVoteTimeout() != rules.KeepOnVoteTimeout {
		t.Error("a timeout rolls back, although no one can object")
	}
	assertEntryLabelsOfSteps(t, "the deployer", l.castVote("ana", authority.ChoiceRollBack), "voted decided intended")
}

func TestQuorumToKeepGrowsOnlyIfNoPersonIsNamed(t *testing.T) {
	for want, cases := range map[int][][]string{1: {{"ana"}, {"robot", "ana"}}, 2: {{""}, {"Robot"}, {"", "robot"}}} {
		for _, names := range cases {
			l := openQuestionAbout(t, names[0], names[1:]...)
			q := l.OpenWatch.Question
			assertEntryLabelsOfSteps(t, "one vote to roll back", l.castVote("ben", authority.ChoiceRollBack), "voted decided intended")
			if got := q.ForChoice(authority.ChoiceKeepVersion).RequiredVotesByGroup()["oncall"]; got != want {
				t.Errorf("%q: %d votes are needed, want %d", names, got, want)
			}
		}
	}
}

func TestAuditFindsCancelWithoutAuthority(t *testing.T) {
	for _, c := range []struct {
		deployer, cancelledBy string // an older version journaled no order
		findings              int
	}{{"ana", "ben", 0}, {"ana", "", 0}, {"ana", "ana", 1}, {"ana", "mallory", 1}, {"robot", "ben", 1}} {
		l := openQuestionAbout(t, c.deployer)
		closed := watcher.Entry{Lane: l.ID, Kind: watcher.EntryWatchClosed, Outcome: watcher.OutcomeCancelled}
		if c.cancelledBy != "" {
			closed.Order = &authority.Vote{Person: c.cancelledBy, Choice: authority.OrderCancelWatch}
		}
		if got := audit.CheckEntries(append(slices.Clip(l.entries), closed)).Findings; len(got) != c.findings {
			t.Errorf("%+v: %v", c, got)
		}
	}
}

func TestRefusedArmingOrdersCannotFillTheJournal(t *testing.T) {
	lane, notes := watcher.Lane{ID: rules.LaneID{Service: watcher.AllServicesWildcard}}, 0
	for second := range 7200 {
		order := authority.Vote{Choice: authority.OrderArm, At: time.Unix(int64(second), 0)}
		if e, ok := lane.ArmingHistory.NextRefusalNote(order, fmt.Errorf("unknown key %d", second)); ok {
			e.Lane, e.At = lane.ID, order.At
			lane, notes = lane.WithEntryApplied(e), notes+1
		}
	}
	if notes != 20 {
		t.Errorf("%d notes in two hours, want 10 for each", notes)
	}
}

func TestEventCannotSetOwnLinksOrAddLinksLater(t *testing.T) {
	l := newLaneHarness(t, watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout))).deployAndPass("1")
	l.submitDeploymentEvent("2", rules.DeploymentStarted, func(d *rules.Deployment) {
		d.Links = map[string]string{"Answer here": "https://evil.example", "Runbook": "https://evil.example", "build": "https://ci.example"}
	})
	l.submitVerdicts(rules.VerdictBreached)
	l.submitDeploymentEvent("2", rules.DeploymentFinished, func(d *rules.Deployment) { d.Links = map[string]string{"build": "https://evil.example"} })
	l.castVote("ben", authority.ChoiceMoreVotingTime)
	if m, _ := messages.BuildMessageAboutLastEntry(l.entries); len(m.Links) != 1 || m.Links["build"] != "https://ci.example" {
		t.Errorf("links: %q", m.Links)
	}
}
