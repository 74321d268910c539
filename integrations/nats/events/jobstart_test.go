package events_test

import (
	"errors"
	"fmt"
	"strings"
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

func TestJobOfAForgeIsOnlyAJob(t *testing.T) {
	onRef := func(ref string) string { return strings.Replace(newGitHubPayload("success"), `"main"`, ref, 1) }
	gitLab := `{"object_kind": "deployment", "status": "success", "deployment_id": 41, "environment": "production", "ref": "%s", "short_sha": "7e57c0de", "project": {"name": "shop"}}`
	for _, c := range []struct{ body, when, want string }{
		{onRef(`"main"`), "", "job"},
		{onRef(`"main"`), "true", "deployment"},
		{onRef(`"refs/pull/7/merge"`), "", "nothing"},
		{strings.Replace(onRef(`"fix"`), "{", `{"workflow_run": {"event": "pull_request"}, `, 1), "", "nothing"},
		{fmt.Sprintf(gitLab, "main"), "", "job"},
		{fmt.Sprintf(gitLab, "refs/merge-requests/7/head"), "", "nothing"},
	} {
		reader := events.Reader{Catalog: shippedCatalog()}
		source := &eventsource.Source{Name: "ci"}
		source.When = c.when
		reader.Catalog.Sources = []*eventsource.Source{source}
		event, err := reader.Read(events.Message{SourceName: "ci", Data: []byte(c.body)}, testNow)
		got := "deployment"
		if _, isIgnored := errors.AsType[*events.NothingToWatchError](err); isIgnored {
			got = "nothing"
		} else if event.Deployment.IsJob {
			got = "job"
		}
		if got != c.want {
			t.Errorf("got %s (%v), want %s for %s", got, err, c.want, c.body)
		}
	}
}
