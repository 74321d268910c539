//go:build long

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/kubetest"
	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/internal/testkit/manual"
)

// The test follows docs/reference/kustomize.md. Then it does the kubelet's part: it runs a daemon for each pod.
func TestKustomizeBaseRunsAndItsServiceFollowsTheActiveReplica(t *testing.T) {
	t.Parallel()
	needHelm(t)
	cluster := kubetest.Start(t)
	cluster.DefineResource(t, "monitoring.coreos.com", "v1", "ServiceMonitor")
	cluster.Kubectl(t, "create", "namespace", "shop")
	cluster.Kubectl(t, "create", "namespace", "bakewatch")
	cluster.Kubectl(t, "label", "namespace", "bakewatch", "pod-security.kubernetes.io/enforce=restricted")
	followKubernetesGuide(t, cluster)
	cluster.Kubectl(t, "auth", "can-i", "patch", "deployments", "--namespace=shop", "--as=system:serviceaccount:bakewatch:bakewatch")
	cluster.Kubectl(t, "wait", "--namespace=bakewatch", "pdb/bakewatch", "--for=jsonpath={.status.disruptionsAllowed}=1")

	listPodsBehind := func(service string) string {
		selector := readInstalledField(t, cluster, "service/"+service, `{{range $label, $value := .spec.selector}},{{$label}}={{$value}}{{end}}`)
		return cluster.Kubectl(t, "get", "pods", "--namespace=bakewatch", "--selector="+selector[1:], "--output=jsonpath={.items[*].metadata.name}")
	}
	first, second, _ := strings.Cut(listPodsBehind("bakewatch-replicas"), " ")
	active := startReplicaOfBase(t, cluster, first)
	testkit.Poll(t, time.Second, testkit.Patience, "the Service leads to the first pod", func() bool { return listPodsBehind("bakewatch") == first })
	active.expectAccessOnlyWithSecrets(t)
	startReplicaOfBase(t, cluster, second)
	active.kill()
	cluster.Kubectl(t, "wait", "--namespace=bakewatch", "pod/"+second, `--for=jsonpath={.metadata.labels.bakewatch\.dev/active}=true`, "--timeout=1m")
	startReplicaOfBase(t, cluster, first)
	testkit.Poll(t, time.Second, testkit.Patience, "the Service leads only to the second pod", func() bool { return listPodsBehind("bakewatch") == second })
}

func followKubernetesGuide(t *testing.T, cluster *kubetest.Cluster) {
	t.Helper()
	folder := t.TempDir()
	for name, source := range map[string]string{"base": repositoryRoot + "/configs/kubernetes", "chart": chartFolder} {
		if err := os.CopyFS(filepath.Join(folder, name), os.DirFS(source)); err != nil {
			t.Fatal(err)
		}
	}
	natsURL, seed := startNATSWithOneUser(t)
	testkit.WriteFile(t, filepath.Join(folder, "nats.nk"), seed)
	onThisMachine := strings.NewReplacer("nats://nats:4222", natsURL, "= 3", "= 1", "prometheus-operated.monitoring:9090", "127.0.0.1:1")
	testkit.WriteFile(t, filepath.Join(folder, "bakewatch.toml"), onThisMachine.Replace(readTestFile(t, filepath.Join(folder, "base", "bakewatch.toml"))))
	testkit.WriteFile(t, filepath.Join(folder, "checkout.toml"), `service = "checkout"
		owner    = "shop"
		preset   = "prometheus-http"
		rule     = [{ kind = "error-rate", max = "1%" }]
		rollback = [{ use = "cluster", with = { namespace = "shop" } }]
		authority = [{ decide = "notify" }]
		notify.page = ["log"]`)
	for _, block := range manual.ParsePage("", readTestFile(t, repositoryRoot+"/docs/reference/kustomize.md")).Blocks {
		switch block.Info {
		case "yaml kustomization":
			testkit.WriteFile(t, filepath.Join(folder, "kustomization.yaml"), block.Text)
		case "sh apply":
			commands := exec.CommandContext(t.Context(), "sh", "-ec", block.Text)
			commands.Dir, commands.Env = folder, append(os.Environ(), "KUBECONFIG="+cluster.Kubeconfig, "HOME="+t.TempDir())
			if output, err := commands.CombinedOutput(); err != nil || strings.Contains(string(output), "Warning") {
				t.Fatalf("%v\n%s", err, output)
			}
		}
	}
}

func readInstalledField(t *testing.T, cluster *kubetest.Cluster, object, template string) string {
	t.Helper()
	return cluster.Kubectl(t, "get", "--namespace=bakewatch", object, "--output=go-template="+template)
}

// startReplicaOfBase runs the daemon of a pod. It must log no error.
func startReplicaOfBase(t *testing.T, cluster *kubetest.Cluster, pod string) *podDaemon {
	t.Helper()
	d := startDaemonOfPod(t, cluster, "bakewatch", pod)
	t.Cleanup(func() {
		if log := d.output.String(); strings.Contains(log, `"ERROR"`) || !strings.Contains(log, `"plans":1`) {
			t.Errorf("%s logged an error, or has no plan", pod)
		}
	})
	return d
}

func readTestFile(t testing.TB, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
