//go:build long

package alertmanager_test

import (
	"log/slog"
	"os"
	"testing"

	"github.com/prometheus/alertmanager/config"
	"github.com/prometheus/alertmanager/eventrecorder"
	"github.com/prometheus/alertmanager/inhibit"
	"github.com/prometheus/alertmanager/labelset"
	"github.com/prometheus/common/model"

	"github.com/bakewatch/bakewatch/actions"
)

func TestShippedInhibitRuleMutesOnlyWhatBakewatchPagesFor(t *testing.T) {
	page := newMessage(actions.LevelUrgent, actions.AttentionNeeded, 5)
	byAlert := page
	byAlert.WatchesAlerts = true
	for name, c := range map[string]struct {
		sent               []actions.Message
		alertName, service model.LabelValue
		wantMuted          bool
	}{
		"the same breach":        {[]actions.Message{page}, "HighErrorRate", "checkout", true},
		"the alert is the cause": {[]actions.Message{byAlert}, "HighErrorRate", "checkout", false},
		"another symptom":        {[]actions.Message{page}, "DiskFull", "checkout", false},
		"another service":        {[]actions.Message{page}, "HighErrorRate", "basket", false},
		"Bakewatch pages nobody": {[]actions.Message{newMessage(actions.LevelUrgent, actions.AttentionNotNeeded, 5)}, "HighErrorRate", "checkout", false},
		"the page is over":       {[]actions.Message{page, newMessage(actions.LevelGood, actions.AttentionResolved, 1)}, "HighErrorRate", "checkout", false},
	} {
		t.Run(name, func(t *testing.T) {
			channel, real := newTestChannelAndAlertmanager(t, nil)
			for _, m := range c.sent {
				if _, err := channel.Notify(t.Context(), "k", m); err != nil {
					t.Fatal(err)
				}
			}
			own := model.LabelSet{"alertname": c.alertName, "service": c.service, "environment": "production"}
			if muted := real.startShippedInhibitRule().Mutes(t.Context(), labelset.FromModel(own)); muted != c.wantMuted {
				t.Errorf("muted: %t, want %t", muted, c.wantMuted)
			}
		})
	}
}

func (s *inMemoryAlertmanager) startShippedInhibitRule() *inhibit.Inhibitor {
	rule, err := os.ReadFile("../../configs/kubernetes/alertmanager-inhibit.yml")
	if err != nil {
		s.t.Fatal(err)
	}
	cfg, err := config.Load("route: { receiver: team }\nreceivers: [{ name: team }]\n" + string(rule))
	if err != nil {
		s.t.Fatal(err)
	}
	inhibitor := inhibit.NewInhibitor(s.alertStore, cfg.InhibitRules, slog.New(slog.DiscardHandler), eventrecorder.NopRecorder())
	go inhibitor.Run()
	s.t.Cleanup(inhibitor.Stop)
	inhibitor.WaitForLoading()
	return inhibitor
}
