package watcher_test

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/messages"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// withOnCallVoters asks the people on call. The fallback is ben, ana and eve.
func withOnCallVoters(needed int) func(*rules.Plan) {
	return func(p *rules.Plan) {
		watchertest.WithQuestionNeedingOneVote("")(p)
		p.Authorities[0].RequiredVotesByGroup["oncall"] = needed
		p.OnCallScheduleByGroup = map[string]string{"oncall": "pagerduty:PABC"}
	}
}

// newHarnessWithOpenQuestion opens a question about 2.4.0, which ana deployed.
func newHarnessWithOpenQuestion(t *testing.T, needed int, onCall watcher.OnCallPeople) *laneHarness {
	t.Helper()
	l := newLaneHarness(t, watchertest.NewPlan(withOnCallVoters(needed)))
	l.deployAndPass("2.3.9").submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
	l.advanceClock(time.Minute).submitInput(watcher.LaneInput{EvaluationRound: l.newBreachedRound(), OnCall: onCall})
	if l.OpenWatch.Question == nil {
		t.Fatalf("no question is open: %+v", l.OpenWatch.Ruling)
	}
	return l
}

func newOnCall(people ...string) watcher.OnCallPeople {
	return watcher.OnCallPeople{PeopleByGroup: map[string][]string{"oncall": people}}
}

func TestQuestionKeepsItsVotersWhenOnCallShiftChanges(t *testing.T) {
	l := newHarnessWithOpenQuestion(t, 1, newOnCall("zoe"))
	question := l.OpenWatch.Question.QuestionSeq
	l.advanceClock(time.Minute).submitInput(watcher.LaneInput{EvaluationRound: l.newBreachedRound(), OnCall: newOnCall("max")})
	l.advanceClock(time.Minute).submitInput(watcher.LaneInput{EvaluationRound: l.newBreachedRound(), OnCall: newOnCall("ana")})
	l.advanceClock(time.Minute).submitInput(watcher.LaneInput{EvaluationRound: l.newBreachedRound(), OnCall: watcher.OnCallPeople{FallbackReasonsByGroup: map[string]string{"oncall": "PagerDuty doesn't answer."}}})
	l.Lane = watcher.RebuildLane(watchertest.CheckoutLaneID, l.entries) // as another replica reads it
	if q := l.OpenWatch.Question; q == nil || q.QuestionSeq != question || !slices.Equal(q.PeopleByGroup["oncall"], []string{"zoe"}) {
		t.Fatalf("the question has changed: %+v", q)
	}
	if l.castVote("max", authority.ChoiceRollBack); l.OpenWatch.RollbackDecision != nil {
		t.Error("a person who came on call later can vote")
	}
	if l.castVote("zoe", authority.ChoiceRollBack); l.OpenWatch.RollbackDecision == nil {
		t.Error("the person who was asked can't vote anymore")
	}
}

func TestFallbackGroupIsAskedWhenOnCallPeopleCannotVote(t *testing.T) {
	fallback := []string{"ben", "ana", "eve"}
	for name, c := range map[string]struct {
		needed int
		onCall watcher.OnCallPeople
		people []string
		reason string // why the fallback is asked, if it is
	}{
		"one person is on call":                         {1, newOnCall("zoe"), []string{"zoe"}, ""},
		"one of two people on call deployed it":         {1, newOnCall("zoe", "ana"), []string{"zoe", "ana"}, ""},
		"the only person on call deployed it":           {1, newOnCall("Ana"), append(slices.Clip(fallback), "Ana"), "On call and allowed to vote keep: no one. Votes needed: 1."},
		"more votes are needed than people are on call": {2, newOnCall("zoe"), fallback, "On call and allowed to vote keep: zoe. Votes needed: 2."},
		"the schedule is unknown":                       {1, watcher.OnCallPeople{FallbackReasonsByGroup: map[string]string{"oncall": "PagerDuty doesn't answer."}}, fallback, "PagerDuty doesn't answer."},
		"only another group's schedule is unknown":      {1, watcher.OnCallPeople{PeopleByGroup: map[string][]string{"oncall": {"zoe"}}, FallbackReasonsByGroup: map[string]string{"other": "PagerDuty doesn't answer."}}, []string{"zoe"}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			before := maps.Clone(c.onCall.FallbackReasonsByGroup)
			l := newHarnessWithOpenQuestion(t, c.needed, c.onCall)
			if got := l.OpenWatch.Question.PeopleByGroup["oncall"]; !slices.Equal(got, c.people) {
				t.Errorf("asked %q, want %q", got, c.people)
			}
			message, _ := messages.BuildMessageAboutLastEntry(entriesOfLastWatch(l.entries))
			page := messages.AdaptToAudience(message, actions.AudiencePage, l.entries[len(l.entries)-1])
			for _, lines := range [][]string{message.Lines, page.Question.Notes} {
				if c.reason == "" && strings.Contains(strings.Join(lines, " "), "fallback") || c.reason != "" && !slices.Contains(lines, "Asking the fallback for oncall. "+c.reason) {
					t.Errorf("got %q, want reason %q", lines, c.reason)
				}
			}
			if !maps.Equal(before, c.onCall.FallbackReasonsByGroup) {
				t.Error("the input was changed")
			}
		})
	}
}
