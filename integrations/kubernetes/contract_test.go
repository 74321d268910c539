package kubernetes

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"sync/atomic"
	"testing"

	"github.com/bakewatch/bakewatch/integrations/contract"
)

const apiToken = "token-of-the-service-account"

// serveAPI returns the path of a kubeconfig.
func serveAPI(t *testing.T, handler http.HandlerFunc) string {
	server := httptest.NewTLSServer(handler)
	t.Cleanup(server.Close)
	file := filepath.Join(t.TempDir(), "kubeconfig")
	os.WriteFile(file, fmt.Appendf(nil, `
current-context: test
contexts: [{name: test, context: {cluster: test, user: test}}]
clusters: [{name: test, cluster: {server: %q, insecure-skip-tls-verify: true}}]
users: [{name: test, user: {token: %s}}]`, server.URL, apiToken), 0o600)
	return file
}

func TestExecutorKeepsTheContract(t *testing.T) {
	var want contract.ReceivedCall
	want.IdempotencyKey, want.RollbackSubject.TargetVersion = contract.ExpectedRollbackCall.IdempotencyKey, "2.3.9"
	contract.RunExecutorSuite(t, contract.ExecutorSuite{Kind: NewExecutorKind(), StartFakeTool: startFakeAPIServer, Secrets: []string{apiToken}, ExpectedCall: want})
}

// startFakeAPIServer answers all reads. The behavior is that of writes.
func startFakeAPIServer(t *testing.T, behavior contract.ToolBehavior) (contract.FakeTool, bool) {
	const (
		spec       = `"spec": {"template": {"spec": {"containers": [{"image": "checkout:%s"}]}}}`
		deployment = `{"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "checkout", "uid": "u", "generation": 1}, ` + spec + `,
			"status": {"observedGeneration": 1, "replicas": 1, "updatedReplicas": 1, "availableReplicas": 1}}`
		revisions = `{"kind": "ReplicaSetList", "items": [{"metadata": {"ownerReferences": [{"uid": "u", "controller": true}]}, ` + spec + `}]}`
	)
	var live atomic.Value
	live.Store("2.4.0")
	writes := contract.StartFakeServer(t, behavior, func(_ *http.Request, body []byte) (call contract.ReceivedCall) {
		match := regexp.MustCompile(`rollback-key":"(\w+)".*"checkout:(.*?)"`).FindStringSubmatch(string(body))
		call.IdempotencyKey, call.RollbackSubject.TargetVersion = match[1], match[2]
		return call
	}, func(w http.ResponseWriter, call contract.ReceivedCall) {
		live.Store(call.RollbackSubject.TargetVersion)
		fmt.Fprintf(w, deployment, live.Load())
	})
	options, tool := &Options{}, writes.AsUnconfiguredFakeTool(behavior)
	options.Kubeconfig = serveAPI(t, func(w http.ResponseWriter, r *http.Request) {
		if behavior != contract.ToolEchoesSecrets || r.Method == http.MethodGet {
			w.Header().Set("Content-Type", "application/json")
		}
		switch {
		case r.Method != http.MethodGet:
			writes.Config.Handler.ServeHTTP(w, r)
		case path.Base(r.URL.Path) == "replicasets":
			fmt.Fprintf(w, revisions, "2.3.9")
		default:
			fmt.Fprintf(w, deployment, live.Load())
		}
	})
	tool.IntegrationOptions, tool.LiveVersion = options, func() string { return live.Load().(string) }
	return tool, true
}
