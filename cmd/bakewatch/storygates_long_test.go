//go:build long

package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
	"go.yaml.in/yaml/v2"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/kubetest"
)

// gateManifest has what the tests need of the Kubernetes manifests in docs/ci.
type gateManifest struct {
	Spec struct {
		Metrics []struct {
			Provider struct{ Job struct{ Spec map[string]any } }
		}
	}
	Webhooks []struct{ Metadata struct{ Cmd string } }
}

func readGateFile(t testing.TB, file, version string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(repositoryRoot, "docs", "ci", file))
	if err != nil {
		t.Fatal(err)
	}
	return strings.NewReplacer("{{args.service}}", "checkout", "{{args.version}}", version, "2.4.0", version).Replace(string(text))
}

func decodeTestYAML[T any](t testing.TB, text string) (value T) {
	t.Helper()
	if err := yaml.Unmarshal([]byte(text), &value); err != nil {
		t.Fatal(err)
	}
	return value
}

// readGateJobs returns the Jobs that Argo CD and Argo Rollouts would create, by file.
func readGateJobs(t testing.TB, version string) map[string]string {
	t.Helper()
	spec := decodeTestYAML[gateManifest](t, readGateFile(t, "argo-rollouts.yaml", version)).Spec.Metrics[0].Provider.Job.Spec
	job, err := yaml.Marshal(map[string]any{"apiVersion": "batch/v1", "kind": "Job", "metadata": map[string]string{"name": "analysis"}, "spec": spec})
	if err != nil {
		t.Fatal(err)
	}
	return map[string]string{"argocd-presync.yaml": readGateFile(t, "argocd-presync.yaml", version), "argo-rollouts.yaml": string(job)}
}

func TestGateJobsAreValidInARestrictedNamespace(t *testing.T) {
	t.Parallel()
	cluster := kubetest.Start(t)
	namespace := cluster.NewNamespace(t)
	cluster.Kubectl(t, "label", "namespace", namespace, "pod-security.kubernetes.io/warn=restricted")
	for file, job := range readGateJobs(t, "2.4.0") {
		path := filepath.Join(t.TempDir(), file)
		writeTestFile(t, path, job)
		cluster.Kubectl(t, "apply", "--namespace", namespace, "--dry-run=server", "--warnings-as-errors", "--filename", path)
	}
}

func TestFlaggersGateTellsTheDaemonsErrorFromAProxys(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("curl"); err != nil {
		t.Skip(err)
	}
	script := decodeTestYAML[gateManifest](t, readGateFile(t, "flagger.yaml", "2.4.0")).Webhooks[0].Metadata.Cmd
	script = strings.Replace(script, "--max-time 5", "--max-time 60", 1) // for a busy machine
	for contentType, goesAhead := range map[string]bool{"application/problem+json": false, "text/plain": true} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", contentType)
			w.WriteHeader(http.StatusServiceUnavailable)
		}))
		t.Cleanup(server.Close)
		output, err := exec.CommandContext(t.Context(), "bash", "-c", strings.Replace(script, "http://bakewatch.bakewatch.svc:9595", server.URL, 1)).CombinedOutput()
		if (err == nil) != goesAhead {
			t.Errorf("503 as %s: %v: %s", contentType, err, output)
		}
	}
}

// newGateCommands returns what each tool would run to ask about a version, by file.
func (s *story) newGateCommands(service, version string, failsOpen bool) map[string]*exec.Cmd {
	commands := map[string]*exec.Cmd{}
	for _, file := range []string{"action.yml", "gitlab-ready.yml"} {
		commands[file] = newCITemplateCommand(s, file, map[string]string{
			"command": "ready", "service": service, "environment": "production", "version": version, "wait": "true", "timeout": "1ms", "fail-open": fmt.Sprint(failsOpen),
			"notes": "$(exit 1) `x`", "known-issues": "Export is 'slow'",
		})
	}
	for file, job := range readGateJobs(s, version) {
		if job = strings.ReplaceAll(job, "checkout", service); !failsOpen {
			job = strings.Replace(job, "- --fail-open", "#", 1)
		}
		pod := decodeTestYAML[struct {
			Spec struct {
				Template struct {
					Spec struct{ Containers []struct{ Args []string } }
				}
			}
		}](s, job).Spec.Template.Spec
		commands[file] = exec.CommandContext(s.Context(), "bakewatch", pod.Containers[0].Args...)
	}
	if _, err := exec.LookPath("curl"); err == nil && failsOpen {
		script := decodeTestYAML[gateManifest](s, readGateFile(s, "flagger.yaml", version)).Webhooks[0].Metadata.Cmd
		commands["flagger.yaml"] = exec.CommandContext(s.Context(), "bash", "-c", strings.NewReplacer("bakewatch.bakewatch.svc:9595", s.httpAddress(), "checkout", service).Replace(script))
	}
	for _, cmd := range commands {
		cmd.Dir, cmd.Env = s.TempDir(), append(cmd.Environ(), "BAKEWATCH_STORE="+filepath.Join(s.dir, "store"))
	}
	return commands
}

// expectAnswerOfGatesInStory is the command "[!] gates VERSION fail-open|fail-closed REGEXP [SERVICE]". It tries again, because a
// busy machine can take more than the 5s after which the gates give up.
func expectAnswerOfGatesInStory(ts *testscript.TestScript, neg bool, args []string) {
	if args = append(args, "checkout"); len(args) < 4 {
		ts.Fatalf("usage: [!] gates VERSION fail-open|fail-closed REGEXP [SERVICE]")
	}
	pattern, err := regexp.Compile(args[2])
	ts.Check(err)
	waitUntilInTestScript(ts, "all gates say "+args[2], func() bool {
		var running sync.WaitGroup
		surprises := make(chan string, 10)
		for file, cmd := range storyStateOfScript(ts).newGateCommands(args[3], args[0], args[1] == "fail-open") {
			running.Go(func() {
				output, err := cmd.CombinedOutput()
				if goesAhead := err == nil; goesAhead == neg || !pattern.Match(output) {
					surprises <- fmt.Sprintf("%s: %v: %s", file, err, output)
				}
			})
		}
		running.Wait()
		close(surprises)
		areAllAsExpected := len(surprises) == 0
		for surprise := range surprises {
			ts.Logf("%s", surprise)
		}
		return areAllAsExpected
	})
}

// hangDaemonInStory is the command "[!] hang". The daemon's ports stay open, but nothing answers. With !, it goes on.
func hangDaemonInStory(ts *testscript.TestScript, neg bool, _ []string) {
	process := storyStateOfScript(ts).daemon.command.Process
	resume := func() { _ = process.Signal(syscall.SIGCONT) }
	if neg {
		resume()
		return
	}
	ts.Defer(resume)
	ts.Check(process.Signal(syscall.SIGSTOP))
}
