package argo

import (
	"encoding/json"
	"time"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

// RollbackManager writes a rollback's spec.restartAt. Its own name keeps that out of the fields that go back to the deployer.
const RollbackManager = workload.FieldManager + "-restart"

// Restart is the last `kubectl argo rollouts restart`. It changes no template: Argo evicts the pods that are older than At.
type Restart struct {
	At     time.Time // zero if there was none; it may lie ahead
	IsDone bool      // the last old pod is evicted, though its successor may not run yet
	// At is on the writer's clock, and WrittenAt on the cluster's.
	Manager   string
	WrittenAt time.Time
}

// ReadRestart reads a Rollout's spec.restartAt.
func ReadRestart(w workload.Workload) (r Restart) {
	r.At, _ = time.Parse(time.RFC3339, text(w, "spec", "restartAt"))
	if r.At.IsZero() {
		return r
	}
	doneAt, _ := time.Parse(time.RFC3339, text(w, "status", "restartedAt"))
	r.At, r.IsDone = r.At.UTC(), doneAt.Equal(r.At)
	for _, entry := range w.GetManagedFields() {
		var owned struct {
			Spec map[string]json.RawMessage `json:"f:spec"`
		}
		_ = json.Unmarshal(entry.FieldsV1.GetRawBytes(), &owned) // the API server has written it
		if owned.Spec["f:restartAt"] != nil && entry.Time != nil {
			r.Manager, r.WrittenAt = entry.Manager, entry.Time.UTC()
		}
	}
	return r
}

// IsDue reports whether it has begun between the two times.
func (r Restart) IsDue(since, now time.Time) bool { return r.At.After(since) && !r.At.After(now) }
