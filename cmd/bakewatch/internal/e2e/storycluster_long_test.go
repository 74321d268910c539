//go:build long

package e2e

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/rogpeppe/go-internal/testscript"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/kubetest"
)

// storyCluster is a story's namespace in a real cluster.
type storyCluster struct {
	*kubetest.Cluster
	namespace string
	client    dynamic.Interface
}

// startClusterInStory is the command "cluster FILE...". It replaces $NAMESPACE in the files.
func startClusterInStory(ts *testscript.TestScript, neg bool, files []string) {
	if neg {
		ts.Fatalf("usage: cluster FILE...")
	}
	s := storyStateOfScript(ts)
	s.cluster.Cluster = kubetest.Start(s)
	s.cluster.namespace = s.cluster.NewNamespace(s)
	ts.Setenv("NAMESPACE", s.cluster.namespace)
	for _, file := range files {
		ts.Check(os.WriteFile(ts.MkAbs(file), []byte(strings.ReplaceAll(ts.ReadFile(file), "$NAMESPACE", s.cluster.namespace)), 0o600))
	}

	kubeconfig, err := (&clientcmd.ClientConfigLoadingRules{ExplicitPath: s.cluster.Kubeconfig}).Load()
	ts.Check(err)
	kubeconfig.Contexts[kubeconfig.CurrentContext].Namespace = s.cluster.namespace
	ts.Check(clientcmd.WriteToFile(*kubeconfig, filepath.Join(s.dir, "kubeconfig")))
	ts.Setenv("KUBECONFIG", filepath.Join(s.dir, "kubeconfig"))
	config, err := clientcmd.BuildConfigFromFlags("", s.cluster.Kubeconfig)
	ts.Check(err)
	config.QPS = -1
	s.cluster.client, err = dynamic.NewForConfig(config)
	ts.Check(err)
}

// relayClusterInStory is the command "relay PATH". While the path exists, requests to the API server hang.
func relayClusterInStory(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: relay PATH")
	}
	outage := ts.MkAbs(args[0])
	config, err := clientcmd.BuildConfigFromFlags("", ts.Getenv("KUBECONFIG"))
	ts.Check(err)
	address, err := url.Parse(config.Host)
	ts.Check(err)
	proxy := httputil.NewSingleHostReverseProxy(address)
	proxy.Transport, err = rest.TransportFor(config)
	ts.Check(err)
	relay := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		wait.PollUntilContextCancel(r.Context(), 100*time.Millisecond, true, func(context.Context) (bool, error) {
			_, err := os.Stat(outage)
			return err != nil, nil
		})
		proxy.ServeHTTP(w, r)
	}))
	ts.Defer(func() { relay.Config.Close() }) // relay.Close would wait for the daemon's watches

	kubeconfig, err := clientcmd.LoadFromFile(ts.Getenv("KUBECONFIG"))
	ts.Check(err)
	for _, cluster := range kubeconfig.Clusters {
		cluster.Server = relay.URL
	}
	ts.Check(clientcmd.WriteToFile(*kubeconfig, ts.Getenv("KUBECONFIG")))
}

// runKubectlInStory is the command "kubectl ARGUMENT...".
func runKubectlInStory(ts *testscript.TestScript, neg bool, args []string) {
	if err := ts.Exec("kubectl", append([]string{"--cache-dir", ts.MkAbs("kubectl-cache")}, args...)...); (err != nil) != neg {
		ts.Fatalf("unexpected result of kubectl: %v", err)
	}
}

// startServingClusterVersions makes the services' metrics follow the cluster, if the story has one.
func (s *story) startServingClusterVersions(atEnd func(func())) {
	if s.cluster.client == nil {
		return
	}
	ctx, cancel := context.WithCancel(s.Context())
	var running sync.WaitGroup
	running.Go(func() { wait.UntilWithContext(ctx, s.serveClusterVersions, 250*time.Millisecond) })
	atEnd(func() { cancel(); running.Wait() })
}

// serveClusterVersions gives all traffic to the image's tag of each Deployment that has no older pods.
func (s *story) serveClusterVersions(ctx context.Context) {
	deployments := schema.GroupVersionResource{Group: "apps", Version: "v1", Resource: "deployments"}
	list, err := s.cluster.client.Resource(deployments).Namespace(s.cluster.namespace).List(ctx, metav1.ListOptions{})
	if err != nil {
		return // until the next call
	}
	for _, d := range list.Items {
		status, _, _ := unstructured.NestedMap(d.Object, "status")
		if status["observedGeneration"] != d.GetGeneration() || status["updatedReplicas"] != status["replicas"] {
			continue
		}
		containers, _, _ := unstructured.NestedSlice(d.Object, "spec", "template", "spec", "containers")
		_, version, _ := strings.Cut(containers[0].(map[string]any)["image"].(string), ":")
		_ = s.services.changeService(d.GetName(), func(service *steerableService) error {
			service.deploy(version, 1)
			return nil
		})
	}
}
