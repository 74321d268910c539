//go:build long

package e2e

import (
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nkeys"

	"github.com/bakewatch/bakewatch/integrations/freeport"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/kubetest"
	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/internal/testkit/natstest"
)

// podDaemon is a daemon with the arguments, files and service account of a pod. Only its paths and listen addresses are moved.
type podDaemon struct {
	*testProcess
	root, address string
}

type podOfDaemon struct {
	Spec struct {
		ServiceAccountName string
		Containers         []struct {
			Args         []string
			VolumeMounts []struct{ Name, MountPath string }
		}
		Volumes []podVolume
	}
}

type podVolume struct {
	Name      string
	ConfigMap struct{ Name string }
	Secret    struct{ SecretName string }
}

func readClusterObject[T any](t *testing.T, cluster *kubetest.Cluster, namespace, name string) (object T) {
	t.Helper()
	if err := json.Unmarshal([]byte(cluster.Kubectl(t, "get", "--namespace", namespace, name, "--output=json")), &object); err != nil {
		t.Fatal(err)
	}
	return object
}

func (v podVolume) readFiles(t *testing.T, cluster *kubetest.Cluster, namespace string) map[string]string {
	t.Helper()
	if v.ConfigMap.Name != "" {
		return readClusterObject[struct{ Data map[string]string }](t, cluster, namespace, "configmap/"+v.ConfigMap.Name).Data
	}
	files := map[string]string{}
	if v.Secret.SecretName != "" {
		for name, content := range readClusterObject[struct{ Data map[string][]byte }](t, cluster, namespace, "secret/"+v.Secret.SecretName).Data {
			files[name] = string(content)
		}
	}
	return files
}

func startDaemonOfPod(t *testing.T, cluster *kubetest.Cluster, namespace, pod string, env ...string) *podDaemon {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	return startProgramOfPod(t, self, t.TempDir(), cluster, namespace, pod, env...)
}

// startProgramOfPod keeps the store that an earlier pod has left below root.
func startProgramOfPod(t *testing.T, program, root string, cluster *kubetest.Cluster, namespace, pod string, env ...string) *podDaemon {
	t.Helper()
	if err := os.RemoveAll(filepath.Join(root, "etc", "bakewatch")); err != nil {
		t.Fatal(err)
	}
	address, err := freeport.Reserve(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	d := &podDaemon{root: root, address: address.String()}
	moved := strings.NewReplacer("/etc/", d.root+"/etc/", "/var/", d.root+"/var/", "0.0.0.0:9595", d.address, `"127.0.0.1:4222"`, `"127.0.0.1:0"`, "$(POD)", pod)
	spec := readClusterObject[podOfDaemon](t, cluster, namespace, "pod/"+pod).Spec
	folders := map[string]string{}
	for _, mount := range spec.Containers[0].VolumeMounts {
		folders[mount.Name] = filepath.Join(d.root, mount.MountPath)
	}
	for _, volume := range spec.Volumes {
		mountFiles(t, folders[volume.Name], volume.readFiles(t, cluster, namespace), moved)
	}
	kubeconfig := cluster.ServiceAccountKubeconfig(t, namespace, spec.ServiceAccountName)
	cluster.Kubectl(t, "config", "set-context", "--current", "--namespace", namespace, "--kubeconfig", kubeconfig)
	log := &testkit.Output{}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("log of %s:\n%s", pod, log)
		}
	})
	args := strings.Fields(moved.Replace(strings.Join(spec.Containers[0].Args, " ")))
	d.testProcess = startTestProgram(t, program, d.root, log, append(env, "KUBECONFIG="+kubeconfig), args...)
	testkit.Poll(t, time.Second, testkit.Patience, "the pod's probe passes", func() bool {
		select {
		case <-d.exitedCh:
			t.Fatal("the daemon has exited")
		default:
		}
		probe := exec.CommandContext(t.Context(), program, "health", args[1])
		probe.Env = append(os.Environ(), runAsDaemonEnvVar+"=1")
		return probe.Run() == nil
	})
	return d
}

// mountFiles lays them out as the kubelet does.
func mountFiles(t *testing.T, folder string, files map[string]string, moved *strings.Replacer) {
	t.Helper()
	if err := os.MkdirAll(folder, 0o700); err != nil {
		t.Fatal(err)
	}
	for name, text := range files {
		testkit.WriteFile(t, filepath.Join(folder, "..data", name), moved.Replace(text))
		if err := os.Symlink("..data/"+name, filepath.Join(folder, name)); err != nil {
			t.Fatal(err)
		}
	}
}

// request sends a key of the daemon's Secret, or none if key is empty. With a body, it is a POST.
func (d *podDaemon) request(t *testing.T, key, path, body string) (status int, answer string) {
	t.Helper()
	r, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+d.address+path, strings.NewReader(body))
	if r.Host = "bakewatch.bakewatch.svc:9595"; body != "" {
		r.Method = http.MethodPost
		r.Header.Set("Content-Type", "application/json")
	}
	secret := func(key string) string { return readTestFile(t, d.root+"/etc/bakewatch/access/"+key) }
	switch key {
	case "":
		r.Header.Set("Bakewatch-As", "admin")
	case "password":
		r.SetBasicAuth("admin", secret(key))
	case "read-token in the URL":
		r.URL.User = url.UserPassword("", secret("read-token"))
	case "a guess in the URL":
		r.URL.User = url.UserPassword("", "guess")
	default:
		r.Header.Set("Authorization", "Bearer "+secret(key))
	}
	reply, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer reply.Body.Close()
	text, _ := io.ReadAll(reply.Body)
	return reply.StatusCode, string(text)
}

func (d *podDaemon) expectAccessOnlyWithSecrets(t *testing.T) {
	t.Helper()
	const (
		event       = `{"id": "1", "service": "other", "environment": "production", "version": "1.0.0"}`
		votes, vote = "/api/v1/watches/none/answers", `{"question": 1, "choice": "roll-back"}`
		gate        = "/api/v1/verdict?service=none"
	)
	testkit.Poll(t, time.Second, testkit.Patience, "the daemon is active", func() bool {
		status, _ := d.request(t, "read-token", "/api/v1/watches", "")
		return status == http.StatusOK
	})
	for _, c := range []struct {
		key, path, body string
		want            int
	}{
		{"", "/events", event, 401},
		{"", "/events/cluster", event, 401},
		{"read-token", "/events", event, 401},
		{"read-token", "/events/readers", event, 403},
		{"announce-token", "/events", event, 202},
		{"", votes, vote, 401},
		{"read-token in the URL", votes, vote, 401},
		{"announce-token", votes, vote, 401},
		{"password", votes, vote, 404}, // the voter is known, the watch isn't
		{"", "/", "", 401},
		{"password", "/", "", 200},
		{"", "/metrics", "", 401},
		{"read-token", "/metrics", "", 200},
		{"read-token", gate, "", 404},
		{"read-token in the URL", gate, "{}", 404},
		{"a guess in the URL", gate, "{}", 401},
	} {
		if status, answer := d.request(t, c.key, c.path, c.body); status != c.want {
			t.Errorf("%s with %q: status %d, want %d: %.300s", c.path, c.key, status, c.want, answer)
		}
	}
}

func startNATSWithOneUser(t *testing.T) (address, seed string) {
	t.Helper()
	user, err := nkeys.CreateUser()
	if err != nil {
		t.Fatal(err)
	}
	public, _ := user.PublicKey()
	secret, _ := user.Seed()
	return natstest.Start(t, server.Options{Nkeys: []*server.NkeyUser{{Nkey: public}}}).ClientURL(), string(secret)
}
