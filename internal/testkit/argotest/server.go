package argotest

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/bakewatch/bakewatch/internal/testkit/gittest"
)

// Cluster is a kubetest.Cluster.
type Cluster interface {
	Kubectl(t testing.TB, args ...string) string
	Apply(t testing.TB, namespace, manifest string)
	DefineResource(t testing.TB, group, version, kind string)
}

const settings = `
apiVersion: v1
kind: ConfigMap
metadata: {name: argocd-cm, labels: {app.kubernetes.io/part-of: argocd}}
---
apiVersion: v1
kind: Secret
metadata: {name: argocd-secret, labels: {app.kubernetes.io/part-of: argocd}}
stringData: {server.secretkey: unused}
---
apiVersion: argoproj.io/v1alpha1
kind: AppProject
metadata: {name: default}
spec: {sourceRepos: ["*"], destinations: [{server: "*", namespace: "*"}]}`

// Start runs Argo CD in the namespace argocd until the test ends. It is for a test inside Isolate, where all ports are free.
func Start(t *testing.T, cluster Cluster, kubeconfig string) {
	t.Helper()
	if os.Getenv(insideEnvVar) == "" {
		t.Fatal("call Isolate first")
	}
	cluster.DefineResource(t, "argoproj.io", "v1alpha1", "Application")
	cluster.DefineResource(t, "argoproj.io", "v1alpha1", "AppProject")
	cluster.Kubectl(t, "create", "namespace", "argocd")
	cluster.Apply(t, "argocd", settings)
	cluster.Kubectl(t, "get", "--raw", "/openapi/v2") // the first answer can take longer than Argo CD waits
	run(t, kubeconfig, "", "redis-server --bind 127.0.0.1")
	run(t, kubeconfig, "argocd-repo-server", "argocd --redis 127.0.0.1:6379 --disable-tls")
	run(t, kubeconfig, "argocd-application-controller", "argocd --redis 127.0.0.1:6379 --namespace argocd --repo-server 127.0.0.1:8081 --repo-server-plaintext")
}

func run(t *testing.T, kubeconfig, role, command string) {
	t.Helper()
	var output bytes.Buffer
	args, home := strings.Fields(command), t.TempDir()
	cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
	cmd.Dir, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = home, &output, &output, time.Second
	cmd.Env = append(os.Environ(), "HOME="+home, "TMPDIR="+home, "KUBECONFIG="+kubeconfig, "ARGOCD_BINARY_NAME="+role,
		"ARGOCD_FAKE_IN_CLUSTER=true", "ARGOCD_GPG_ENABLED=false", "ARGOCD_PLUGINSOCKFILEPATH="+home, "ARGOCD_ASK_PASS_SOCK=ask")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Wait()                                       // it was killed
		_ = exec.Command("chmod", "-R", "u+rwx", home).Run() //nolint:noctx // the test's context has ended, and the repo server locks its folders
		if t.Failed() {
			t.Logf("%s:\n%s", command, output.Bytes()[max(0, output.Len()-1500):])
		}
	})
}

// Application deploys the folder app of its own repository, with auto-sync, prune and selfHeal.
type Application struct {
	Repository *gittest.Repository
	t          *testing.T
	cluster    Cluster
	name       string
}

// NewApplication is named like the namespace that it deploys to. It returns when the files are synced.
func NewApplication(t *testing.T, cluster Cluster, namespace string, files map[string]string) *Application {
	t.Helper()
	a := &Application{gittest.New(t, files), t, cluster, namespace}
	cluster.Apply(t, "argocd", fmt.Sprintf(`
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: %s}
spec:
  project: default
  source: {repoURL: "file://%s", targetRevision: main, path: app}
  destination: {name: in-cluster, namespace: %[1]s}
  syncPolicy: {automated: {prune: true, selfHeal: true}}`, namespace, a.Repository.Dir))
	a.Await("{.status.operationState.phase}", "Succeeded")
	return a
}

// Kubectl runs a command on the Application.
func (a *Application) Kubectl(verb string, args ...string) string {
	a.t.Helper()
	return a.cluster.Kubectl(a.t, append([]string{verb, "applications.argoproj.io/" + a.name, "--namespace=argocd"}, args...)...)
}

// Push returns when Argo CD has seen the commit. It keeps syncs a few seconds apart, because they are told apart by their times.
func (a *Application) Push(files map[string]string) {
	a.t.Helper()
	last := time.Now()
	a.poll("the last sync is over", func() bool { return time.Since(last) > 4*time.Second })
	a.Await("{.status.sync.revision}{.status.sync.revisions}", a.Repository.Commit("Release", files))
}

// Await lets Argo CD look at Git, until the fields contain the text.
func (a *Application) Await(jsonPath, text string) {
	a.t.Helper()
	a.poll(jsonPath+" has "+text, func() bool {
		return strings.Contains(a.Kubectl("annotate", "--overwrite", "argocd.argoproj.io/refresh=normal", "--output=jsonpath="+jsonPath), text)
	})
}

func (a *Application) poll(what string, holds func() bool) {
	a.t.Helper()
	err := wait.PollUntilContextTimeout(a.t.Context(), 2*time.Second, 6*time.Minute, true, func(context.Context) (bool, error) { return holds(), nil })
	if err != nil {
		a.t.Fatalf("waited in vain until %s:\n%s", what, a.Kubectl("get", "--output=yaml"))
	}
}
