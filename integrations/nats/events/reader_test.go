package events_test

import (
	"cmp"
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/BurntSushi/toml"

	"github.com/bakewatch/bakewatch/integrations/nats/events"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eventsource"
)

func describeResult(d rules.Deployment, err error) string {
	if err != nil {
		return err.Error()
	}
	return fmt.Sprintf("%s %s %s at %s", d.LaneID(), d.Version, cmp.Or(d.FailureStatus, string(d.Step)), d.OccurredAt.Format("15:04:05.999"))
}

func newGitHubPayload(state string) string {
	return `{"deployment_status": {"state": "` + state + `", "environment": "live", "log_url": "no url"},
		"deployment": {"id": 7, "ref": "main", "sha": "4fd1b0a", "payload": "", "creator": null}, "repository": {"name": "shop"}}`
}

func TestOnlyASuccessIsFinished(t *testing.T) {
	native := func(fields string) string { return `{"id": "1", "version": "2", ` + fields + `}` }
	typed := func(kind string) string {
		return `{"specversion": "1.0", "id": "1", "source": "/ci", "type": "` + kind + `", "data": {"version": "2"}}`
	}
	for body, want := range map[string]string{
		native(`"status": "SUCCESS"`):                         "2 finished",
		native(`"type": "manual"`):                            "2 finished",
		native(`"result": {"failed": 0}`):                     "2 finished",
		native(`"status": "failed", "step": "finished"`):      "2 failed",
		native(`"status": "completed", "result": "TimedOut"`): "2 TimedOut",
		native(`"status": {"phase": "Failed"}`):               "2 Failed",
		native(`"success": false`):                            "2 success: false",
		native(`"status": ["failed"]`):                        `2 ["failed"]`,
		native(`"status": "[ERROR] timeout"`):                 "2 [ERROR]",
		native(`"result": [{"failed": 0}]`):                   "2 finished",
		native(`"status": "no success"`):                      "nothing to watch",
		native(`"at": 1795428000250`):                         "finished at 10:00:00.25",
		native(`"state": "in_progress"`):                      "nothing to watch",
		native(`"state": "not deployed"`):                     "nothing to watch",
		native(`"state": "running", "step": "started"`):       "2 started",
		native(`"status": "completed", "result": "purple"`):   `"purple" says neither`,
		`{"id": "1", "status": "failed"}`:                     "names no version",
		typed("com.error.deploy.succeeded.v1"):                "2 finished",
		typed("deploy.canceled"):                              "2 deploy.canceled",
		typed("com.acme.deploy"):                              "says neither",
		newGitHubPayload("success"):                           "production/checkout 4fd1b0a finished",
		newGitHubPayload("error"):                             "4fd1b0a error",
		newGitHubPayload("inactive"):                          "nothing to watch",
		newGitHubPayload("pending"):                           "nothing to watch",
	} {
		if got := describeResult(parse(newNativeMessage(body), testNow)); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", body, got, want)
		}
	}
}

func TestSourceReadsWithItsOwnKeys(t *testing.T) {
	const own = "services = ['shop']\nversion = 'body.v'\nat = 'body.?t'\n"
	const always = own + "when = 'true'\n"
	image := "registry.example.com/" + strings.Repeat("team/", 20) + "shop:1.4.0@sha256:" + strings.Repeat("a", 64)
	for _, c := range []struct{ table, body, want string }{
		{always, `{"v": 1.10}`, "production/shop 1.10 finished"},
		{always, `{"v": 9007199254740993}`, " 9007199254740993 "},
		{always, `{"v": "` + image + `"}`, image},
		{always, `{"v": "1", "t": 1795428000250}`, "at 10:00:00.25"},
		{always, `{"v": "1", "t": "2026-11-23 12:00:00 +0200"}`, "at 10:00:00"},
		{always, `{"v": "1", "t": "NaN"}`, "finished at 10:30:00"},
		{always, `{"v": ["1"]}`, "[events.cd] version: must give a string, not list (from version = 'body.v')"},
		{always, `{"v": "1", "state": "running"}`, "nothing to watch"},
		{own, `{"v": "1"}`, "says neither"},
		{own + `when = 'body.state == "running"'`, `{"v": "1", "state": "running"}`, "1 finished"},
		{own + `when = 'has(body.state)'`, `{"v": "1", "state": "failed"}`, "1 failed"},
		{own + `when = 'body.l.all(a, body.l.all(b, body.l.all(c, a == c)))'`, `{"l": [` + strings.Repeat("1,", 99) + `1]}`, "cost limit"},
		{always + `environment = 'query.env + headers["x-zone"]'`, `{"v": "1"}`, "eu1/shop"},
		{always + `environment = 'body.?env'`, `{"v": "1"}`, "environment: missing"},
		{always + `environment = '"/../etc"'`, `{"v": "1"}`, "is invalid"},
		{always + `environments = ["staging"]`, `{"v": "1"}`, "staging/shop"},
		{always + `service = '"cart"'`, `{"v": "1"}`, "may not announce cart"},
		{"use = 'github'\nversion = 'body.deployment.ref'", newGitHubPayload("success"), "live/shop main finished"},
		{"use = 'github'\nwhen = 'true'", newGitHubPayload("failure"), "4fd1b0a failure"},
		{"use = 'argo-rollouts'\nservices = ['shop']", `{"id": "u", "version": "2", "step": "started"}`, "production/shop 2 started"},
		{"use = 'argocd'\nservice = 'query.env'", `{"id": "u", "version": "2"}`, "production/eu 2 finished"},
		{"use = 'argocd'", `{"id": "u", "version": "2"}`, "give the source an expression"},
		{"use = 'gitlab'", `{"id": "u", "version": "2", "object_kind": "release"}`, "nothing to watch"},
		{"use = 'gitlab'", newGitLabPipeline("canceled", "success"), "production/shop 4fd1b0a finished"},
		{"use = 'gitlab'", newGitLabPipeline("failed", "success"), "production/shop 4fd1b0a finished"},
		{"use = 'gitlab'", newGitLabPipeline("failed", "failed"), "nothing to watch"},
		{"", newGitHubPayload("success"), "live/shop 4fd1b0a finished"},
	} {
		source := &eventsource.Source{Name: "cd", Subject: "cd.>"}
		if _, err := toml.Decode(c.table, source); err != nil {
			t.Fatal(err)
		}
		in := events.Message{Subject: "cd.x", Data: []byte(c.body), Query: url.Values{"env": {"eu"}}, Headers: map[string][]string{"X-Zone": {"1"}}}
		d, err := parse(in, testNow, source)
		if got := describeResult(d, err); !strings.Contains(got, c.want) {
			t.Errorf("%s\n%s: got %q, want %q", c.table, c.body, got, c.want)
		}
		if again, _ := parse(in, testNow.Add(1), source); again.EventID != d.EventID {
			t.Errorf("%s has the IDs %s and %s", c.body, d.EventID, again.EventID)
		}
	}
}

func TestStagingIsNotTakenForProduction(t *testing.T) {
	assertRefused(t, newNativeMessage(strings.Replace(newGitHubPayload("success"), "live", "Staging", 1)), "environment", "the subject is for production")
}

func TestAliasesSeeNamesAsTheToolWroteThem(t *testing.T) {
	reader := events.Reader{Catalog: shippedCatalog(), ResolveAliases: func(d rules.Deployment) rules.Deployment {
		d.Environment = map[string]string{"/Production (EU)": "production"}[d.Environment]
		return d
	}}
	e, err := reader.Read(newCDEventWithField(t, "/Production (EU)", "subject", "content", "environment", "id"), testNow)
	if err != nil || e.Deployment.Environment != "production" {
		t.Errorf("got %q, %v", e.Deployment.Environment, err)
	}
}

// newGitLabPipeline has deployed. A commit status is not among its builds.
func newGitLabPipeline(status, ofTests string) string {
	return fmt.Sprintf(`{"object_kind": "pipeline", "object_attributes": {"id": 7, "sha": "4fd1b0a", "status": %q}, "project": {"name": "shop"}, "builds": [
		{"status": %q}, {"status": "failed", "allow_failure": true},
		{"status": "success", "finished_at": %q, "environment": {"name": "production", "action": "start"}}]}`, status, ofTests, testNow.UTC().Format("2006-01-02 15:04:05 UTC"))
}
