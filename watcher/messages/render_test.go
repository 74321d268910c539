package messages

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// The wording of whole watches is in the golden files of package watcher, whose lanes write the entries.

var noon = time.Date(2026, 1, 2, 12, 0, 0, 0, time.UTC)

func expect[T comparable](t *testing.T, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("got %#v, want %#v", got, want)
	}
}

func expectPart(t *testing.T, got string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(got, part) {
			t.Errorf("%q is missing in %q", part, got)
		}
	}
}

// journalOf returns a watch of 2.4.0 that goes on with the entries.
func journalOf(plan *rules.Plan, entries ...watcher.Entry) []watcher.Entry {
	d := rules.Deployment{Service: "checkout", Environment: "production", Version: "2.4.0", Step: rules.DeploymentFinished, OccurredAt: noon}
	opened, _ := watcher.Lane{ID: d.LaneID()}.NextEntry(watcher.LaneInput{Now: noon, DeploymentEvent: &watcher.DeploymentEventWithPlan{Deployment: d, Plan: plan}})
	opened.Seq = 1
	journal := []watcher.Entry{opened}
	for i, e := range entries {
		e.SchemaVersion, e.Lane, e.At, e.WatchSeq, e.Seq = opened.SchemaVersion, opened.Lane, noon, 1, uint64(i+2)
		journal = append(journal, e)
	}
	return journal
}

// told returns the audiences, level and text of the message about the last entry.
func told(entries ...watcher.Entry) string {
	m, audiences := BuildMessageAboutLastEntry(entries)
	return fmt.Sprintln(audiences, m.Level, m.PlainText())
}

func newQuestion() (*rules.Plan, watcher.Entry) {
	plan := watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout))
	return plan, watcher.Entry{Kind: watcher.EntryRulingChanged, Ruling: &authority.Ruling{
		Power: rules.PowerAsk, DecidingRuleName: "errors", Reasons: []string{"4% fail. Usual: 0%."},
		MatchedAuthority: plan.Authorities[0], RollbackTarget: authority.RollbackTarget{Version: "2.3.9"},
	}}
}

func TestJoinedQuestionPagesOnlyTeamsWithoutAChat(t *testing.T) {
	plan, asked := newQuestion()
	expectPart(t, told(journalOf(plan, asked)...), "[page chat] urgent", "4% fail. Roll back to 2.3.9?")
	asked.JoinedQuestion = &watcher.JoinedQuestionRef{QuestionSeq: 7}
	expectPart(t, told(journalOf(plan, asked)...), "[chat]", "approval request 7 of the same release")
	asked.Ruling.Evaluations = []rules.Evaluation{{RuleName: "errors", Attribution: rules.BreachAttribution{SharedOutage: &rules.SharedOutage{}}}}
	plan.NotificationChannels.ChatChannels = nil
	expectPart(t, told(journalOf(plan, asked)...), "[page chat] urgent production: ", "Each has its own plan", "approval request 7 about the same outage")
}

func TestOneProblemPagesOnce(t *testing.T) {
	lost := watcher.Entry{Kind: watcher.EntryNoted, NoteTopic: watcher.NoteTopicMetricsLost, Text: "No metrics."}
	expectPart(t, told(journalOf(watchertest.NewPlan(), lost)...), "[page chat]")
	expect(t, MayAskOrPage(lost), true)
	lost.PagedByWatchSeq = 7
	expectPart(t, told(journalOf(watchertest.NewPlan(), lost)...), "[chat] warning", "Watch 7 has paged")
	expect(t, MayAskOrPage(lost), false)
}

func TestNotesNameTheCommandToType(t *testing.T) {
	disarmed := watcher.Entry{ArmingChange: &watcher.ArmingChange{Service: "shop", DisarmedReason: "freeze"}}
	expectPart(t, told(disarmed), "[chat] warning", "bakewatch arm --service shop")
	damaged := watcher.Entry{NoteTopic: watcher.NoteTopicStoreDamaged, DamagedServices: []string{"shop"}}
	expectPart(t, told(damaged), "[page chat] urgent", "bakewatch arm --after-damage")
	found := watcher.Entry{Kind: watcher.EntryNoted, NoteTopic: watcher.NoteTopicVersionDiscovered, DiscoveredVersion: "2.5.0", Text: "It is live."}
	expectPart(t, told(journalOf(watchertest.NewPlan(), found)...), "To watch it: bakewatch announce", "--version 2.5.0")
}

func TestJournalProblemsSayWhatIsLostAndBelongToNoWatch(t *testing.T) {
	lane := watcher.RebuildLane(watchertest.CheckoutLaneID, journalOf(watchertest.NewPlan()))
	for kind, want := range map[watcher.EntryKind]string{
		watcher.EntryWatchOpened: "2.5.0 (production) isn't being watched", watcher.EntryRollbackDecided: "2.4.0 (production) can't be rolled back",
		watcher.EntryRollbackEnded: "The rollback can't be confirmed",
	} {
		m := BuildUnwrittenEntryMessage(lane, watcher.Entry{Kind: kind, Deployment: &rules.Deployment{Version: "2.5.0"}}, errors.New("disk full"))
		expectPart(t, m.PlainText(), want, "disk full")
		expect(t, m.Level, actions.LevelUrgent)
		expect(t, m.Watch, "")
	}
	expectPart(t, BuildDamagedLaneMessage(lane).PlainText(), "The watch goes on")
	lane.OpenWatch, lane.ID.FeatureFlag = nil, "one-click"
	expectPart(t, BuildDamagedLaneMessage(lane).PlainText(), "--version 2.4.0 --retry --strategy feature-toggle --flag one-click")
	lane.SuspendedReason = "A newer version wrote it."
	expectPart(t, BuildDamagedLaneMessage(lane).PlainText(), "until you upgrade")
}

func TestSummaryListsTenNotesAndCountsThoseWithoutAPlan(t *testing.T) {
	notes := slices.Repeat([]watcher.Entry{{Kind: watcher.EntryNoted, NoteTopic: watcher.NoteTopicOutdatedEvent}}, 12)
	expectPart(t, BuildSummaryMessage(notes).PlainText(), "12 deployment events opened no watch", "And 2 more.")
	notes[11].NoteTopic = watcher.NoteTopicNoPlan
	expect(t, BuildSummaryMessage(notes).Title, "1 deployment went live without a rollback plan")
	expect(t, BelongsInSummary(notes[0]), true)
	notes[0].WatchSeq = 1
	expect(t, BelongsInSummary(notes[0]), false)
}

func TestPageAboutAnEndedWatchDoesNotDescribeTheOpenOne(t *testing.T) {
	note := watcher.Entry{Kind: watcher.EntryNoted, NoteTopic: watcher.NoteTopicRestUnknown, Text: "The rest is unknown.", NotedEndedWatchSeq: 99, DeployedText: "Deployed by kim."}
	m, _ := BuildMessageAboutLastEntry(journalOf(watchertest.NewPlan(), note))
	expect(t, strings.Join(m.Lines, " "), note.DeployedText)
}
