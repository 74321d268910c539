package events_test

import (
	"encoding/json"
	"testing"

	"github.com/bakewatch/bakewatch/integrations/nats/events"
)

func TestNamesCannotLeaveAFolder(t *testing.T) {
	schema := compileDeploymentEventSchema(t)
	for _, field := range []string{"id", "service", "environment", "version", "previous", "slot", "cohort"} {
		for name, isValid := range map[string]bool{"team/a.b": true, "/etc": false, "a/../../b": field == "id", "a..b": field == "id"} {
			event := map[string]string{"id": "1", "service": "shop", "environment": "production", "version": "2"}
			event[field] = name
			data, _ := json.Marshal(event)
			d, err := parse(events.Message{Subject: "events.other", Data: data}, testNow)
			if schemaErr := validateAgainstSchema(t, schema, data); (err == nil && d.Repairs == nil) != isValid || (schemaErr == nil) != isValid {
				t.Errorf("%s %q: parser: %v, schema: %v", field, name, err, schemaErr)
			}
		}
	}
}
