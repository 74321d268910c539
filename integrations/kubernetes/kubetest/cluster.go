// Package kubetest gives tests a real Kubernetes control plane: etcd, kube-apiserver and
// kube-controller-manager from the PATH. No container runs: pods are only reported as ready.
package kubetest

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/clientcmd/api"
)

// Cluster is a running control plane with one node.
type Cluster struct {
	Kubeconfig string // path of an administrator's kubeconfig
}

// shared is the control plane of all tests that run now. Starting one takes seconds.
var shared struct {
	sync.Mutex
	users        int
	controlPlane *controlPlane
}

// Start returns a cluster that lives until the test ends. Tests that run at the same time share it, so each
// keeps to its own namespaces. Where a program is missing, the test is skipped.
// With BAKEWATCH_TEST_KUBECONFIG, that cluster is used instead; it needs nodes, and nothing is removed from it.
func Start(t testing.TB) *Cluster {
	t.Helper()
	if kubeconfig := os.Getenv("BAKEWATCH_TEST_KUBECONFIG"); kubeconfig != "" {
		return &Cluster{Kubeconfig: kubeconfig}
	}
	for _, program := range []string{"etcd", "kube-apiserver", "kube-controller-manager", "kubectl"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("%s isn't on the PATH: make test-long gets it, if you have micromamba", program)
		}
	}
	shared.Lock()
	defer shared.Unlock()
	if shared.users == 0 {
		var err error
		if shared.controlPlane, err = startControlPlane(); err != nil {
			t.Fatal(err)
		}
	}
	shared.users++
	t.Cleanup(func() {
		shared.Lock()
		defer shared.Unlock()
		if shared.users--; shared.users == 0 {
			shared.controlPlane.stop()
		}
	})
	return &Cluster{Kubeconfig: shared.controlPlane.path("kubeconfig")}
}

// Kubectl runs kubectl as the administrator and returns its trimmed output. A failure ends the test.
func (c *Cluster) Kubectl(t testing.TB, args ...string) string {
	t.Helper()
	return c.kubectlWithInput(t, "", args...)
}

// Apply runs kubectl apply on a manifest in YAML or JSON.
func (c *Cluster) Apply(t testing.TB, namespace, manifest string) {
	t.Helper()
	c.kubectlWithInput(t, manifest, "apply", "--validate=false", "--namespace", namespace, "--filename", "-")
}

func (c *Cluster) kubectlWithInput(t testing.TB, input string, args ...string) string {
	t.Helper()
	var problems bytes.Buffer
	kubectl := exec.CommandContext(t.Context(), "kubectl", args...)
	kubectl.Env = append(os.Environ(), "KUBECONFIG="+c.Kubeconfig, "KUBECACHEDIR="+c.Kubeconfig+".cache")
	kubectl.Stdin, kubectl.Stderr = strings.NewReader(input), &problems
	output, err := kubectl.Output()
	if err != nil {
		t.Fatalf("kubectl %s: %v\n%s%s", strings.Join(args, " "), err, output, &problems)
	}
	return strings.TrimSpace(string(output))
}

// NewNamespace creates a namespace and returns its name.
func (c *Cluster) NewNamespace(t testing.TB) string {
	t.Helper()
	name := "ns-" + strings.ToLower(rand.Text()[:8]) // "test-" would name an environment
	c.Kubectl(t, "create", "namespace", name)
	return name
}

// ServiceAccountKubeconfig returns the path of a kubeconfig with only the rights of a service account,
// which it creates if it is missing.
func (c *Cluster) ServiceAccountKubeconfig(t testing.TB, namespace, name string) string {
	t.Helper()
	c.Apply(t, namespace, fmt.Sprintf(`{"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": %q}}`, name))
	config, err := clientcmd.LoadFromFile(c.Kubeconfig)
	if err != nil {
		t.Fatal(err)
	}
	token := c.Kubectl(t, "create", "token", name, "--namespace", namespace)
	config.AuthInfos = map[string]*api.AuthInfo{config.Contexts[config.CurrentContext].AuthInfo: {Token: token}}
	path := filepath.Join(t.TempDir(), "kubeconfig")
	if err := clientcmd.WriteToFile(*config, path); err != nil {
		t.Fatal(err)
	}
	return path
}

// DefineResource adds a namespaced custom resource without a schema, and waits until it is served.
func (c *Cluster) DefineResource(t testing.TB, group, version, kind string) {
	t.Helper()
	plural := strings.ToLower(kind) + "s"
	if stem, found := strings.CutSuffix(plural, "ys"); found {
		plural = stem + "ies"
	}
	// Server-side, because tests may define the same resource at the same moment.
	c.kubectlWithInput(t, fmt.Sprintf(resourceDefinition, plural, group, version, kind), "apply", "--server-side", "--validate=false", "--filename", "-")
	c.Kubectl(t, "wait", "--for=jsonpath={.status.acceptedNames.kind}="+kind, "crd/"+plural+"."+group) // the next fails on an empty status
	c.Kubectl(t, "wait", "--for=condition=Established", "crd/"+plural+"."+group)
}

const resourceDefinition = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: %[1]s.%[2]s}
spec:
  group: %[2]s
  scope: Namespaced
  names: {plural: %[1]s, kind: %[4]s}
  versions:
    - name: %[3]s
      served: true
      storage: true
      schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
`
