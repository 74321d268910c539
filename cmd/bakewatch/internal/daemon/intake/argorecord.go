package intake

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// argoRecord is what the notifications of a lane's Rollout have told so far. Its methods are pure.
type argoRecord struct {
	FirstConfigurations workload.FirstConfigurations `json:"first_configurations,omitempty"`
	EventID             string                       `json:"id"` // one for each revision
	Retries             int                          `json:"retries,omitempty"`
	IsAborted           bool                         `json:"aborted,omitempty"`
	Version             string                       `json:"version"`
	Hash                string                       `json:"hash,omitempty"`
	StableVersion       string                       `json:"stable,omitempty"`
	StableHash          string                       `json:"stable_hash,omitempty"`
}

// withLastWatch covers a version that was watched before there was a record. Its configuration is unknown until a
// rollback brings it back.
func (r argoRecord) withLastWatch(last watcher.WatchView, d rules.Deployment, n argoNotification) argoRecord {
	unknown := workload.Version{Name: d.Version}
	ofRollout := strings.TrimRight(d.EventID, "0123456789")
	if r.EventID == "" && last.EventID != d.EventID && strings.HasPrefix(last.EventID, ofRollout) && last.Outcome == watcher.OutcomePassed {
		if r.Version, r.StableVersion = last.Version, last.Version; d.Version == last.Version {
			r.FirstConfigurations = workload.FirstConfigurations{unknown}
		}
	}
	isRestoring := last.Outcome == "" && last.RollbackDecision != nil && last.RollbackResult == nil && last.RollbackTarget == d.Version
	if i := slices.Index(r.FirstConfigurations, unknown); i >= 0 && isRestoring && d.EventID != r.EventID {
		r.FirstConfigurations = slices.Clone(r.FirstConfigurations)
		r.FirstConfigurations[i].Configuration = n.Configuration
	}
	return r
}

// complete adds what a notification doesn't say: a changed configuration, a retry, and the end of a return to stable.
func (r argoRecord) complete(d rules.Deployment, n argoNotification) (rules.Deployment, argoRecord) {
	d.Version, r.FirstConfigurations = r.FirstConfigurations.Name(workload.Version{Name: d.Version, Configuration: n.Configuration})
	isCancelled := d.Step == rules.DeploymentCancelled
	switch {
	case d.EventID != r.EventID:
		r.Retries = 0
	case r.IsAborted && !isCancelled:
		r.Retries++
	}
	isStable := d.Version == r.StableVersion && n.StableHash == cmp.Or(r.StableHash, n.StableHash)
	switch r.Hash = ""; {
	case d.Step == rules.DeploymentStarted && isStable && d.Version != r.Version:
		d.Step = rules.DeploymentFinished
	case d.Step == rules.DeploymentFinished:
		r.Hash, r.StableHash, r.StableVersion = n.Hash, n.Hash, d.Version
	case d.Step == rules.DeploymentStageReached: // at the start, the hash is still that of the last revision
		r.Hash = n.Hash
	}
	r.EventID, r.Version, r.IsAborted = d.EventID, d.Version, isCancelled && d.FailureStatus == ""
	if r.Retries > 0 {
		d.EventID = fmt.Sprintf("%s-retry-%d", d.EventID, r.Retries)
	}
	return d, r
}

// lagsBehind reports whether the notified Rollout has a newer revision, or was retried.
func (r argoRecord) lagsBehind(w workload.Workload) bool {
	revision, isNotified := strings.CutPrefix(r.EventID, string(w.GetUID())+"-")
	return isNotified && (!w.IsStatusCurrent() || revision != w.GetAnnotations()[argoRevisionAnnotation] || r.IsAborted && !w.IsAborted())
}
