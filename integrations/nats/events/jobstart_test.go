package events_test

import (
	"testing"

	"github.com/bakewatch/bakewatch/integrations/nats/events"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eventsource"
)

func TestARunningJobIsAStart(t *testing.T) {
	gitLab := func(status string) string {
		return `{"object_kind": "deployment", "status": "` + status + `", "deployment_id": 41, "environment": "production", "ref": "main", "short_sha": "7e57c0de", "project": {"name": "shop"}}`
	}
	for body, isStart := range map[string]bool{
		gitLab("running"): true, newGitHubPayload("in_progress"): true,
		gitLab("created"): false, gitLab("blocked"): false, newGitHubPayload("queued"): false, newGitHubPayload("pending"): false,
	} {
		reader := events.Reader{Catalog: shippedCatalog()}
		reader.Catalog.Sources = []*eventsource.Source{{Name: "ci"}}
		for _, source := range []string{"ci", ""} {
			event, err := reader.Read(events.Message{SourceName: source, Data: []byte(body)}, testNow)
			if got := err == nil && event.Deployment.Step == rules.DeploymentStarted; got != isStart {
				t.Errorf("source %q: got %q, %v for %s", source, event.Deployment.Step, err, body)
			}
		}
	}
}
