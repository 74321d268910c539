package events_test

import (
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/integrations/nats/events"
)

func TestADerivedIDTellsARedeliveryFromARedeployment(t *testing.T) {
	idOf := func(service, body string, storedAgo time.Duration) string {
		return mustParse(t, events.Message{Subject: "deployments.production." + service, Data: []byte(body), StoredAt: testNow.Add(-storedAgo)}).EventID
	}
	const plain = `{"version": "1.4.0"}`
	dated := `{"version": "1.4.0", "at": "` + testNow.Add(-time.Hour).Format(time.RFC3339) + `"}`
	first := idOf("shop", plain, time.Minute)
	for name, c := range map[string]struct {
		a, b   string
		isSame bool
	}{
		"a redelivery":              {first, idOf("shop", plain, time.Minute), true},
		"a redeployment":            {first, idOf("shop", plain, 0), false},
		"another service":           {first, idOf("cart", plain, time.Minute), false},
		"a retry that has its time": {idOf("shop", dated, time.Minute), idOf("shop", dated, 0), true},
	} {
		if c.a == "" || (c.a == c.b) != c.isSame {
			t.Errorf("%s: got %q and %q", name, c.a, c.b)
		}
	}
}
