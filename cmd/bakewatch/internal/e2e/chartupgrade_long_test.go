//go:build long

package e2e

import (
	"os"
	"os/exec"
	"path"
	"regexp"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/kubetest"
	"github.com/bakewatch/bakewatch/internal/testkit"
)

func TestChartAcceptsOldValuesOnlyIfTheDaemonWould(t *testing.T) {
	t.Parallel()
	needHelm(t)
	want := renderChart(t, leastValues, "ConfigMap")[0].Data["bakewatch.toml"]
	for _, values := range []string{`edition: ""`, "edition: 2027", `edition: "2027"`, "edition: null"} {
		if got := renderChart(t, leastValues+values, "ConfigMap")[0].Data["bakewatch.toml"]; got != want {
			t.Errorf("with %s, the config file is\n%s", values, got)
		}
	}
	for values, refusal := range map[string]string{
		`edition: 2026`:            "value must be",
		`edition: "2026"`:          "value must be",
		`config: edition = '2026'`: `no longer starts with edition = "2026"`,
		`configs: {a: 'template.pay = { edition = "2026" }'}`:           `no longer starts with edition = "2026"`,
		`configs: {a: http.guard_ready=false}`:                          "no longer starts with guard_ready = false",
		`config: new_rules = "shadow"`:                                  `no longer starts with new_rules = "shadow"`,
		`config: 'edition = "2027" # edition = "2026"'`:                 "",
		`config: http.guard_ready = true`:                               "",
		"configs: {a: edition = '2026'}\nconfig: edition = '2027'":      "",
		`config: 'channel.a.template = "\nmerge_rules = false\n{{.}}"'`: "",
	} {
		output, err := runHelmOnChart(t, os.DevNull, leastValues+values, "template")
		if (err != nil) != (refusal != "") || !strings.Contains(output, refusal) {
			t.Errorf("%s: got %v and %.300s, want the refusal %q", values, err, output, refusal)
		}
	}
}

// copyChartAs returns the folder of the chart with another version.
func copyChartAs(t *testing.T, version string) string {
	t.Helper()
	folder := t.TempDir()
	testkit.StopOn(t, os.CopyFS(folder, os.DirFS(chartFolder)))
	versions := regexp.MustCompile(`(?m)^(version|appVersion): .*`)
	testkit.WriteFile(t, folder+"/Chart.yaml", versions.ReplaceAllString(readTestFile(t, folder+"/Chart.yaml"), "$1: "+version))
	return folder
}

// Argo CD renders it this way too.
func TestChartRefusesAnOlderImageWithoutSeeingTheCluster(t *testing.T) {
	t.Parallel()
	needHelm(t)
	chart := copyChartAs(t, "0.10.0-dev.20270110.gabc")
	for image, isOlder := range map[string]bool{
		"b:0.9.0": true, "b:v0.9.12-own": true, "b:0.9.0@sha256:abc": true, "host:5000/b:0.6.0": true,
		"b:0.10.0": false, "b:0.10.0-alpine": false, "b:0.11.0": false, "b:2027.01.05": false, "b:0.9": false, "b": false, "b@sha256:abc": false,
	} {
		output, err := exec.CommandContext(t.Context(), "helm", "template", chart, "--set", "clusterWide=true,image="+image).CombinedOutput()
		if (err != nil) != isOlder || strings.Contains(string(output), "is older than this chart") != isOlder {
			t.Errorf("%s: got %v and %.300s", image, err, output)
		}
	}
}

// chartRelease is the chart's release in a namespace of its own.
type chartRelease struct {
	*testing.T
	cluster         *kubetest.Cluster
	namespace, home string
}

func newChartRelease(t *testing.T) chartRelease {
	needHelm(t)
	cluster := kubetest.Start(t)
	return chartRelease{t, cluster, cluster.NewNamespace(t), t.TempDir()}
}

// helm expects the refusal, or success if that is empty.
func (r chartRelease) helm(refusal string, args ...string) {
	r.Helper()
	helm := exec.CommandContext(r.Context(), "helm", append(args, "--namespace", r.namespace)...)
	helm.Env = append(os.Environ(), "KUBECONFIG="+r.cluster.Kubeconfig, "HOME="+r.home)
	output, err := helm.CombinedOutput()
	if (err != nil) != (refusal != "") || !strings.Contains(string(output), refusal) {
		r.Fatalf("helm %s: got %v and %s, want the refusal %q", args, err, output, refusal)
	}
}

// upgrade passes only these values, as a file would.
func (r chartRelease) upgrade(refusal, chart, values string) {
	r.Helper()
	r.helm(refusal, "upgrade", "--install", "bakewatch", chart, "--set", "namespaces={"+r.namespace+"},"+values)
}

func (r chartRelease) kubectl(args ...string) string {
	r.Helper()
	return r.cluster.Kubectl(r.T, append(args, "--namespace", r.namespace)...)
}

// forgetChartVersion leaves the Deployment as charts up to 0.6.0 did.
func (r chartRelease) forgetChartVersion() {
	r.kubectl("annotate", "deployment/bakewatch", "chart.bakewatch.dev/version-", "chart.bakewatch.dev/former-folders-")
}

func (r chartRelease) expectFolder(want string) {
	r.Helper()
	store := r.kubectl("get", "deployment/bakewatch", `--output=jsonpath={..env[?(@.name=="BAKEWATCH_STORE")].value}`)
	config := r.kubectl("get", "configmap/bakewatch", "--output=jsonpath={.data.*}")
	if path.Base(store) != want || !strings.Contains(config, `"`+store+`"`) {
		r.Fatalf("want the folder %s, but the pod has %s, and the config file is\n%s", want, store, config)
	}
}

func TestNewChartRefusesTheImageOfTheOldOne(t *testing.T) {
	t.Parallel()
	const refusal = "the image would stay"
	r, old, next := newChartRelease(t), copyChartAs(t, "0.7.0"), copyChartAs(t, "0.8.0")
	r.upgrade("", old, "image=b:0.6.0")
	r.upgrade("", old, "image=b:0.6.0,mode=shadow")
	r.upgrade("is older than this chart", next, "image=b:0.6.0")
	r.upgrade("", old, "image=b:latest")
	r.upgrade("is older than this chart", old, "image=b:0.6.0")
	r.upgrade("", old, "image=b:latest,mode=enforce")
	r.upgrade(refusal, next, "image=b:latest")
	r.helm(refusal, "upgrade", "bakewatch", next, "--reuse-values")
	r.upgrade("", next, "image=b@sha256:abc")
	r.helm("", "rollback", "bakewatch")
	r.upgrade(refusal, next, "image=b:latest")
	r.forgetChartVersion()
	r.upgrade(refusal, next, "image=b:latest")

	// The image may go first, if its tag says so.
	r.upgrade("", old, "image=b:0.8.0")
	r.upgrade("", next, "image=b:0.8.0")
}

func TestChartStaysWithTheRestoredStore(t *testing.T) {
	t.Parallel()
	const refusal = "the store from before a restore"
	r, chart := newChartRelease(t), copyChartAs(t, "0.7.0")
	switchTo := func(refusal, folder string) {
		t.Helper()
		r.helm(refusal, "upgrade", "bakewatch", chart, "--reuse-values", "--set", "persistence.folder="+folder)
	}
	r.upgrade("", chart, "image=b:0.7.0")
	r.expectFolder("nats")
	switchTo("", "monday")
	r.forgetChartVersion()
	switchTo(refusal, "nats")
	r.upgrade("", chart, "image=b:0.7.0")
	r.expectFolder("monday")

	for _, folder := range []string{"empty", "tuesday", "empty", "friday"} {
		switchTo("", folder)
	}
	switchTo(refusal, "nats")
	switchTo(refusal, "monday")

	r.helm("", "uninstall", "bakewatch")
	r.upgrade("", chart, "image=b:0.7.0")
	r.expectFolder("friday")

	// Both ways back are on purpose.
	switchTo("", "sunday")
	r.helm("", "rollback", "bakewatch")
	r.expectFolder("friday")
	switchTo("", "sunday")
	r.kubectl("delete", "deployment/bakewatch")
	switchTo("", "friday")
	r.expectFolder("friday")
}
