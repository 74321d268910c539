package cluster

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/go-logr/logr"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/dynamic"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/cluster/podstate"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

var (
	podResource   = schema.GroupVersionResource{Version: "v1", Resource: "pods"}
	nodeResource  = schema.GroupVersionResource{Version: "v1", Resource: "nodes"}
	eventResource = schema.GroupVersionResource{Version: "v1", Resource: "events"}
)

// mirror keeps the recent past of one source's objects.
type mirror struct {
	now  func() time.Time
	log  *slog.Logger
	stop context.CancelFunc

	mu        sync.RWMutex
	source    Source
	stalls    stalls
	pods      history[pod]
	revisions history[workload.RevisionID]
	nodes     history[podstate.Node]
	warnings  history[podstate.Warning]
	problems  map[feedID]timeline[podstate.Problem]
}

func startMirror(ctx context.Context, running *sync.WaitGroup, s Source, now func() time.Time, log *slog.Logger) *mirror {
	m := &mirror{
		now: now, log: log, source: s, stalls: stalls{lastBeatAt: now()}, problems: map[feedID]timeline[podstate.Problem]{},
		pods: history[pod]{}, revisions: history[workload.RevisionID]{}, nodes: history[podstate.Node]{}, warnings: history[podstate.Warning]{},
	}
	ctx, m.stop = context.WithCancel(logr.NewContext(ctx, logr.Discard())) // client-go would repeat the problems
	tasks := []func(context.Context){m.beatRegularly, m.forgetRegularly, (&feed[podstate.Node]{feedID: feedID{resource: nodeResource}, mirror: m, read: readNode, history: m.nodes}).run}
	namespaces := slices.Compact(slices.Sorted(slices.Values(s.Namespaces)))
	if len(namespaces) == 0 {
		namespaces = []string{metav1.NamespaceAll}
	}
	for _, namespace := range namespaces {
		tasks = append(tasks,
			(&feed[pod]{feedID: feedID{podResource, namespace}, mirror: m, read: readPod, follow: followPod, history: m.pods}).run,
			(&feed[podstate.Warning]{feedID: feedID{eventResource, namespace}, mirror: m, read: readWarning, history: m.warnings, fieldSelector: "reason=Pulling"}).run,
			(&feed[podstate.Warning]{feedID: feedID{eventResource, namespace}, mirror: m, read: readProbeKill, history: m.warnings, fieldSelector: "reason=" + podstate.Killing}).run,
			(&feed[podstate.Warning]{feedID: feedID{eventResource, namespace}, mirror: m, read: readWarning, history: m.warnings, fieldSelector: "type=Warning"}).run)
		for _, kind := range []workload.Kind{workload.Deployment, workload.StatefulSet} {
			tasks = append(tasks, (&feed[workload.RevisionID]{feedID: feedID{kind.RevisionResource, namespace}, mirror: m, read: readRevision, history: m.revisions}).run)
		}
	}
	for _, task := range tasks {
		running.Go(func() { task(ctx) })
	}
	return m
}

func (m *mirror) client() dynamic.Interface {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.source.Client
}

// adopt takes the new credentials, if the source still means the same objects.
func (m *mirror) adopt(s Source) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	isSame := s.Name == m.source.Name && s.Kubeconfig == m.source.Kubeconfig && s.Context == m.source.Context && slices.Equal(s.Namespaces, m.source.Namespaces)
	if isSame {
		m.source = s
	}
	return isSame
}

func (m *mirror) beatRegularly(ctx context.Context) {
	wait.UntilWithContext(ctx, func(context.Context) {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.stalls.beat(m.now())
	}, heartbeatInterval)
}

func (m *mirror) forgetRegularly(ctx context.Context) {
	wait.UntilWithContext(ctx, func(context.Context) {
		m.mu.Lock()
		defer m.mu.Unlock()
		limit := m.now().Add(-memorySpan)
		m.pods.forgetBefore(limit)
		m.revisions.forgetBefore(limit)
		m.nodes.forgetBefore(limit)
		m.warnings.forgetBefore(limit)
	}, time.Minute)
}

func (m *mirror) setProblem(id feedID, p podstate.Problem, cause error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := m.now()
	switch before := m.problems[id].at(now); {
	case cause == nil || before != nil && *before == p:
	case id.resource == nodeResource: // a Role can't grant it
		m.log.Info("judging pods without the state of their nodes", "err", cause)
	default:
		m.log.Warn("can't read pod state", "of", id.String(), "hint", p.Text, "err", cause)
	}
	m.problems[id] = m.problems[id].with(now, &p)
}
