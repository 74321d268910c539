//go:build long && linux

package realnode

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/internal/pagertest"
	"github.com/bakewatch/bakewatch/internal/testkit"
)

// serverAddress is the test's own, in the node's network. It takes messages and alerts, and lists Prometheus's targets.
const serverAddress = "10.88.0.1:8000"

// cluster is a node with workloads, customers, Prometheus and Bakewatch.
type cluster struct {
	*node
	guide guide
	pager pagertest.PagerDuty

	mu       sync.Mutex
	messages []actions.Message
}

func startCluster(t *testing.T, stories ...story) *cluster {
	t.Helper()
	skipUnlessNodeCanRun(t)
	c := &cluster{guide: readGuide(t)}
	c.node = startNode(t)
	c.expectFence(t)
	c.startServer(t)
	c.deployWorkloads(t, stories)
	c.startPrometheus(t)
	t.Cleanup(func() {
		if t.Failed() {
			state, err := c.try("kubectl get pods --all-namespaces; kubectl logs deployment/bakewatch --namespace bakewatch | sed /INFO/d")
			t.Log(state, err)
		}
	})
	c.installChart(t)
	t.Logf("Bakewatch %s is installed", c.guide.version)
	return c
}

func (c *cluster) startServer(t *testing.T) {
	t.Helper()
	routes := http.NewServeMux()
	routes.HandleFunc("/messages", c.receiveMessage)
	routes.HandleFunc("/targets", c.serveTargets)
	routes.Handle("/v2/", &c.pager)
	server := &http.Server{Handler: routes}
	go server.ServeTLS(c.listen(t, serverAddress), c.folder+"/server.crt", c.folder+"/server.key")
	t.Cleanup(func() { server.Close() })
}

// deployWorkloads gives each story its own images, because Bakewatch treats workloads with the same image as one release.
func (c *cluster) deployWorkloads(t *testing.T, stories []story) {
	t.Helper()
	testkit.StopOn(t, os.CopyFS(c.folder+"/chart", os.DirFS("testdata/chart")))
	c.run(t, "kubectl create namespace shop")
	for _, s := range stories {
		c.run(t, fmt.Sprintf("./push.sh %s:2.3.9 FAULT=", s.workload))
		if s.fault != "" {
			c.run(t, fmt.Sprintf("./push.sh %s:2.4.0 FAULT=%s", s.workload, s.fault))
		}
		if s.usesHelm {
			c.run(t, fmt.Sprintf("helm install %s ./chart --namespace shop --set checksum=true", s.workload))
		} else {
			c.run(t, fmt.Sprintf("helm template %s ./chart | kubectl apply --namespace shop --filename -", s.workload))
		}
	}
	c.run(t, "kubectl rollout status deployments --namespace shop")
	c.start(t, "ROLE=customer bin/shop $(kubectl get services --namespace shop --output 'jsonpath={..clusterIP}')")
}

func (c *cluster) receiveMessage(_ http.ResponseWriter, r *http.Request) {
	var m actions.Message
	if json.NewDecoder(r.Body).Decode(&m) == nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.messages = append(c.messages, m)
	}
}

func (c *cluster) listMessages(workload string) []actions.Message {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(c.messages), func(m actions.Message) bool { return m.Service != workload+".shop" })
}

// countPages counts the incidents that the pager has opened for a workload. Each of them wakes the person on call.
func (c *cluster) countPages(workload string) (pages int) {
	for _, incident := range c.pager.State().Incidents {
		if strings.Contains(incident.Summary, workload+".shop") {
			pages++
		}
	}
	return pages
}

func joinMessages(messages []actions.Message) string {
	var text strings.Builder
	for _, m := range messages {
		lines := append([]string{m.Title}, m.Lines...)
		if m.Question != nil {
			lines = slices.Concat(lines, m.Question.Notes, m.Question.Details)
		}
		fmt.Fprintf(&text, "%s %s, %s: %s\n", m.At.Format("15:04:05"), m.Audience, m.Topic, strings.Join(lines, "\n    "))
	}
	return text.String()
}
