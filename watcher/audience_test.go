package watcher_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/messages"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// technicalTermPattern matches what doesn't belong in messages for stakeholders.
var technicalTermPattern = regexp.MustCompile(`%|\d of \d|\brule\b|bakewatch |errors|breached|verdict|executor|_total|\{`)

func TestMessagesForEachAudienceMatchGoldenFile(t *testing.T) {
	var text strings.Builder
	for _, c := range messageCases {
		l := newLaneHarness(t, watchertest.NewPlan(withPlanSecrets))
		l.modifyEveryEvent = withDeploymentSecrets
		c.play(l)
		entries := entriesOfLastWatch(l.entriesUntilMarkedEnd())
		m, audiences := messages.BuildMessageAboutLastEntry(entries)
		if len(audiences) == 0 {
			continue
		}
		fmt.Fprintf(&text, "## %s\nattention: %s\n", c.name, m.IncidentState)
		if m.SupersededWatch != nil {
			fmt.Fprintf(&text, "supersedes: %+v\n", *m.SupersededWatch)
		}
		for _, to := range []actions.Audience{actions.AudiencePage, actions.AudienceStakeholders} {
			if slices.Contains(audiences, to) {
				adapted := messages.AdaptToAudience(m, to, entries[len(entries)-1])
				fmt.Fprintf(&text, "%s, %s: %s\n", to, adapted.Level, adapted.PlainText())
				assertFitsAudience(t, c.name, adapted)
			}
		}
		chat := messages.AdaptToAudience(m, actions.AudienceChat, entries[len(entries)-1])
		if chat.Question != nil && len(chat.Question.Summary) > 0 {
			chat.Lines = chat.Question.Details
		}
		if chat.Title != m.Title || !slices.Equal(chat.Lines, m.Lines) || chat.Audience != actions.AudienceChat {
			t.Errorf("%s: the chat doesn't get the whole message", c.name)
		}
		text.WriteString("\n")
	}
	assertGoldenFile(t, "testdata/audiences.golden", text.String())
}

func assertFitsAudience(t *testing.T, name string, m actions.Message) {
	t.Helper()
	switch m.Audience {
	case actions.AudiencePage:
		if len(m.Lines) > 8 {
			t.Errorf("%s: the page has %d lines", name, len(m.Lines))
		}
	case actions.AudienceStakeholders:
		if found := technicalTermPattern.FindString(m.PlainText()); found != "" {
			t.Errorf("%s: stakeholders read %q in: %s", name, found, m.PlainText())
		}
		if m.Question != nil || m.Links["runbook"] != "" || m.Level == actions.LevelUrgent {
			t.Errorf("%s: stakeholders are asked to do something: %+v", name, m)
		}
	case actions.AudienceChat:
	}
}

func TestStakeholderMessageContainsNoQuestion(t *testing.T) {
	m := actions.Message{Service: "checkout", Level: actions.LevelUrgent, Question: &actions.MessageQuestion{}, Links: map[string]string{"runbook": "https://x", "notes": "https://y"}}
	assertFitsAudience(t, "decided", messages.AdaptToAudience(m, actions.AudienceStakeholders, watcher.Entry{Kind: watcher.EntryRollbackDecided}))
	if m.Question == nil || len(m.Links) != 2 {
		t.Errorf("the message itself was changed: %+v", m)
	}
}
