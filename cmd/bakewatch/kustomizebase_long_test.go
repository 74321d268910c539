//go:build long

package main

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/kubetest"
)

// The test follows docs/kubernetes.md. Then it does the kubelet's part: it runs a daemon for each pod.
func TestKustomizeBaseRunsAndItsServiceFollowsTheActiveReplica(t *testing.T) {
	t.Parallel()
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
	active := startDaemonOfPod(t, cluster, first)
	pollUntilTrue(t, time.Second, patience, "the Service leads to the first pod", func() bool { return listPodsBehind("bakewatch") == first })
	startDaemonOfPod(t, cluster, second)
	active.kill()
	cluster.Kubectl(t, "wait", "--namespace=bakewatch", "pod/"+second, `--for=jsonpath={.metadata.labels.bakewatch\.dev/active}=true`, "--timeout=1m")
	startDaemonOfPod(t, cluster, first)
	pollUntilTrue(t, time.Second, patience, "the Service leads only to the second pod", func() bool { return listPodsBehind("bakewatch") == second })
}

func followKubernetesGuide(t *testing.T, cluster *kubetest.Cluster) {
	t.Helper()
	folder := t.TempDir()
	if err := os.CopyFS(filepath.Join(folder, "base"), os.DirFS(repositoryRoot+"/configs/kubernetes")); err != nil {
		t.Fatal(err)
	}
	onThisMachine := strings.NewReplacer("nats://nats:4222", startInProcessTestNATSServer(t, server.Options{}), "= 3", "= 1",
		"0.0.0.0:9595", "127.0.0.1:0", "prometheus-operated.monitoring:9090", "127.0.0.1:1")
	writeTestFile(t, filepath.Join(folder, "bakewatch.toml"), onThisMachine.Replace(readTestFile(t, filepath.Join(folder, "base", "bakewatch.toml"))))
	writeTestFile(t, filepath.Join(folder, "checkout.toml"), `service = "checkout"
		owner    = "shop"
		preset   = "prometheus-http"
		rule     = [{ kind = "error-rate", max = "1%" }]
		rollback = [{ use = "cluster", with = { namespace = "shop" } }]
		authority = [{ decide = "notify" }]
		notify.page = ["log"]`)
	for _, block := range parseMarkdownPage("", readTestFile(t, repositoryRoot+"/docs/kubernetes.md")).codeBlocks {
		switch block.infoString {
		case "yaml kustomization":
			writeTestFile(t, filepath.Join(folder, "kustomization.yaml"), block.blockText)
		case "sh apply":
			commands := exec.CommandContext(t.Context(), "sh", "-ec", block.blockText)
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

// startDaemonOfPod runs a daemon with the pod's arguments, ConfigMaps and rights. It must log no error.
func startDaemonOfPod(t *testing.T, cluster *kubetest.Cluster, pod string) *testProcess {
	t.Helper()
	root := t.TempDir()
	mounts := readInstalledField(t, cluster, "pod/"+pod, `{{range $volume := .spec.volumes}}{{range (index $.spec.containers 0).volumeMounts}}
		{{if and $volume.configMap (eq .name $volume.name)}}{{$volume.configMap.name}}:{{.mountPath}}{{end}}{{end}}{{end}}`)
	for mount := range strings.FieldsSeq(mounts) {
		configMap, path, _ := strings.Cut(mount, ":")
		var files struct{ Data map[string]string }
		if err := json.Unmarshal([]byte(cluster.Kubectl(t, "get", "--namespace=bakewatch", "configmap/"+configMap, "--output=json")), &files); err != nil {
			t.Fatal(err)
		}
		for name, text := range files.Data { // laid out as the kubelet does
			writeTestFile(t, filepath.Join(root, path, "..data", name), text)
			if err := os.Symlink("..data/"+name, filepath.Join(root, path, name)); err != nil {
				t.Fatal(err)
			}
		}
	}
	kubeconfig := cluster.ServiceAccountKubeconfig(t, "bakewatch", "bakewatch")
	cluster.Kubectl(t, "config", "set-context", "--current", "--namespace=bakewatch", "--kubeconfig="+kubeconfig)
	args := readInstalledField(t, cluster, "pod/"+pod, `{{range (index .spec.containers 0).args}}{{.}} {{end}}`)
	log := &testProcessOutput{}
	t.Cleanup(func() {
		if t.Failed() || strings.Contains(log.String(), `"ERROR"`) || !strings.Contains(log.String(), `"plans":1`) {
			t.Errorf("log of %s:\n%s", pod, log)
		}
	})
	return startBakewatchTestProcess(t, root, log, []string{"KUBECONFIG=" + kubeconfig},
		strings.Fields(strings.NewReplacer("/etc/", root+"/etc/", "$(POD)", pod).Replace(args))...)
}

func readTestFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
