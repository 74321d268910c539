package events_test

import (
	"testing"

	"github.com/bakewatch/bakewatch/integrations/nats/events"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eventsource"
)

func TestARunningJobIsAStartOnlyIfThatIsWanted(t *testing.T) {
	gitLab := func(status string) string {
		return `{"object_kind": "deployment", "status": "` + status + `", "deployment_id": 41, "environment": "production", "ref": "main", "short_sha": "7e57c0de", "project": {"name": "shop"}}`
	}
	for body, isStart := range map[string]bool{
		gitLab("running"): true, newGitHubPayload("in_progress"): true,
		gitLab("created"): false, gitLab("blocked"): false, newGitHubPayload("queued"): false, newGitHubPayload("pending"): false,
	} {
		for _, isWanted := range []bool{true, false} {
			reader := events.Reader{Catalog: shippedCatalog()}
			reader.Catalog.Sources = []*eventsource.Source{{Name: "ci", WatchesFromStart: isWanted}}
			for source, byDefault := range map[string]bool{"ci": !isWanted, "": isWanted} {
				reader.Catalog.WatchesFromStart = byDefault
				event, err := reader.Read(events.Message{SourceName: source, Data: []byte(body)}, testNow)
				if got := err == nil && event.Deployment.Step == rules.DeploymentStarted; got != (isStart && isWanted) {
					t.Errorf("source %q, wanted: %t: got %q, %v for %s", source, isWanted, event.Deployment.Step, err, body)
				}
			}
		}
	}
}
