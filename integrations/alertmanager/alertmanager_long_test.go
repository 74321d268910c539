//go:build long

package alertmanager_test

import (
	"encoding/json"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/alertmanager"
	"github.com/bakewatch/bakewatch/integrations/contract"
)

const testPassword = "correct-horse-battery"

func TestChannelContract(t *testing.T) {
	contract.RunChannelSuite(t, contract.ChannelSuite{
		Kind: alertmanager.NewChannelKind(), Secrets: []string{testPassword},
		StartFakeTool: func(t *testing.T, conduct contract.ToolBehavior) (contract.FakeTool, bool) {
			real := newInMemoryAlertmanager(t)
			web := contract.StartFakeServer(t, conduct, func(r *http.Request, body []byte) contract.ReceivedCall {
				if answer := real.forwardRequest(r, body); answer.Code != http.StatusOK || answer.Body.Len() > 0 {
					t.Errorf("Alertmanager responds with %d %s", answer.Code, answer.Body)
				}
				if _, given, ok := r.BasicAuth(); !ok || given != testPassword {
					t.Error("missing or wrong credentials")
				}
				var sent []apiAlert
				if err := json.Unmarshal(body, &sent); err != nil || len(sent) == 0 {
					t.Fatalf("%s: %v", body, err)
				}
				said := sent[0].Annotations
				return contract.ReceivedCall{IdempotencyKey: said["message"], VisibleText: said["summary"] + "\n" + said["description"]}
			}, func(http.ResponseWriter, contract.ReceivedCall) {})
			outside := web.AsUnconfiguredFakeTool(conduct)
			o := newOptions(web.URL)
			t.Setenv("ALERTMANAGER_PASSWORD", testPassword)
			o.Username, o.PasswordEnv = "bakewatch", "ALERTMANAGER_PASSWORD"
			outside.IntegrationOptions = o
			return outside, true
		},
	})
}

// newTestChannelAndAlertmanager returns a channel to an Alertmanager with a path prefix.
func newTestChannelAndAlertmanager(t *testing.T, labels map[string]string) (actions.IncidentNotifier, *inMemoryAlertmanager) {
	t.Helper()
	real := newInMemoryAlertmanager(t)
	web := httptest.NewServer(http.StripPrefix("/am", real.apiHandler))
	t.Cleanup(web.Close)
	o := newOptions(web.URL + "/am/")
	o.ExtraLabels = labels
	if err := o.Check(); err != nil {
		t.Fatal(err)
	}
	notifier, err := o.NewNotifier("alerts", slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return notifier.(actions.IncidentNotifier), real
}

func TestAlertsFireUntilTheWatchResolvesThem(t *testing.T) {
	newer := newMessage(actions.LevelInfo, "", 1)
	newer.Watch, newer.Version, newer.SupersededWatch = "15", "2.5.0", &actions.SupersededWatch{WatchID: "12", Version: "2.4.0"}
	other := newMessage(actions.LevelUrgent, actions.AttentionNeeded, 9)
	other.Watch = "13"
	for name, c := range map[string]struct {
		sent []actions.Message
		want []string // watch and severity of the firing alerts
	}{
		"a question fires":             {[]actions.Message{newMessage(actions.LevelUrgent, actions.AttentionNeeded, 9)}, []string{"12 critical"}},
		"a reminder is the same alert": {[]actions.Message{newMessage(actions.LevelUrgent, actions.AttentionNeeded, 9), newMessage(actions.LevelUrgent, actions.AttentionNeeded, 2)}, []string{"12 critical"}},
		"a higher severity is another alert": {
			[]actions.Message{newMessage(actions.LevelWarning, "", 9), newMessage(actions.LevelUrgent, actions.AttentionNeeded, 2)}, []string{"12 critical", "12 warning"},
		},
		"the last message resolves all severities": {
			[]actions.Message{newMessage(actions.LevelWarning, "", 9), newMessage(actions.LevelUrgent, actions.AttentionNeeded, 5), newMessage(actions.LevelGood, actions.AttentionResolved, 0)}, nil,
		},
		"resolving without a firing alert has no effect": {[]actions.Message{newMessage(actions.LevelGood, actions.AttentionResolved, 0)}, nil},
		"a running rollback is a warning":                {[]actions.Message{newMessage(actions.LevelUrgent, actions.AttentionNotNeeded, 1)}, []string{"12 warning"}},
		"an acknowledgement resolves nothing": {
			[]actions.Message{newMessage(actions.LevelUrgent, actions.AttentionNeeded, 9), newMessage(actions.LevelInfo, actions.AttentionAcknowledged, 2)}, []string{"12 critical", "12 info"},
		},
		"a decision ends the question": {
			[]actions.Message{newMessage(actions.LevelUrgent, actions.AttentionNeeded, 9), newMessage(actions.LevelUrgent, actions.AttentionNotNeeded, 1)}, []string{"12 warning"},
		},
		"another watch keeps firing": {
			[]actions.Message{newMessage(actions.LevelUrgent, actions.AttentionNeeded, 9), other, newMessage(actions.LevelGood, actions.AttentionResolved, 0)}, []string{"13 critical"},
		},
		"a newer version resolves the alerts of the version that it replaces": {[]actions.Message{newMessage(actions.LevelUrgent, actions.AttentionNeeded, 9), newer}, nil},
		"a resolved alert can fire again": {
			[]actions.Message{newMessage(actions.LevelUrgent, actions.AttentionNeeded, 9), newMessage(actions.LevelGood, actions.AttentionResolved, 5), newMessage(actions.LevelUrgent, actions.AttentionNeeded, 0)}, []string{"12 critical"},
		},
		"a message that is a day late doesn't fire": {[]actions.Message{newMessage(actions.LevelUrgent, actions.AttentionNeeded, 25*60)}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			channel, real := newTestChannelAndAlertmanager(t, nil)
			for _, m := range c.sent {
				receipt, err := channel.Notify(t.Context(), "k", m)
				if fires := m.IncidentState != actions.AttentionResolved && m.SupersededWatch == nil; err != nil || strings.HasPrefix(receipt, "firing ") != fires || !fires && receipt != "resolved" {
					t.Fatalf("%q, %v", receipt, err)
				}
			}
			var got []string
			for _, a := range real.listFiringAlerts() {
				got = append(got, a.Labels["watch"]+" "+a.Labels["severity"])
			}
			slices.Sort(got)
			if !slices.Equal(got, c.want) {
				t.Errorf("firing: %q, want %q", got, c.want)
			}
		})
	}
}

func TestLinksOfThePlanAreAnnotations(t *testing.T) {
	channel, real := newTestChannelAndAlertmanager(t, nil)
	m := newMessage(actions.LevelUrgent, actions.AttentionNeeded, 2)
	m.Links, m.PlanLinkLabels = map[string]string{"Error logs": "https://logs.example/"}, []string{"Error logs"}
	if _, err := channel.Notify(t.Context(), "42-alerts", m); err != nil {
		t.Fatal(err)
	}
	if got := real.listFiringAlerts()[0].Annotations; got["error_logs_url"] != "https://logs.example/" {
		t.Errorf("got %v", got)
	}
}

func TestAlertFields(t *testing.T) {
	channel, real := newTestChannelAndAlertmanager(t, map[string]string{"team": "shop"})
	m := newMessage(actions.LevelUrgent, actions.AttentionNeeded, 2)
	m.Lines, m.Target, m.Owner = []string{"4.1% of requests fail.", "2.3.9 is fine."}, "2.3.9", "team-checkout"
	m.Links = map[string]string{"runbook": "https://wiki.example/x", "pipeline": "https://ci.example/1", "bad": "javascript:alert(1)"}
	m.Question = &actions.MessageQuestion{Answers: []actions.AnswerOption{{Choice: "keep", Command: "bakewatch answer 12 keep"}}}
	receipt, err := channel.Notify(t.Context(), "42-alerts", m)
	if err != nil {
		t.Fatal(err)
	}
	a := real.listFiringAlerts()[0]
	labels := map[string]string{
		"alertname": "BakewatchRollback", "bakewatch": "main", "service": "checkout", "environment": "production", "version": "2.4.0",
		"watch": "12", "severity": "critical", "team": "shop",
	}
	annotations := map[string]string{
		"summary": "checkout?", "description": "4.1% of requests fail.\n2.3.9 is fine.\nkeep: bakewatch answer 12 keep", "target": "2.3.9",
		"owner": "team-checkout", "topic": "ruled", "message": "42-alerts", "runbook_url": "https://wiki.example/x",
	}
	if !maps.Equal(a.Labels, labels) || !maps.Equal(a.Annotations, annotations) || a.GeneratorURL != "https://ci.example/1" {
		t.Errorf("%+v", a)
	}
	if !a.StartsAt.Equal(m.At.Round(0).Truncate(time.Millisecond)) && a.StartsAt.Sub(m.At).Abs() > time.Second || a.EndsAt.Sub(a.StartsAt) != 24*time.Hour {
		t.Errorf("fires from %s to %s", a.StartsAt, a.EndsAt)
	}
	if receipt != "firing "+a.Fingerprint {
		t.Errorf("receipt %q, fingerprint %s", receipt, a.Fingerprint)
	}
}

func TestMessagesWithoutAWatchDifferByTopic(t *testing.T) {
	channel, real := newTestChannelAndAlertmanager(t, nil)
	for _, topic := range []string{"no-plan", "told"} {
		if _, err := channel.Notify(t.Context(), "k", actions.Message{Topic: topic, Service: "checkout", Title: "x", Level: actions.LevelWarning}); err != nil {
			t.Fatal(err)
		}
	}
	if firing := real.listFiringAlerts(); len(firing) != 2 {
		t.Errorf("%+v", firing)
	}
}
