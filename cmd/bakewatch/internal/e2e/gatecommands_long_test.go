//go:build long

package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v2"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/kubetest"
	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/internal/testkit/manual"
)

var (
	gateJobFiles = []string{"argocd-presync.yaml", "argo-rollouts.yaml"}
	// chartTokenPattern finds the key of the chart's Secret that a template asks for.
	chartTokenPattern = regexp.MustCompile(`(?i)(announce|pipeline|read)[-_]token`)
)

// gateSetup is what a user fills into the shipped templates.
type gateSetup struct {
	url, caFile      string
	tokens           map[string]string // by their keys in the chart's Secret
	service, version string
	failsOpen        bool
	isPatient        bool // curl doesn't take a busy machine for an outage
}

// readTemplate returns a filled-in file, and the token that it asks for. The file's path is relative to docs/ci.
func (g gateSetup) readTemplate(t testing.TB, file string) (text, token string) {
	t.Helper()
	text = readTestFile(t, filepath.Join(repositoryRoot, "docs", "ci", file))
	key := chartTokenPattern.FindStringSubmatch(text)
	if key == nil || !strings.Contains(text, "networkPolicy.namespaces") {
		t.Fatalf("%s doesn't name its token, or the value that admits it", file)
	}
	token = g.tokens[strings.ToLower(key[1])+"-token"]
	if g.failsOpen {
		text = strings.NewReplacer("--timeout=1m", "--fail-open", "fail_open=false", "fail_open=true").Replace(text)
	}
	if g.isPatient {
		text = strings.Replace(text, "--max-time 5", "--max-time 60", 1)
	}
	return strings.NewReplacer(
		"http://bakewatch.bakewatch.svc:9595", g.url, "https://bakewatch.example.com", g.url,
		"http://:READ_TOKEN@bakewatch.bakewatch.svc:9595", strings.Replace(g.url, "://", "://:"+token+"@", 1),
		"checkout.shop", g.service, "service=checkout&", "service="+g.service+"&", "{{args.service}}", g.service,
		"2.4.0", g.version, "{{args.version}}", g.version,
	).Replace(text), token
}

func decodeTestYAML[T any](t testing.TB, text string) (value T) {
	t.Helper()
	if err := yaml.Unmarshal([]byte(text), &value); err != nil {
		t.Fatal(err)
	}
	return value
}

// readJob returns the Job that Argo CD or Argo Rollouts would create.
func (g gateSetup) readJob(t testing.TB, file string) (manifest, token string) {
	t.Helper()
	text, token := g.readTemplate(t, file)
	analysis := decodeTestYAML[struct {
		Kind string
		Spec struct {
			Metrics []struct {
				Provider struct{ Job struct{ Spec map[string]any } }
			}
		}
	}](t, text)
	if analysis.Kind == "Job" {
		return text, token
	}
	job, err := yaml.Marshal(map[string]any{
		"apiVersion": "batch/v1", "kind": "Job", "metadata": map[string]string{"name": "analysis"}, "spec": analysis.Spec.Metrics[0].Provider.Job.Spec,
	})
	if err != nil {
		t.Fatal(err)
	}
	return string(job), token
}

// newJobCommand returns the process of a Job's container, with no variables but its own, the image's and the CA.
func (g gateSetup) newJobCommand(t testing.TB, file string) *exec.Cmd {
	t.Helper()
	type container struct {
		Args []string
		Env  []struct {
			Name, Value string
			ValueFrom   map[string]any `yaml:"valueFrom"`
		}
	}
	job, token := g.readJob(t, file)
	c := decodeTestYAML[struct {
		Spec struct {
			Template struct {
				Spec struct{ Containers []container }
			}
		}
	}](t, job).Spec.Template.Spec.Containers[0]
	cmd := exec.CommandContext(t.Context(), "bakewatch", c.Args...)
	cmd.Dir, cmd.Env = t.TempDir(), []string{"BAKEWATCH_TLS_CA=" + g.caFile}
	for _, variable := range regexp.MustCompile(`(?m)^ENV (.*)`).FindAllStringSubmatch(readTestFile(t, repositoryRoot+"/Dockerfile"), -1) {
		cmd.Env = append(cmd.Env, variable[1])
	}
	for _, variable := range c.Env {
		if variable.ValueFrom != nil {
			variable.Value = token
		}
		cmd.Env = append(cmd.Env, variable.Name+"="+variable.Value)
	}
	return cmd
}

// newFlaggerCommand returns what Flagger's load tester would run.
func (g gateSetup) newFlaggerCommand(t testing.TB) *exec.Cmd {
	t.Helper()
	text, token := g.readTemplate(t, "flagger.yaml")
	script := decodeTestYAML[struct {
		Webhooks []struct{ Metadata struct{ Cmd string } }
	}](t, text).Webhooks[0].Metadata.Cmd
	cmd := exec.CommandContext(t.Context(), "bash", "-c", script)
	cmd.Env = append(cmd.Environ(), "BAKEWATCH_TOKEN="+token, "CURL_CA_BUNDLE="+g.caFile)
	return cmd
}

// newPipelineCommand returns the script of the Action or of a GitLab template, over HTTP.
func (g gateSetup) newPipelineCommand(t testing.TB, file, command string) *exec.Cmd {
	t.Helper()
	_, token := g.readTemplate(t, file)
	inputs := map[string]string{"command": command, "service": g.service, "version": g.version, "wait": fmt.Sprint(command == "announce")}
	if g.failsOpen {
		inputs["fail-open"], inputs["fail-open-http"] = "true", "true"
	}
	if file != "action.yml" {
		cmd := manual.NewCITemplateCommand(t, repositoryRoot, file, inputs)
		cmd.Env = append(cmd.Env, "BAKEWATCH_URL="+g.url, "BAKEWATCH_TOKEN="+token, "BAKEWATCH_TLS_CA="+g.caFile)
		return cmd
	}
	inputs["url"], inputs["token"] = g.url, token
	if g.caFile != "" {
		inputs["tls-ca"] = readTestFile(t, g.caFile)
	}
	return manual.NewCITemplateCommand(t, repositoryRoot, file, inputs)
}

// newReadyCommands returns the gates that run a program before a deployment, by file.
func (g gateSetup) newReadyCommands(t testing.TB) map[string]*exec.Cmd {
	t.Helper()
	commands := map[string]*exec.Cmd{"flagger.yaml": g.newFlaggerCommand(t)}
	for _, file := range []string{"action.yml", "gitlab-ready.yml"} {
		commands[file] = g.newPipelineCommand(t, file, "ready")
	}
	for _, file := range gateJobFiles {
		commands[file] = g.newJobCommand(t, file)
	}
	return commands
}

// newAnnounceCommands returns the scripts that announce a deployment and wait for its result, by file.
func (g gateSetup) newAnnounceCommands(t testing.TB) map[string]*exec.Cmd {
	t.Helper()
	commands := map[string]*exec.Cmd{}
	for _, file := range []string{"action.yml", "gitlab-ci.yml"} {
		commands[file] = g.newPipelineCommand(t, file, "announce")
	}
	return commands
}

func TestGateJobsAreValidInARestrictedNamespace(t *testing.T) {
	t.Parallel()
	cluster := kubetest.Start(t)
	namespace := cluster.NewNamespace(t)
	cluster.Kubectl(t, "label", "namespace", namespace, "pod-security.kubernetes.io/warn=restricted")
	for _, file := range gateJobFiles {
		job, _ := gateSetup{service: "checkout.shop", version: "2.4.0"}.readJob(t, file)
		if !strings.Contains(job, "image: BAKEWATCH_IMAGE\n") { // no image has a name in capitals
			t.Errorf("%s names an image that could be pulled", file)
		}
		path := filepath.Join(t.TempDir(), file)
		testkit.WriteFile(t, path, job)
		cluster.Kubectl(t, "apply", "--namespace", namespace, "--dry-run=server", "--warnings-as-errors", "--filename", path)
	}
}

func TestFlaggersGateTellsTheDaemonsErrorFromAProxys(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("curl"); err != nil {
		t.Skip(err)
	}
	for contentType, goesAhead := range map[string]bool{"application/problem+json": false, "text/plain": true} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", contentType)
			w.WriteHeader(http.StatusServiceUnavailable)
		}))
		t.Cleanup(server.Close)
		cmd := gateSetup{url: server.URL, failsOpen: true, isPatient: true}.newFlaggerCommand(t)
		if output, err := cmd.CombinedOutput(); (err == nil) != goesAhead {
			t.Errorf("503 as %s: %v: %s", contentType, err, output)
		}
	}
}
