//go:build long

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/internal/kubelet"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/kubetest"
	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/watcher"
)

// The default budget would ask before the fourth rollback.
const workloadStoryValues = `image: registry.example.com/bakewatch:1.0
namespaces: [%s]
mode: enforce
prometheus: %s
config: |
  defaults.bake = "4m"
  budget.all    = "10 in 1h"
  notify        = { chat = ["chat"], page = ["chat"] }
  channel.chat  = { use = "webhook", url = %q }`

const workloadStoryDeployment = `---
apiVersion: apps/v1
kind: Deployment
metadata: {name: %[1]s}
spec:
  replicas: 3
  progressDeadlineSeconds: 200
  selector: {matchLabels: {app: %[1]s}}
  template:
    metadata: {labels: {app: %[1]s}}
    spec:
      schedulerName: stand-in
      containers: [{name: app, image: "registry.example.com/%[1]s:1.0.0", terminationMessagePolicy: FallbackToLogsOnError}]
`

// storyRelease is a service's first release under watch, and what must become of it.
type storyRelease struct {
	service, tag string // package kubelet reads the tag
	told         string // a pattern for its messages
	lastEvent    string
}

type workloadStory struct {
	*kubetest.Cluster
	namespace string
	daemon    *podDaemon

	mu       sync.Mutex
	messages []actions.Message
}

func TestChartProtectsEveryWorkloadOfANamespace(t *testing.T) {
	t.Parallel()
	releases := []storyRelease{
		{"cart", "2.0.0-crash", `(?s)code 1\b.*DATABASE_URL is not set`, "RolledBack"},
		{"search", "2.0.0-missing", `ErrImagePull|ImagePullBackOff`, "RolledBack"},
		{"checkout", "2.0.0-errors", `(19|20)[.0-9]*% of requests fail`, "RolledBack"},
		{"reports", "2.0.0-oom", `OOMKilled.*137`, "RolledBack"},
		{"catalog", "2.0.0", `passed`, "Passed"},
		{"ranking", "2.0.0-huge", `Insufficient memory`, "Watching"},
	}
	s := startWorkloadStory(t, releases)
	s.daemon.expectAccessOnlyWithSecrets(t)
	released := time.Now()
	var releasing sync.WaitGroup
	t.Cleanup(releasing.Wait)
	for _, r := range releases {
		releasing.Go(func() { s.release(t, r) })
	}
	firstCrash := s.findFirstCrash(t)
	// A parallel subtest queues behind the other tests, so the releases bake while those run.
	t.Run("outcomes", func(t *testing.T) {
		t.Parallel()
		defer func() {
			t.Logf("released at %s:\n%s", released.Format(time.TimeOnly), joinMessages(s.messagesAbout("")))
		}()
		for _, r := range releases {
			s.expectOutcome(t, r)
		}
		t.Logf("the rollback began %s after the first crash", s.findDecision("cart").Sub(firstCrash).Round(time.Second))
		if _, answer := s.daemon.request(t, "read-token in the URL", "/api/v1/verdict?service=catalog."+s.namespace, "{}"); !strings.Contains(answer, `"promote"`) {
			t.Errorf("the gate of the good release answers %s", answer)
		}
		if _, plans := s.daemon.request(t, "password", "/plans?details=all", ""); strings.Count(plans, "(error-rate,") != len(releases) {
			t.Errorf("not every workload is judged by its requests:\n%s", plans)
		}
		if log := s.daemon.output.String(); strings.Contains(log, "forbidden") {
			t.Error("the daemon lacks a right")
		}
	})
}

func startWorkloadStory(t *testing.T, releases []storyRelease) *workloadStory {
	t.Helper()
	needHelm(t)
	s := &workloadStory{Cluster: kubetest.Start(t)}
	s.namespace = s.NewNamespace(t)
	folder := t.TempDir()
	prometheus := startRealPrometheusInFolder(t, folder, fmt.Sprintf(
		"scrape_configs: [{job_name: pods, scrape_interval: 5s, http_sd_configs: [{url: '%s/targets', refresh_interval: 2s}]}]", s.startKubelet(t)))
	var manifest strings.Builder
	for _, r := range releases {
		fmt.Fprintf(&manifest, workloadStoryDeployment, r.service)
	}
	start := time.Now()
	s.Apply(t, s.namespace, manifest.String())
	chat := httptest.NewServer(http.HandlerFunc(s.receiveMessage))
	t.Cleanup(chat.Close)

	own := s.NewNamespace(t)
	pods := installChart(t, s.Cluster, own, fmt.Sprintf(workloadStoryValues, s.namespace, prometheus.serverURL, chat.URL))
	s.kubectl(t, "wait", "deployments", "--all", "--for=condition=Available", "--timeout=3m")
	testkit.Poll(t, time.Second, testkit.Patience, "all pods have served requests", func() bool {
		return len(prometheus.query(`http_requests_total > 400`)) == 3*len(releases)
	})
	prometheus.extendBackwards(folder+"/data", start)
	prometheus.waitForScrapes(3 * len(releases))
	s.daemon = startDaemonOfPod(t, s.Cluster, own, pods[0])
	testkit.Poll(t, time.Second, testkit.Patience, "every workload is known with its version", func() bool {
		return strings.Contains(s.daemon.output.String(), "following rollouts")
	})
	return s
}

func (s *workloadStory) startKubelet(t *testing.T) (url string) {
	t.Helper()
	config, err := clientcmd.BuildConfigFromFlags("", s.Kubeconfig)
	if err != nil {
		t.Fatal(err)
	}
	config.QPS = -1
	k := &kubelet.Kubelet{Client: dynamic.NewForConfigOrDie(config), Namespace: s.namespace}
	var running sync.WaitGroup
	running.Go(func() {
		if err := k.Run(t.Context()); err != nil && t.Context().Err() == nil {
			t.Error(err)
		}
	})
	metrics := httptest.NewServer(k)
	t.Cleanup(func() { running.Wait(); metrics.Close() })
	return metrics.URL
}

func (s *workloadStory) kubectl(t *testing.T, args ...string) string {
	t.Helper()
	return s.Kubectl(t, append(args, "--namespace", s.namespace)...)
}

// release lets reports wait. Its restarts would begin in the seconds in which checkout's errors are proven,
// and whether that counts as a shared outage would depend on the machine's speed.
func (s *workloadStory) release(t *testing.T, r storyRelease) {
	isDue := func(context.Context) (bool, error) {
		return r.service != "reports" || !s.findDecision("checkout").IsZero(), nil
	}
	if wait.PollUntilContextCancel(t.Context(), time.Second, true, isDue) != nil {
		return
	}
	kubectl := exec.CommandContext(t.Context(), "kubectl", "set", "image", "deployment/"+r.service, "app=registry.example.com/"+r.service+":"+r.tag,
		"--namespace", s.namespace, "--kubeconfig", s.Kubeconfig, "--cache-dir", s.Kubeconfig+".cache")
	if output, err := kubectl.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, output)
	}
}

// findDecision returns when the service's rollback was decided, or zero.
func (s *workloadStory) findDecision(service string) time.Time {
	for _, m := range s.messagesAbout(service) {
		if m.Topic == string(watcher.EntryRollbackDecided) {
			return m.At
		}
	}
	return time.Time{}
}

// findFirstCrash goes by the age of the revision, because its pods may be gone by now.
func (s *workloadStory) findFirstCrash(t *testing.T) time.Time {
	t.Helper()
	var created []string
	testkit.Poll(t, time.Second, testkit.Patience, "cart has a second revision", func() bool {
		created = strings.Fields(s.kubectl(t, "get", "replicasets", "--selector=app=cart", "--output=jsonpath={.items[*].metadata.creationTimestamp}"))
		return len(created) == 2
	})
	at, _ := time.Parse(time.RFC3339, slices.Max(created))
	return at.Add(kubelet.TimeToCrash)
}

func (s *workloadStory) receiveMessage(_ http.ResponseWriter, r *http.Request) {
	var m actions.Message
	if json.NewDecoder(r.Body).Decode(&m) == nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.messages = append(s.messages, m)
	}
}

func (s *workloadStory) messagesAbout(service string) []actions.Message {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(s.messages), func(m actions.Message) bool { return !strings.HasPrefix(m.Service, service) })
}

func (s *workloadStory) expectOutcome(t *testing.T, r storyRelease) {
	t.Helper()
	told, events := regexp.MustCompile(r.told), ""
	testkit.Poll(t, time.Second, 3*testkit.Patience, r.service+" is reported with "+r.told, func() bool {
		return told.MatchString(joinMessages(s.messagesAbout(r.service)))
	})
	testkit.Poll(t, 5*time.Second, 2*testkit.Patience, r.service+" has the Event "+r.lastEvent, func() bool {
		events = s.kubectl(t, "get", "events", "--field-selector=source=bakewatch,involvedObject.name="+r.service,
			`--output=jsonpath={range .items[*]}{.reason}: {.message}{"\n"}{end}`)
		return strings.Contains(events, r.lastEvent+":")
	})
	t.Logf("Events of %s:\n%s", r.service, events)
	live, wanted, unwanted := r.tag, `Watching: .*http://localhost:9595/watches/\d`, `Roll\w+:|Asking:`
	switch r.lastEvent {
	case "RolledBack":
		live, wanted, unwanted = "1.0.0", "(?s)"+wanted+".*Breached:", `Passed:`
	case "Watching":
		unwanted += `|Passed:`
	}
	if !regexp.MustCompile(wanted).MatchString(events) || regexp.MustCompile(unwanted).MatchString(events) {
		t.Errorf("want Events of %s with %s and without %s", r.service, wanted, unwanted)
	}
	if image := s.kubectl(t, "get", "deployment/"+r.service, "--output=jsonpath={.spec.template.spec.containers[0].image}"); !strings.HasSuffix(image, ":"+live) {
		t.Errorf("%s runs %s, want %s", r.service, image, live)
	}
}
