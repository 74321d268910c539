package cluster

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/cluster/podstate"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/rollouts"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/rules"
)

// Pods are those that a version has, or had within the last hour.
type Pods struct {
	Workload    workload.ID
	Owners      []workload.ID // see rollouts.Followed
	ReplicaSets []string
	Named       []NamedPod // whose names don't tell the revision: of a StatefulSet or DaemonSet, cut short, or restarted by Argo
	// Problem says why the lists may lack pods.
	Problem podstate.Problem
}

// MaxPodPrefix is where Kubernetes cuts the name of a pod, before it adds five random characters.
const MaxPodPrefix = 58

// NamedPod is one life of a pod. A StatefulSet uses the name again.
type NamedPod struct {
	Name     string
	From, To time.Time // To is zero while it exists
}

// PodsOf takes the version's name as it was announced.
func (inv *Inventory) PodsOf(id rules.LaneID, version string) Pods {
	l, problem := inv.find(id)
	if l.mirror == nil {
		return Pods{Problem: problem}
	}
	m := l.mirror
	m.mu.RLock()
	defer m.mu.RUnlock()
	found := Pods{Workload: l.Workload, Owners: l.PodOwners, Problem: m.problemAt(revisionResource(l.Workload), l.Workload.Namespace, m.now())}
	parents := slices.Clone(l.PodOwners)
	if version != l.Version { // once the version is back, its control's end would look like a lost instance
		parents = append(parents, parentOfControls(l.Workload))
	}
	for _, owner := range parents {
		for _, states := range m.revisions[owner] {
			r := states.latest()
			if r == nil {
				continue
			}
			named, isWhole := m.namePods(l.Followed, *r, version)
			switch {
			case !isWhole && len(named) == 0:
			case !isWhole, makesPods(owner.Kind), len(r.Name) >= MaxPodPrefix:
				found.Problem = cmp.Or(found.Problem, m.problemAt(podResource, l.Workload.Namespace, m.now()))
				found.Named = append(found.Named, named...)
			default:
				found.ReplicaSets = append(found.ReplicaSets, r.Name)
			}
		}
	}
	slices.Sort(found.ReplicaSets)
	slices.SortFunc(found.Named, func(a, b NamedPod) int { return cmp.Or(cmp.Compare(a.Name, b.Name), a.From.Compare(b.From)) })
	return found
}

// namePods returns a revision's pods that have the version. isWhole means that the revision has it, and no pod has another.
func (m *mirror) namePods(f rollouts.Followed, r workload.RevisionID, version string) (named []NamedPod, isWhole bool) {
	ofRevision := f.NameRevision(r)
	isWhole = ofRevision == version
	for _, states := range m.pods[parentOfPods(r)] {
		p := states.latest()
		switch {
		case p == nil || !p.isOf(r):
		case p.findVersion(f, r, ofRevision) == version:
			named = append(named, NamedPod{p.name, p.createdAt, states.deletedAt()})
		default:
			isWhole = false
		}
	}
	return named, isWhole
}
