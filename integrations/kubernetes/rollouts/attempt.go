package rollouts

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/dynamic"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/argo"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/rules"
)

// Attempt is what a lane's workload is rolling out right now. A gate answers only from the watch of that.
type Attempt struct {
	Workload  workload.ID // zero if the lane isn't followed
	IsPending bool        // the lane hasn't been told of the last change yet

	// The rest is only set if a controller promotes the workload.
	Version   string    // as announced
	Revision  string    // the controller's name for it
	StartedAt time.Time // results from before belong to an earlier attempt
	IsRestart bool      // the stable version only gets new pods
	Canary    CanaryAttempt
}

// storedAttempt is an Attempt in a record.
type storedAttempt struct {
	Workload  workload.ID   `json:"workload"`
	IsPending bool          `json:"pending,omitempty"`
	Version   string        `json:"version,omitempty"`
	Revision  string        `json:"revision,omitempty"`
	StartedAt time.Time     `json:"started_at,omitzero"`
	IsRestart bool          `json:"restart,omitempty"`
	Canary    CanaryAttempt `json:"canary,omitzero"`
}

// ReadAttempt compares the lane's value in the Store with its workload. It asks the API server, because a controller may
// ask the gate before an informer has seen the change. load returns nil for a key without a value.
// With a nil client, it returns the attempt that was seen last.
func ReadAttempt(ctx context.Context, client dynamic.Interface, lane rules.LaneID, load func(context.Context, string) ([]byte, error)) (Attempt, error) {
	var r record
	value, err := load(ctx, laneKey(lane))
	if err != nil || json.Unmarshal(value, &r) != nil || r.IsOutOfSight {
		return Attempt{}, err
	}
	if client == nil {
		return r.recallAttempt(), nil
	}
	match := laneMatch{lane: lane, container: r.Container}
	s, err := readCanarySnapshot(ctx, client, r.Workload, match)
	if s == nil && err == nil {
		s, err = readSnapshot(ctx, client, r.Workload, match)
	}
	if err != nil {
		return Attempt{Workload: r.Workload, IsPending: true}, err
	} else if s == nil {
		return Attempt{}, nil
	}
	return r.attempt(s, time.Now()), nil
}

func (r record) recallAttempt() Attempt {
	if r.LastAttempt == nil {
		return Attempt{Workload: r.Workload, IsPending: true}
	}
	return Attempt(*r.LastAttempt)
}

func (r record) attempt(s *snapshot, now time.Time) Attempt {
	if (s.versionErr != nil || s.version.IsUnnamed) && r.Version == "" { // only other sources can name its versions
		return Attempt{}
	}
	if s.canary != nil {
		return r.canaryAttempt(s, now)
	}
	mayApplyEdit := s.findNextStart(r.Starts, now) != nil
	switch {
	case s.argo == nil:
		return Attempt{Workload: s.id(), IsPending: mayApplyEdit || r.startsNewVersion(s)}
	case r.followsStable(s):
		return Attempt{Workload: s.id()}
	}
	event, _ := r.nextEvent(s, r.LastEventAt)
	name, _ := r.nameRelease(s.version, s.template)
	return Attempt{
		Workload: s.id(), IsPending: mayApplyEdit || event != nil || name != r.Version || r.Argo.isStale(s),
		Version: name, Revision: s.argo.Hash, StartedAt: r.AttemptedAt,
		IsRestart: s.argo.AwaitsPromotion() && name == r.LastLiveVersion && s.argo.StableHash == r.Argo.StableHash,
	}
}

// readSnapshot returns nil for a workload that is gone. It lists, so it needs no other right than an informer.
func readSnapshot(ctx context.Context, client dynamic.Interface, id workload.ID, match laneMatch) (*snapshot, error) {
	i := slices.IndexFunc(followedKinds, func(k workload.Kind) bool { return k.Name == id.Kind })
	if i < 0 {
		return nil, nil
	}
	list, err := client.Resource(followedKinds[i].Resource).Namespace(id.Namespace).List(ctx, metav1.ListOptions{FieldSelector: "metadata.name=" + id.Name})
	if apierrors.IsNotFound(err) {
		return nil, nil
	}
	if err != nil || len(list.Items) == 0 {
		return nil, err
	}
	w := workload.Workload{Kind: followedKinds[i], Unstructured: &list.Items[0]}
	if err := argo.ResolveTemplate(ctx, client, w); err != nil {
		return nil, err
	}
	return newSnapshot(w, match), nil
}
