package cluster

import (
	"cmp"
	"context"
	"io"
	"net/url"
	"slices"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/cluster/podstate"
	"github.com/bakewatch/bakewatch/rules"
)

// OpenLogFunc is kubernetes.Connection.OpenPodLog.
type OpenLogFunc func(ctx context.Context, namespace, pod string, options url.Values) (io.ReadCloser, error)

// Container is a container with a log.
type Container struct {
	podstate.Logger
	Namespace, Pod string
	Version        string // as it was announced; empty: an older one
	OpenLog        OpenLogFunc
}

// ListContainers returns one container of each of the lane's pods, sorted by the pod's name.
func (inv *Inventory) ListContainers(id rules.LaneID) (all []Container) {
	l, _ := inv.find(id)
	if l.mirror == nil {
		return nil
	}
	m := l.mirror
	m.mu.RLock()
	defer m.mu.RUnlock()
	now := m.now()
	var revisions []podstate.Revision
	for _, owner := range l.PodOwners {
		for r := range m.revisions.at(owner, now) {
			revisions = append(revisions, m.viewRevision(l.Followed, r, now)...)
		}
	}
	view := podstate.View{Workload: l.Workload.Name, Container: l.Container}
	for _, revision := range revisions {
		for _, p := range revision.Pods {
			if logger, hasLog := view.FindLogger(p, revision.Version); hasLog {
				all = append(all, Container{logger, l.Workload.Namespace, p.Name, revision.Version, m.source.OpenLog})
			}
		}
	}
	slices.SortFunc(all, func(a, b Container) int { return cmp.Compare(a.Pod, b.Pod) })
	return all
}
