package cli

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/integrations/nats/events"
	"github.com/bakewatch/bakewatch/internal/testkit/manual"
	"github.com/bakewatch/bakewatch/rules"
)

// startEventReceiver reads events with the daemon's own parser.
func startEventReceiver(t *testing.T, token string) (url string, received <-chan rules.Deployment) {
	t.Helper()
	read := make(chan rules.Deployment, 1)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		event, err := events.Reader{}.Read(events.Message{Data: body}, time.Now())
		switch {
		case r.Header.Get("Authorization") != "Bearer "+token:
			w.WriteHeader(http.StatusUnauthorized)
		case r.URL.Path == "/api/v1/caller":
			fmt.Fprint(w, `{"events_path":"/events/ci"}`)
		case r.URL.Path != "/events/ci" || err != nil || event.Deployment.Repairs != nil:
			w.WriteHeader(http.StatusBadRequest)
		default:
			read <- event.Deployment
			fmt.Fprint(w, `{"event":{}}`)
		}
	}))
	t.Cleanup(server.Close)
	return server.URL, read
}

func TestCITemplatesAnnounceBeforeTheyBuildOrDownload(t *testing.T) {
	const token, notes = `a"b\c`, "say \"hi\" \\ $(true)\nand more"
	url, received := startEventReceiver(t, token)
	path := newRunnerPath(t)
	for _, file := range []string{"action.yml", "gitlab-ci.yml"} {
		for step, want := range map[string]rules.DeploymentStep{"started": rules.DeploymentStarted, "finished": rules.DeploymentFinished, "failed": rules.DeploymentCancelled} {
			cmd := manual.NewCITemplateCommand(t, repositoryRoot, file, map[string]string{
				"service": "shop", "version": "2.4.0", "step": step, "wait": "true", "notes": notes, "reversible": "false",
			})
			cmd.Env = append(cmd.Env, "PATH="+path, "no_proxy=127.0.0.1", "BAKEWATCH_URL="+url, "BAKEWATCH_TOKEN="+token)
			out, err := cmd.CombinedOutput()
			if needsProgram := step == "finished"; (err != nil) != needsProgram || !strings.HasPrefix(string(out), "Announced") {
				t.Fatalf("%s, %s: %v: %s", file, step, err, out)
			}
			d := <-received
			if d.Step != want || d.Version != "2.4.0" || d.IsReversible == nil || (d.FailureStatus != "") != (step == "failed") {
				t.Errorf("%s, %s: got %+v", file, step, d)
			}
			if file == "action.yml" && d.Notes != notes {
				t.Errorf("the notes are %q", d.Notes)
			}
		}
	}
}
