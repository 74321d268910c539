//go:build long

package e2e

import (
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/kubetest"
	"github.com/bakewatch/bakewatch/internal/testkit"
)

const helmStoryValues = `image: registry.example.com/bakewatch:1.0
namespaces: [%s]
mode: enforce
helm: {rollback: true}
config: |
  defaults     = { bake = "10m", interval = "5s" }
  notify       = { chat = ["chat"], page = ["chat"] }
  channel.chat = { use = "webhook", url = %q }`

// Only the labels of the Service and the Secret change.
const helmStoryObjects = `
apiVersion: v1
kind: ConfigMap
metadata: {name: settings}
data: {for: "{{ .Values.worker }}"}
---
apiVersion: v1
kind: Secret
metadata: {name: db, labels: {version: "{{ .Values.worker }}"}}
stringData: {password: hunter2}
---
apiVersion: v1
kind: Service
metadata: {name: web, labels: {version: "{{ .Values.worker }}"}}
spec: {clusterIP: None, ports: [{port: 80}]}
`

const helmStoryWebhook = `
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: %[1]s}
webhooks:
  - name: worker.example.com
    admissionReviewVersions: [v1]
    sideEffects: None
    timeoutSeconds: 30
    clientConfig: {url: %[2]q, caBundle: %[3]s}
    namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: %[1]s}}
    rules: [{apiGroups: [apps], apiVersions: [v1], operations: [UPDATE], resources: [deployments]}]
    matchConditions: [{name: by-bakewatch, expression: "request.name == 'worker' && request.userInfo.username.endsWith(':bakewatch')"}]
`

func TestHelmReleaseGoesBackAsAWholeThoughThePodDiesBetweenItsParts(t *testing.T) {
	t.Parallel()
	needHelm(t)
	s := &workloadStory{Cluster: kubetest.Start(t)}
	s.namespace = s.NewNamespace(t)
	s.startKubelet(t)
	chat := httptest.NewServer(http.HandlerFunc(s.receiveMessage))
	t.Cleanup(chat.Close)
	told := func() string { return joinMessages(s.messagesAbout("")) }
	defer func() { t.Log(told()) }()

	s.upgradeStore(t, "--install", "--set=web=1.0.0,worker=1.0.0")
	own := s.NewNamespace(t)
	pods := installChart(t, s.Cluster, own, fmt.Sprintf(helmStoryValues, s.namespace, chat.URL))
	s.kubectl(t, "wait", "deployments", "--all", "--for=condition=Available", "--timeout=3m")
	path, killHelm := wrapHelm(t)
	s.daemon = startDaemonOfPod(t, s.Cluster, own, pods[0], path)
	var isKilled atomic.Bool
	s.refuseWritesOfWorker(t, func() {
		s.daemon.kill()
		killHelm()
		isKilled.Store(true)
	})
	testkit.Poll(t, time.Second, testkit.Patience, "the workloads are known", func() bool {
		return strings.Contains(s.daemon.output.String(), "following rollouts")
	})

	s.upgradeStore(t, "--set=web=2.0.0-crash,worker=2.0.0")
	testkit.Poll(t, time.Second, 3*testkit.Patience, "the rollback reaches the worker", isKilled.Load)
	s.awaitStore(t, "web:1.0.0 worker:2.0.0 1.0.0 superseded deployed pending-rollback")
	s.kubectl(t, "delete", "validatingwebhookconfiguration", s.namespace)
	startBakewatchTestProcess(t, s.daemon.root, s.daemon.output, s.daemon.command.Env, s.daemon.command.Args[1:]...)
	s.awaitStore(t, "web:1.0.0 worker:1.0.0 1.0.0 superseded superseded pending-rollback deployed")
	testkit.Poll(t, time.Second, testkit.Patience, "people are told", func() bool {
		return strings.Contains(told(), "Helm has rolled the release store back to revision 1.")
	})
	testkit.Poll(t, 2*time.Second, testkit.Patience, "each part has its rollback", func() bool {
		names := s.kubectl(t, "get", "events", "--field-selector=reason=RolledBack", "--output=jsonpath={.items[*].involvedObject.name}")
		return strings.Contains(names, "web") && strings.Contains(names, "worker")
	})

	s.upgradeStore(t, "--reuse-values", "--set=worker=3.0.0")
	s.awaitStore(t, "web:1.0.0 worker:3.0.0 3.0.0 superseded superseded pending-rollback superseded deployed")
	if all := told() + s.daemon.output.String(); strings.Contains(all, "forbidden") || strings.Contains(all, "hunter2") {
		t.Error("the daemon lacks a right, or has shown a password")
	}
}

func (s *workloadStory) upgradeStore(t *testing.T, args ...string) {
	t.Helper()
	chart, manifest := t.TempDir(), helmStoryObjects
	for _, name := range []string{"web", "worker"} {
		manifest += strings.Replace(fmt.Sprintf(workloadStoryDeployment, name), "1.0.0", "{{ .Values."+name+" }}", 1)
	}
	testkit.WriteFile(t, chart+"/Chart.yaml", "{apiVersion: v2, name: store, version: 1.0.0}")
	testkit.WriteFile(t, chart+"/templates/all.yaml", manifest)
	helm := exec.CommandContext(t.Context(), "helm", append([]string{"upgrade", "store", chart, "--disable-openapi-validation", "--namespace", s.namespace}, args...)...)
	helm.Env = append(os.Environ(), "KUBECONFIG="+s.Kubeconfig, "HOME="+t.TempDir())
	if output, err := helm.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
}

// awaitStore waits for the images, the ConfigMap's value and the statuses of Helm's revisions.
func (s *workloadStory) awaitStore(t *testing.T, want string) {
	t.Helper()
	const fields = "{range .items[*]}{.spec.template.spec.containers[0].image}{.data.for}{.metadata.labels.status} {end}"
	testkit.Poll(t, 2*time.Second, testkit.Patience, want, func() bool {
		got := strings.ReplaceAll(s.kubectl(t, "get", "deployments,configmaps,secrets", "--output=jsonpath="+fields), "registry.example.com/", "")
		return strings.Join(strings.Fields(got), " ") == want
	})
}

// wrapHelm returns a PATH whose `helm rollback` can be killed, as it would be with its pod.
func wrapHelm(t *testing.T) (path string, kill func()) {
	t.Helper()
	folder := t.TempDir()
	helm, _ := exec.LookPath("helm")
	script := fmt.Appendf(nil, "#!/bin/sh\n[ $1 != rollback ] || printf $$ >\"$0.pid\"\nexec %q \"$@\"\n", helm)
	if err := os.WriteFile(folder+"/helm", script, 0o700); err != nil {
		t.Fatal(err)
	}
	return "PATH=" + folder, func() {
		text, _ := os.ReadFile(folder + "/helm.pid")
		if pid, err := strconv.Atoi(string(text)); err == nil {
			syscall.Kill(pid, syscall.SIGKILL)
		}
	}
}

// refuseWritesOfWorker calls onWrite while Bakewatch's request waits in the API server.
func (s *workloadStory) refuseWritesOfWorker(t *testing.T, onWrite func()) {
	t.Helper()
	webhook := httptest.NewTLSServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { onWrite() }))
	t.Cleanup(webhook.Close)
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: webhook.Certificate().Raw})
	s.Apply(t, s.namespace, fmt.Sprintf(helmStoryWebhook, s.namespace, webhook.URL, base64.StdEncoding.EncodeToString(certificate)))
}
