package alertmanager

import (
	"slices"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/messages"
)

func TestArmingResolvesTheAlertOfTheDisarm(t *testing.T) {
	alertsOf := func(change watcher.ArmingChange) []alert {
		m, _ := messages.BuildMessageAboutLastEntry([]watcher.Entry{{Kind: watcher.EntryNoted, ArmingChange: &change}})
		return new(channel).buildAlerts("key", m, time.Time{})
	}
	fired := alertsOf(watcher.ArmingChange{Service: "*", DisarmedReason: "a move", IsByOutsider: true})[0].Labels
	isResolved := slices.ContainsFunc(alertsOf(watcher.ArmingChange{Service: "*"}), func(a alert) bool { return a.Labels.Equal(fired) })
	if !isResolved || fired["severity"] != "critical" {
		t.Errorf("%v is resolved: %t", fired, isResolved)
	}
}

func TestADecisionEndsTheQuestionOfItsOwner(t *testing.T) {
	c, now := &channel{extraLabels: map[string]string{"team": "team-$owner", "price": "$5"}, autoResolveAfter: time.Hour}, time.Now()
	question := actions.Message{Service: "shop", Watch: "1", Version: "2", Owner: "pay", Level: actions.LevelUrgent, IncidentState: actions.AttentionNeeded, Audience: actions.AudiencePage}
	fired := c.buildAlerts("key", question, now)[0].Labels
	if fired["team"] != "team-pay" || fired["price"] != "$5" {
		t.Errorf("got %v", fired)
	}
	for name, change := range map[string]struct {
		apply        func(*actions.Message)
		ends, alerts bool
	}{
		"a decision":          {func(m *actions.Message) { m.IncidentState = actions.AttentionNotNeeded }, true, true},
		"a decision for chat": {func(m *actions.Message) { m.IncidentState, m.Level = actions.AttentionNotNeeded, actions.LevelWarning }, true, false},
		"looking":             {func(m *actions.Message) { m.IncidentState, m.Level = actions.AttentionAcknowledged, actions.LevelInfo }, false, true},
		"another owner's release": {func(m *actions.Message) {
			m.Watch, m.Owner, m.SupersededWatch = "5", "search", &actions.SupersededWatch{WatchID: "1", Version: "2", Owner: "pay"}
		}, true, false},
	} {
		m := question
		change.apply(&m)
		all := c.buildAlerts("key", m, now)
		ends := slices.ContainsFunc(all, func(a alert) bool { return a.Labels.Equal(fired) && !a.EndsAt.After(now) })
		alerts := slices.ContainsFunc(all, func(a alert) bool { return a.EndsAt.After(now) })
		if ends != change.ends || alerts != change.alerts {
			t.Errorf("%s ends the question: %t, and fires: %t", name, ends, alerts)
		}
	}
	if _, hasTeam := c.buildLabels(actions.Message{Topic: "disarmed"}, "critical")["team"]; hasTeam {
		t.Error("an alert without an owner has a team")
	}
}
