//go:build long

package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/kubetest"
	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/internal/testkit/argotest"
	"github.com/bakewatch/bakewatch/internal/testkit/manual"
)

// The guide's values come in between.
const argoStoryValues = `image: registry.example.com/bakewatch:1.0
namespaces: [%s]
mode: enforce
%s
config: |
  defaults = { bake = "2m", interval = "5s" }
  notify = { chat = ["chat"], page = ["chat"] }
  channel.chat = { use = "webhook", url = %q }`

func readGuideValuesForArgoCD(t *testing.T) string {
	t.Helper()
	for _, page := range manual.ReadPages(t, repositoryRoot) {
		for _, block := range page.Blocks {
			if block.Info == "yaml values" && strings.Contains(block.Text, `through = "argocd"`) {
				return block.Text
			}
		}
	}
	t.Fatal("the manual has no values for Argo CD")
	return ""
}

// newArgoStoryChart has the worker in a later wave than web.
func newArgoStoryChart() map[string]string {
	deployment := func(name string) string {
		return strings.Replace(fmt.Sprintf(workloadStoryDeployment, name), "1.0.0", "{{ .Values."+name+" }}", 1)
	}
	worker := strings.Replace(deployment("worker"), "{name: worker}", `{name: worker, annotations: {argocd.argoproj.io/sync-wave: "1"}}`, 1)
	settings, _, _ := strings.Cut(helmStoryObjects, "---")
	return map[string]string{
		"app/Chart.yaml":         "{apiVersion: v2, name: store, version: 1.0.0}",
		"app/values.yaml":        "{web: 1.0.0, worker: 1.0.0}",
		"app/templates/all.yaml": settings + strings.Replace(deployment("web"), "Seconds: 200", "Seconds: 900", 1) + worker,
	}
}

func TestArgoCDFromABadReleaseToItsFix(t *testing.T) {
	t.Parallel()
	if !argotest.Isolate(t) {
		return
	}
	s := &workloadStory{Cluster: kubetest.Start(t)}
	s.namespace = s.NewNamespace(t)
	s.startKubelet(t)
	argotest.Start(t, s.Cluster, s.Kubeconfig)
	chat := httptest.NewServer(http.HandlerFunc(s.receiveMessage))
	t.Cleanup(chat.Close)
	told := func() string { return joinMessages(s.messagesAbout("")) }
	defer func() { t.Log(told()) }()
	await := func(read func() string, text string) {
		t.Helper()
		testkit.Poll(t, time.Second, 2*testkit.Patience, text, func() bool { return strings.Contains(read(), text) })
	}

	app := argotest.NewApplication(t, s.Cluster, s.namespace, newArgoStoryChart())
	own := s.NewNamespace(t)
	pods := installChart(t, s.Cluster, own, fmt.Sprintf(argoStoryValues, s.namespace, readGuideValuesForArgoCD(t), chat.URL))
	s.kubectl(t, "wait", "deployments", "--all", "--for=condition=Available", "--timeout=3m")
	s.daemon = startDaemonOfPod(t, s.Cluster, own, pods[0])
	await(s.daemon.output.String, "following rollouts")

	app.Push(map[string]string{"app/values.yaml": "{web: 2.0.0-crash, worker: 2.0.0}"})
	await(told, "has recovered")
	s.awaitStore(t, "web:1.0.0 worker:1.0.0 1.0.0")
	get := func(credential, path string) func() string {
		return func() string { _, body := s.daemon.request(t, credential, path, ""); return body }
	}
	await(get("password", "/"), "Deployments are held since")
	await(get("read-token", "/api/v1/ready?version=3&service=worker."+s.namespace), `"hold"`)

	s.daemon.kill()
	app.Push(map[string]string{"README.md": "unrelated"})
	startBakewatchTestProcess(t, s.daemon.root, s.daemon.output, s.daemon.command.Env, s.daemon.command.Args[1:]...)
	await(told, "still holds")
	if revisions := s.kubectl(t, "get", "replicasets", "--output=jsonpath={..image}"); strings.Contains(revisions, "worker:2.0.0") {
		t.Errorf("the rest of the bad release was deployed: %s", revisions)
	}

	app.Push(map[string]string{"app/values.yaml": "{web: 2.0.1, worker: 2.0.0}"})
	await(told, "no longer holds")
	s.awaitStore(t, "web:2.0.1 worker:2.0.0 2.0.0")
	if strings.Contains(told()+s.daemon.output.String(), "forbidden") {
		t.Error("the daemon lacks a right")
	}
}
