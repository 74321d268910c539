package rollouts

import (
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/edits"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/flagger"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/rules"
)

// Followed says where a lane runs. It doesn't change once it is handed over.
type Followed struct {
	Lane      rules.LaneID
	Workload  workload.ID
	UID       types.UID // empty if the workload was deleted
	Container string    // empty: the plan names none
	Version   string    // of the workload's template, as it is announced
	Image     string    // of that template
	IsHealthy bool      // Version has had all its pods available, and hasn't lost most of them since
	// ProgressDeadline is how long its controller waits for a pod to become ready; 0: it doesn't say.
	ProgressDeadline time.Duration
	// PodOwners are the workloads whose pods do the service's work.
	PodOwners []workload.ID
	// FormerLanes had the workload before, the latest first.
	FormerLanes []rules.LaneID
	// NameRevision returns the version as it was announced, or "" for a revision that is forgotten.
	NameRevision func(workload.RevisionID) string
}

func (a *announcer) reportFollowed(r record, s *snapshot) {
	if a.OnFollowed == nil {
		return
	}
	f := Followed{
		Lane: s.lane, Workload: s.id(), UID: s.UID, Container: s.container, Version: r.Version, ProgressDeadline: s.deadline,
		PodOwners: []workload.ID{s.id()}, NameRevision: r.nameRevision, IsHealthy: r.Version != "" && r.Facts.HealthyVersion == r.Version,
	}
	f.Image, f.FormerLanes = s.version.Image, r.FormerLanes
	if s.canary != nil {
		f.PodOwners, f.NameRevision = append(f.PodOwners, primaryOf(s.id())), r.Canary.nameRestartedRevision
	}
	a.OnFollowed(f)
}

func (r record) nameRevision(revision workload.RevisionID) string {
	t := edits.IdentifyRevision(revision)
	if revision.PodCreatedAt.IsZero() {
		return r.recallName(r.Starts.ReleaseOf(t))
	}
	return r.recallName(r.Starts.ReleaseOfPod(t, revision.PodCreatedAt))
}

func (r record) recallName(release edits.Release) string {
	name := r.nameConfiguration(release.Configuration)
	if name == "" || release.Data == "" {
		return name
	}
	return flagger.WithData(name, release.Data)
}

func (r record) nameConfiguration(wanted string) string {
	for _, name := range []string{r.Version, r.PreviousVersion, r.LastLiveVersion} {
		name = flagger.WithoutData(name)
		if _, configuration := rules.SplitConfiguration(name); configuration == wanted {
			return name
		}
	}
	for _, first := range r.FirstConfigurations {
		if first.Configuration == wanted {
			return first.Name
		}
	}
	return ""
}
