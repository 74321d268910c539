package dashboard

import (
	"slices"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/internal/week"
	"github.com/bakewatch/bakewatch/rules"
)

func TestServiceWithoutReleaseShowsWhatPrometheusSees(t *testing.T) {
	h := newFleetTest(t)
	versions := []week.SeenVersion{{Label: "1.4.2", Instances: 3}}
	h.FindSeenVersions = func(ids []rules.LaneID) map[rules.LaneID]week.SeenVersions {
		if len(ids) != 1 || ids[0].Service != "mail" {
			t.Errorf("it asks about %v, but only mail has no release", ids)
		}
		return map[rules.LaneID]week.SeenVersions{ids[0]: {Environment: "production", Versions: versions}}
	}
	h.expectPage("/services", "Prometheus sees 1.4.2 in production, no release yet")
	h.expectPage("/services/mail", "<bdi>1.4.2</bdi></strong> (3 instances) in production.", "No release was announced yet.")
	h.expectPage("/services/ledger")
	h.expectPage("/services?owner=pay")
	if strings.Contains(h.get("/services"), `<td class="in">1.4.2`) {
		t.Error("it is listed as if it had been deployed")
	}

	hostile := week.SeenVersion{Label: hostileText + strings.Repeat("é", 200), Instances: 1}
	versions = slices.Repeat([]week.SeenVersion{hostile}, 29)
	h.expectPage("/services", "é… and 28 more in production")
	h.expectPage("/services/mail", "é…</bdi></strong> (1 instance) and 24 more in production.")

	versions = nil
	h.expectPage("/services", "Not deployed yet")
	h.expectPage("/services/mail", "No version is known to be live.")
}
