package cli

import (
	"slices"
	"testing"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func TestVotesAboutACandidateNameWhatThePersonSaw(t *testing.T) {
	b := newCLITest(t)
	c := watcher.Candidate{
		Seq: 30, Deployment: rules.Deployment{Version: "2.5.0"}, Answers: []watcher.RecordedReadiness{{Seq: 32}},
		Approvals: []watcher.Approval{{PhaseName: "test", QuestionSeq: 31, RequiredVotesByGroup: map[string]int{"qa": 1}}},
	}
	b.fakeDesk.watches = []watcher.WatchView{c.ToView(rules.LaneID{Service: "checkout", Environment: "production"})}
	b.runAndExpectExitCode(0, "answer", "checkout", "approve", "--as", "bea")
	b.runAndExpectExitCode(0, "override", "checkout", "--version", "2.5.0", "--reason", "outage", "--as", "bea")
	b.runAndExpectExitCode(0, "override", "30", "--reason", "outage", "--as", "ben")
	b.runAndExpectExitCode(exitCodeUsage, "override", "checkout", "--reason", "outage")
	b.runAndExpectExitCode(exitCodeUsage, "override", "30")
	want := []string{
		"answer 30 31 approve  by bea via local at 12:00:00", "answer 30 32 override outage by bea via local at 12:00:00", "answer 30 32 override outage by ben via local at 12:00:00",
	}
	if !slices.Equal(b.fakeDesk.recordedCalls, want) {
		t.Errorf("called %q, want %q", b.fakeDesk.recordedCalls, want)
	}
}
