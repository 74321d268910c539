// Package cluster knows the pods of the lanes that run in Kubernetes, and answers rules' queries about them.
package cluster

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"k8s.io/client-go/dynamic"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/cluster/podstate"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/rollouts"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eventsource"
)

// Source is an [events.NAME] that follows a cluster.
type Source struct {
	*eventsource.Source
	Client  dynamic.Interface
	OpenLog OpenLogFunc
}

// Inventory is safe for concurrent use.
type Inventory struct {
	now     func() time.Time
	log     *slog.Logger
	running sync.WaitGroup

	mu       sync.Mutex
	mirrors  map[string]*mirror // by source
	unlisted map[string]bool    // sources that may have more lanes; nil: sources aren't known
	lanes    map[rules.LaneID]lane
}

type lane struct {
	rollouts.Followed
	mirror *mirror
}

// NewInventory returns one that reads no cluster yet.
func NewInventory(now func() time.Time, log *slog.Logger) *Inventory {
	return &Inventory{now: now, log: log, mirrors: map[string]*mirror{}, lanes: map[rules.LaneID]lane{}}
}

// Track reads these sources from now on. It keeps what it knows of those that it reads already.
func (inv *Inventory) Track(ctx context.Context, sources []Source) {
	inv.mu.Lock()
	defer inv.mu.Unlock()
	if inv.unlisted == nil {
		inv.unlisted = map[string]bool{}
	}
	inv.dropAllBut(sources)
	for _, s := range sources {
		if inv.mirrors[s.Name] == nil {
			inv.mirrors[s.Name], inv.unlisted[s.Name] = startMirror(ctx, &inv.running, s, inv.now, inv.log.With("source", s.Name)), true
		}
	}
}

// Stop forgets everything. Track may follow.
func (inv *Inventory) Stop() {
	inv.mu.Lock()
	defer inv.mu.Unlock()
	inv.dropAllBut(nil)
	inv.unlisted = nil
	inv.running.Wait()
}

func (inv *Inventory) dropAllBut(sources []Source) {
	for name, m := range inv.mirrors {
		if !slices.ContainsFunc(sources, m.adopt) {
			m.stop()
			delete(inv.mirrors, name)
			delete(inv.unlisted, name)
			maps.DeleteFunc(inv.lanes, func(_ rules.LaneID, l lane) bool { return l.mirror == m })
		}
	}
}

// SetFollowed records where a lane of the source runs. Its former lanes run there too, so that their watches can finish.
func (inv *Inventory) SetFollowed(source string, f rollouts.Followed) {
	inv.mu.Lock()
	defer inv.mu.Unlock()
	m := inv.mirrors[source]
	if m == nil {
		return
	}
	inv.lanes[f.Lane] = lane{f, m}
	for _, id := range f.FormerLanes {
		if known, isKnown := inv.lanes[id]; !isKnown || known.Workload == f.Workload {
			inv.lanes[id] = lane{f, m}
		}
	}
}

// ListMoves returns the lane of each workload that has had others, by those.
func (inv *Inventory) ListMoves() map[rules.LaneID]rules.LaneID {
	inv.mu.Lock()
	defer inv.mu.Unlock()
	moves := map[rules.LaneID]rules.LaneID{}
	for id, l := range inv.lanes {
		if id != l.Lane {
			moves[id] = l.Lane
		}
	}
	return moves
}

// SetListed records that the source has told of all its lanes.
func (inv *Inventory) SetListed(source string) {
	inv.mu.Lock()
	defer inv.mu.Unlock()
	delete(inv.unlisted, source)
}

// Followed returns where a lane runs, and a client for that cluster. The client is nil if that isn't known.
func (inv *Inventory) Followed(id rules.LaneID) (rollouts.Followed, dynamic.Interface) {
	l, _ := inv.find(id)
	if l.mirror == nil {
		return rollouts.Followed{}, nil
	}
	return l.Followed, l.mirror.client()
}

func (inv *Inventory) find(id rules.LaneID) (lane, podstate.Problem) {
	inv.mu.Lock()
	defer inv.mu.Unlock()
	switch l, isKnown := inv.lanes[id]; {
	case isKnown:
		return l, podstate.Problem{}
	case inv.unlisted == nil || len(inv.unlisted) > 0:
		return l, notRead
	default:
		return l, podstate.Problem{Kind: podstate.Unfollowed, Text: "No workload that Bakewatch follows belongs to this service."}
	}
}

// nameServices calls the workloads beside a lane what their plans call them, so that depends_on applies.
func (inv *Inventory) nameServices(beside rules.LaneID, samples []rules.Sample) {
	if !slices.ContainsFunc(samples, func(s rules.Sample) bool { return s.Labels["workload"] != "" }) {
		return
	}
	inv.mu.Lock()
	defer inv.mu.Unlock()
	services := map[string]string{}
	for id, l := range inv.lanes {
		if id.Environment != beside.Environment || l.mirror != inv.lanes[beside].mirror {
			continue
		}
		for _, owner := range l.PodOwners {
			services[podstate.NameWorkload(owner.Namespace, owner.Name)] = cmp.Or(l.Lane.Service, id.Service)
		}
	}
	for _, s := range samples {
		if service, hasPlan := services[s.Labels["workload"]]; hasPlan {
			s.Labels["workload"] = service
		}
	}
}
