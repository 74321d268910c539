package cli

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/internal/testkit"
)

func TestCheckExplainsWorkloadsAndWorksWithoutTheirCluster(t *testing.T) {
	cluster := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		const item = `{"metadata": {"namespace": %q, "name": "web"}, "spec": {"template": {"spec": {"containers": [{"name": "web", "image": "web:1"}]}}}}`
		items := ""
		if !strings.HasPrefix(r.URL.Path, "/apis/apps/") {
			http.NotFound(w, r)
			return
		}
		if strings.HasSuffix(r.URL.Path, "/deployments") {
			items = fmt.Sprintf(item+","+item, "shop", "other")
		}
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"apiVersion": "apps/v1", "kind": "DeploymentList", "items": [%s]}`, items)
	}))
	defer cluster.Close()
	file := filepath.Join(t.TempDir(), "bakewatch.toml")
	testkit.WriteFile(t, file, "events.cluster = { use = 'kubernetes', kubeconfig = 'kubeconfig' }\nworkloads.shop = { namespaces = ['shop'] }")
	testkit.WriteFile(t, filepath.Join(filepath.Dir(file), "kubeconfig"),
		fmt.Sprintf("current-context: c\ncontexts: [{name: c, context: {cluster: c}}]\nclusters: [{name: c, cluster: {server: %q}}]", cluster.URL))
	expect := func(flag string, texts ...string) {
		t.Helper()
		var output strings.Builder
		code := Run(t.Context(), []string{"check", "--config", file, flag}, strings.NewReader(""), &output, &output)
		for _, text := range texts {
			if code != 0 || !strings.Contains(output.String(), text) {
				t.Errorf("check %s exits %d, want 0 and %q:\n%s", flag, code, text, &output)
			}
		}
	}
	expect("--explain", "web.shop in production, owned by shop", "only notifies", "Deployment other/web is not protected: no [workloads.NAME] selects it", "warnings: 0")
	cluster.Close()
	expect("--strict", "check --explain")
	expect("--explain", "can't list all workloads")
}
