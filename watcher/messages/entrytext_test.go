package messages

import (
	"testing"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func TestEntryIsDescribedInOneLine(t *testing.T) {
	_, asked := newQuestion()
	for want, e := range map[string]watcher.Entry{
		"4% fail. Asking whether to roll back to 2.3.9.": asked,
		"4% fail. Decided to roll back to 2.3.9. No one objected in time.": {
			Ruling: asked.Ruling, RollbackDecision: &watcher.RollbackDecision{DecisionMethod: watcher.DecidedByVetoCountdown},
		},
		"Rule errors is breached. Going to run stop-writes unless someone objects.": {
			Ruling: &authority.Ruling{DecidingRuleName: "errors", Power: rules.PowerVeto, FallbackExecutorName: "stop-writes"},
		},
		"Refused a vote (keep) by an unknown person. Too late.": {
			NoteTopic: watcher.NoteTopicVoteRefused, Vote: &authority.Vote{Choice: authority.ChoiceKeepVersion}, Text: "Too late.",
		},
		"The result of the rollback is unknown. No answer.": {
			RollbackResult: &actions.RollbackResult{Status: "new", FailureOrDoubtReason: "No answer."},
		},
		"pager (page) couldn't deliver the notification about entry 2: 503": {
			NotificationDelivery: &watcher.NotificationDelivery{Channel: "pager", Audience: actions.AudiencePage, NotifiedEntrySeq: 2, FailureReason: "503"},
		},
		"2.5.0 is being watched. The version was rolled back. Its recovery wasn't verified.": {
			Kind: watcher.EntryWatchOpened, Deployment: &rules.Deployment{Version: "2.5.0"}, Outcome: watcher.OutcomeRolledBack,
		},
		"Rules: errors blind.": {Kind: watcher.EntryVerdicts, Evaluations: []rules.Evaluation{{RuleName: "errors", Verdict: rules.VerdictBlind}}},
	} {
		expect(t, DescribeEntry(e), want)
	}
}

func TestEntryWithoutItsFieldsIsStillDescribed(t *testing.T) {
	for _, kind := range append(watcher.AllEntryKinds(), "new") {
		if DescribeEntry(watcher.Entry{Kind: kind}) == "" {
			t.Errorf("%s has no text", kind)
		}
	}
}
