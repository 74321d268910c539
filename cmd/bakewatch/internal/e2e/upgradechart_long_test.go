//go:build long

package e2e

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/kubetest"
	"github.com/bakewatch/bakewatch/internal/testkit"
)

// The registry is a folder, and kubectl exec runs the binary of the pod's image.
const clusterStandIns = `
skopeo() { mkdir -p "${4#docker://}"; tar -xf "${3#oci-archive:}" -C "${4#docker://}"; }
kubectl() { if [[ $1 == exec ]]; then "${@:6}"; else command kubectl "$@"; fi; }`

// Like those of the previous release's guide, these values name the image.
const valuesBeforeUpgrade = `image: registry.example.com/bakewatch:%s
namespaces: [%s]
mode: enforce
prometheus: %s
config: |
  prometheus.main.settle = "500ms"
  [template.default]
  warm_up  = "0s"
  interval = "1s"
  window   = "5s"
  rule     = [{ name = "broken", kind = "query", judge = "threshold", max = 0, expr = 'max(` + faultSeries + `)' }]
`

func upgradeChart(t *testing.T, previous, next builtRelease) {
	c, prometheus := newChartInstallation(t), startTestPrometheusWithTarget(t)
	shop, beginFault := c.cluster.NewNamespace(t), prometheus.addFault(t)
	inShop := func(args ...string) string { return c.cluster.Kubectl(t, append(args, "--namespace", shop)...) }
	inShop("create", "deployment", "checkout", "--image=registry.example.com/checkout:1.0.0")
	inShop("rollout", "status", "deployment/checkout", "--timeout=3m")
	c.install(previous, fmt.Sprintf(valuesBeforeUpgrade, previous.version, shop, prometheus.serverURL))
	inShop("set", "image", "deployment/checkout", "*=registry.example.com/checkout:2.0.0")
	testkit.Poll(t, time.Second, testkit.Patience, "the watch is open", func() bool { return strings.Contains(inShop("events"), "Watching") })

	const (
		list     = "bakewatch list --config /etc/bakewatch/daemon/bakewatch.toml"
		readKept = `kubectl get secret/bakewatch-access pvc/bakewatch service/bakewatch deployment/bakewatch --namespace bakewatch \
			--output 'jsonpath={range .items[*]}{.metadata.uid} {.data} {.spec.selector}{end}' | cksum
			helm get values bakewatch --namespace bakewatch | grep -v ^image: | cksum`
	)
	watch, kept := c.findOpenWatch(list), c.run(readKept)
	expectRunning := func(r builtRelease) {
		t.Helper()
		_, metrics := c.daemon.request(t, "read-token", "/metrics", "")
		c.expectIn(metrics, `version="`+r.version+`"`)
		if c.findOpenWatch(list) != watch || c.run(readKept) != kept {
			t.Fatalf("%s has changed the watch, the Secret, the volume, a selector or the values", r.version)
		}
	}
	c.useRelease(next)
	c.expectIn(c.follow("See which version runs"), previousBuildRevision)
	c.expectIn(c.run("helm upgrade bakewatch dist/*.tgz --namespace bakewatch --reuse-values || true"), "--set image=")
	expectRunning(previous)
	c.expectIn(c.follow("The Helm chart"), "daemon "+next.version+" ", "2.0.0")
	expectRunning(next)
	c.run("bakewatch journal verify *.backup")
	c.expectIn(c.run("kubectl get pods --namespace bakewatch --show-labels"), "app.kubernetes.io/version="+next.version, "chart-revision=")

	beginFault()
	testkit.Poll(t, time.Second, testkit.Patience, "it is rolled back", func() bool { return strings.Contains(inShop("events"), "RolledBack") })
	c.expectIn(inShop("get", "deployment/checkout", "--output=wide"), "checkout:1.0.0")
}

// chartInstallation stands in for the kubelet: it runs the binary of the chart's pod, always on the same store.
type chartInstallation struct {
	manualShell
	cluster        *kubetest.Cluster
	namespace, pod string
	daemon         *podDaemon
}

func newChartInstallation(t *testing.T) *chartInstallation {
	c := &chartInstallation{cluster: kubetest.Start(t)}
	c.namespace = c.cluster.NewNamespace(t)
	c.manualShell = manualShell{
		t: t, root: t.TempDir(), afterEachCommand: c.startNewPod,
		standIns:     fmt.Sprintf("export KUBECONFIG=%q", c.cluster.Kubeconfig) + clusterStandIns,
		replacements: []string{"--namespace bakewatch", "--namespace " + c.namespace},
	}
	if strings.HasPrefix(runBash(t, c.root, "helm version --short"), "v3") {
		c.replacements = append(c.replacements, "--rollback-on-failure", "--atomic")
	}
	return c
}

// install also binds the volume claim, for which Helm's --wait waits.
func (c *chartInstallation) install(r builtRelease, values string) {
	c.useRelease(r)
	testkit.WriteFile(c.t, c.root+"/values.yaml", values)
	c.run(`skopeo copy --all "oci-archive:dist/bakewatch_${VERSION}_image.oci.tar" "docker://registry.example.com/bakewatch:$VERSION"
		helm install bakewatch dist/*.tgz --namespace bakewatch --values values.yaml
		kubectl patch pvc/bakewatch --namespace bakewatch --subresource status --patch '{"status": {"phase": "Bound"}}'`)
}

func (c *chartInstallation) startNewPod() {
	c.cluster.Kubectl(c.t, "rollout", "status", "deployment/bakewatch", "--namespace", c.namespace, "--timeout=3m")
	pod, image, _ := strings.Cut(c.cluster.Kubectl(c.t, "get", "pods", "--namespace", c.namespace,
		"--output=jsonpath={.items[0].metadata.name} {.items[0].spec.containers[0].image}"), " ")
	if pod == c.pod {
		return
	}
	if c.daemon != nil {
		c.daemon.stopGracefully()
	}
	runBash(c.t, c.root, `tar -xzf "$(ls -S "./$IMAGE"/blobs/*/* | sed -n 1p)" --force-local usr/bin/bakewatch`, "IMAGE="+image) // the largest blob is the layer
	c.pod, c.daemon = pod, startProgramOfPod(c.t, c.root+"/usr/bin/bakewatch", c.root, c.cluster, c.namespace, pod)
	testkit.Poll(c.t, time.Second, testkit.Patience, "the daemon is active and follows rollouts", func() bool {
		status, _ := c.daemon.request(c.t, "read-token", "/api/v1/watches", "")
		return status == http.StatusOK && strings.Contains(c.daemon.output.String(), "following rollouts")
	})
}
