//go:build long

package e2e

import (
	"regexp"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/kubetest"
)

func TestChartNamesItsImagesVersionAndWarnsOfAnother(t *testing.T) {
	t.Parallel()
	needHelm(t)
	cluster := kubetest.Start(t) // Helm 3 prints notes only with a cluster
	cluster.DefineResource(t, "monitoring.coreos.com", "v1", "ServiceMonitor")
	own := regexp.MustCompile(`(?m)^appVersion: "?([^"\s]+)`).FindStringSubmatch(readTestFile(t, chartFolder+"/Chart.yaml"))[1]
	const repository = "registry.example.com:5000/bakewatch"
	long := strings.Repeat("a", 62)
	for _, c := range []struct {
		suffix, values, podLabel string
		warns                    bool
	}{
		{":" + own, "", own, false},
		{":v" + own, "", "v" + own, false},
		{"@sha256:abc", "", own, false},
		{":0.0.9", "", "0.0.9", true},
		{":1.10@sha256:abc", "", "1.10", true},
		{"", "podLabels: null", "latest", true},
		{":" + long + "-b", "", long, true},
		{":" + own, "podLabels: {app.kubernetes.io/version: mine}", "mine", false},
	} {
		values := "image: " + repository + c.suffix + "\nnamespaces: [shop]\nnats: {url: 'nats://nats', nkeySecret: a}\nserviceMonitor: {enabled: true}\n" + c.values
		output, err := runHelmOnChart(t, cluster.Kubeconfig, values, "install", "--dry-run=server")
		if err != nil || !strings.Contains(output, `"app.kubernetes.io/version": "`+c.podLabel+`"`) {
			t.Fatalf("%+v: the pod lacks the label: %v\n%s", c, err, output)
		}
		if _, warning, _ := strings.Cut(output, "WARNING"); strings.Contains(warning, "--set image="+repository+":"+own+"\n") != c.warns {
			t.Errorf("%+v: the warning is %q", c, warning)
		}
		if selector := regexp.MustCompile(`(selector|matchLabels): .*version.*`).FindString(output); selector != "" {
			t.Errorf("an upgrade would change %s", selector)
		}
	}
}
