package e2e

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
	"text/template"

	"github.com/Masterminds/sprig/v3"
	"go.yaml.in/yaml/v2"

	"github.com/bakewatch/bakewatch/internal/testkit/manual"
)

// parseArgoTemplatesInDocs returns the webhook bodies by their keys in the ConfigMaps. It has the functions of
// Argo's notifications-engine v0.5.0, whose own package imports the clients of all its chat services.
func parseArgoTemplatesInDocs(t *testing.T) *template.Template {
	t.Helper()
	functions := sprig.TxtFuncMap()
	delete(functions, "env")
	delete(functions, "expandenv")
	templates := template.New("").Funcs(functions)
	for _, page := range manual.ReadPages(t, repositoryRoot) {
		for _, block := range page.Blocks {
			if block.Info != "yaml argo" {
				continue
			}
			var configMap map[string]string
			if err := yaml.UnmarshalStrict([]byte(block.Text), &configMap); err != nil {
				t.Fatal(err)
			}
			for key, text := range configMap {
				if !strings.HasPrefix(key, "template.") {
					continue
				}
				var notification map[string]map[string]struct{ Method, Body string }
				if err := yaml.UnmarshalStrict([]byte(text), &notification); err != nil {
					t.Fatal(err)
				}
				template.Must(templates.New(key).Parse(notification["webhook"]["bakewatch"].Body))
			}
		}
	}
	return templates
}

func TestArgoTemplatesInTheDocsAnnounceTheirSteps(t *testing.T) {
	t.Parallel()
	templates := parseArgoTemplatesInDocs(t)
	// Argo Rollouts renders a template with the status from before the step.
	for name, c := range map[string]struct{ tool, payload, step, stage string }{
		"bakewatch":           {"argocd", "deployed-with-sidecar", "finished", ""},
		"bakewatch-started":   {"argo-rollouts", "completed", "started", ""},
		"bakewatch-stage":     {"argo-rollouts", "progressing", "stage", "5%"},
		"bakewatch-finished":  {"argo-rollouts", "paused", "finished", ""},
		"bakewatch-cancelled": {"argo-rollouts", "paused", "cancelled", ""},
	} {
		object, _ := loadToolCases(t, c.tool).Payloads[c.payload].render()
		var variables map[string]any
		json.Unmarshal(object, &variables)
		var body bytes.Buffer
		if err := templates.ExecuteTemplate(&body, "template."+name, variables); err != nil {
			t.Fatal(err)
		}
		e, err := readToolEvent(c.tool, body.Bytes(), nil)
		if d := e.Deployment; err != nil || d.Service != "shop" || d.Version != "1.4.0" || string(d.Step) != c.step || d.StageName != c.stage {
			t.Errorf("%s is read as %+v: %v", name, d, err)
		}
	}
}
