package livecheck

import (
	"testing"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/alertmanager"
	"github.com/bakewatch/bakewatch/integrations/pagerduty"
	"github.com/bakewatch/bakewatch/integrations/webhook"
	"github.com/bakewatch/bakewatch/rules"
)

func TestAChannelIsAPagerIfItsOptionsSaySo(t *testing.T) {
	for _, c := range []struct {
		kind        rules.ComponentKind
		wakesPeople bool
	}{
		{alertmanager.NewChannelKind(), true},
		{pagerduty.NewChannelKind(), true},
		{webhook.NewChannelKind(), false},
	} {
		t.Run(c.kind.Name, func(t *testing.T) {
			// The kind is left out, so that its name can't decide.
			d := &configs.DaemonConfig{Channels: map[string]configs.ChannelOrExecutorConfig{"ops": {Options: c.kind.NewDefaultOptions()}}}
			if isListed := len(listPagers(d)) > 0; isListed != c.wakesPeople {
				t.Errorf("it is listed as a pager: %t", isListed)
			}
			var plan rules.Plan
			plan.NotificationChannels.ChatChannels = []string{"unknown", "ops"}
			if isReached := reachesPager(d, plan); isReached != c.wakesPeople {
				t.Errorf("a plan that has it as its chat reaches a pager: %t", isReached)
			}
		})
	}
}
