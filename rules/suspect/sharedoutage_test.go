package suspect_test

import (
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/suspect"
)

func TestSharedOutageNeedsSeveralServicesAndNoHealthyControl(t *testing.T) {
	since := time.Date(2026, 3, 1, 14, 3, 0, 0, time.UTC)
	own := rules.BreachAttribution{Cause: rules.CauseThisDeployment, Reasons: []string{"It began with the deployment."}}
	withControl, elsewhere := own, own
	withControl.HasHealthyControl, elsewhere.Cause = true, rules.CauseDependency
	for name, c := range map[string]struct {
		attribution rules.BreachAttribution
		others      suspect.OtherServices
		want        string // empty: unchanged
	}{
		"no other":             {own, suspect.OtherServices{}, ""},
		"one got worse":        {own, suspect.OtherServices{GotWorse: []string{"cart"}}, ""},
		"two got worse":        {own, suspect.OtherServices{GotWorse: []string{"search", "cart"}}, "3 services got worse since 14:03 UTC: checkout, cart and search."},
		"one is breached":      {own, suspect.OtherServices{GotWorse: []string{"cart"}, Breached: []string{"cart"}}, "2 services got worse since 14:03 UTC: checkout and cart."},
		"many":                 {own, suspect.OtherServices{GotWorse: []string{"a", "b", "c", "d", "e"}}, "6 services got worse since 14:03 UTC, among them checkout, a, b and c."},
		"too many to count":    {own, suspect.OtherServices{Breached: strings.Split("abcdefghijklmnopqrstuvwxyz0123456789ABCDEFGHIJKLMNOPQ", "")}, "At least 50 services got worse since 14:03 UTC, among them checkout, 0, 1 and 2."},
		"a control is fine":    {withControl, suspect.OtherServices{GotWorse: []string{"a", "b", "c"}}, ""},
		"the cause is another": {elsewhere, suspect.OtherServices{GotWorse: []string{"a", "b", "c"}}, ""},
	} {
		got := c.others.RecognizeSharedOutage("checkout", since, c.attribution)
		if c.want == "" {
			if got.String() != c.attribution.String() || got.SharedOutage != nil {
				t.Errorf("%s: %s", name, got)
			}
			continue
		}
		if got.SharedOutage == nil || got.String() != "The cause is unclear. "+c.want || got.Cause.MaxPower() != rules.PowerAsk {
			t.Errorf("%s: %s", name, got)
		}
	}
}
