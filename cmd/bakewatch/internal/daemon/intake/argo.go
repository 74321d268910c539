package intake

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	kubejson "k8s.io/apimachinery/pkg/util/json"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/rollouts"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/internal/deployed"
	"github.com/bakewatch/bakewatch/internal/versionname"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// argoLabel carries an argoNotification from the replica that got it to the active one.
const argoLabel = "bakewatch_argo"

const argoRevisionAnnotation = "rollout.argoproj.io/revision"

// argoNotification is what tells the revisions of a Rollout apart.
type argoNotification struct{ Configuration, Hash, StableHash string }

// withArgoLabel adds the label if the event was read from a Rollout.
func withArgoLabel(d rules.Deployment, body []byte) rules.Deployment {
	var object map[string]any
	if d.Strategy != rules.StrategyCanary && d.Strategy != rules.StrategyBlueGreen || kubejson.Unmarshal(body, &object) != nil {
		return d
	}
	if inner, ok := object["rollout"].(map[string]any); ok {
		object = inner
	}
	w := workload.Workload{Kind: workload.ArgoRollout, Unstructured: &unstructured.Unstructured{Object: object}}
	if w.GetAnnotations()[argoRevisionAnnotation] == "" {
		return d
	}
	hash, _, _ := unstructured.NestedString(object, "status", "currentPodHash")
	stable, _, _ := unstructured.NestedString(object, "status", "stableRS")
	labels := map[string]string{argoLabel: fmt.Sprintf("%s/%.63s/%.63s", w.Template().Hash(), hash, stable)}
	maps.Copy(labels, d.Labels)
	d.Labels = labels
	return d
}

func cutArgoLabel(d rules.Deployment) (_ rules.Deployment, n argoNotification, found bool) {
	parts := strings.Split(d.Labels[argoLabel], "/")
	if len(parts) != 3 || !rules.IsValidName(rules.NameConfiguration(d.Version, parts[0])) {
		return d, n, false
	}
	d.Labels = maps.Clone(d.Labels)
	delete(d.Labels, argoLabel)
	return d, argoNotification{parts[0], parts[1], parts[2]}, true
}

// submitWithArgo completes a notification of Argo Rollouts, or leaves it to the cluster source. Other events pass through.
func (r *Receiver) submitWithArgo(ctx context.Context, desk watcher.Desk, d rules.Deployment, submit func(rules.Deployment) error) error {
	d, notification, isArgo := cutArgoLabel(d)
	if !isArgo {
		return submit(d)
	}
	attempt, attemptErr := r.readAttempt(ctx, d.LaneID(), fromCluster)
	last, err := desk.ShowWatch(ctx, watcher.WatchRef{NumberEventIDOrService: d.Service, Environment: d.Environment, SkipsFeatureFlagLanes: true})
	switch {
	case err != nil && !errors.Is(err, watcher.ErrNotFound):
		return err
	case attempt.Workload.Kind == workload.ArgoRollout.Name:
		return submitGuards(d, attempt, last, submit)
	case attemptErr != nil:
		return attemptErr
	}
	record, err := r.loadArgoRecord(ctx, d.LaneID())
	if err != nil {
		return err
	}
	d, record = record.withLastWatch(last, d, notification).complete(d, notification)
	value, err := json.Marshal(record)
	if err := errors.Join(err, submit(d)); err != nil {
		return err
	}
	return r.argoStore(d.LaneID()).Put(ctx, d.Service, value)
}

// submitGuards adds to the cluster source's watch what that can't see: an irreversible change, and who may not vote.
func submitGuards(d rules.Deployment, attempt rollouts.Attempt, last watcher.WatchView, submit func(rules.Deployment) error) error {
	hasGuards := deployed.IsIrreversible(d) || d.DeployedBy != "" || len(d.Authors) > 0
	switch {
	case !hasGuards || d.Step == rules.DeploymentCancelled:
		return nil
	case attempt.IsPending:
		return fmt.Errorf("the last change of %s isn't watched yet", attempt.Workload)
	case !versionname.MayMean(d.Version, last.Version):
		return nil
	}
	// As the event that has opened the watch, it can only be a repeat.
	d.EventID = last.EventID
	d.Version = last.Version
	d.Step = rules.DeploymentStarted
	d.StageName = ""
	d.ShouldWatchAgain = false
	return submit(d)
}

// argoStore has a prefix that is no source's name.
func (r *Receiver) argoStore(lane rules.LaneID) rolloutStore {
	return rolloutStore{r.Facts, " argo " + lane.Environment + " "}
}

func (r *Receiver) loadArgoRecord(ctx context.Context, lane rules.LaneID) (record argoRecord, _ error) {
	value, err := r.argoStore(lane).load(ctx, lane.Service)
	_ = json.Unmarshal(value, &record) // what can't be read is as before the first notification
	return record, err
}

// readNotifiedAttempt is readAttempt for a Rollout that is only known from its notifications.
func (r *Receiver) readNotifiedAttempt(ctx context.Context, lane rules.LaneID, origin attemptOrigin) (rollouts.Attempt, error) {
	record, err := r.loadArgoRecord(ctx, lane)
	if record.EventID == "" {
		return rollouts.Attempt{}, err
	}
	waiting, err := r.ReadUnhandled(ctx, lane)
	attempt := rollouts.Attempt{IsPending: len(waiting) > 0, Revision: record.Hash}
	plan := r.Partition.FindPlan(rules.Deployment{Service: lane.Service, Environment: lane.Environment})
	if err != nil || plan == nil || attempt.IsPending || origin == fromStore {
		return attempt, err
	}
	if executor, ok := newExecutorOf(plan, r.Settings.Load().Executors).(workloadReader); ok { // notifications come late, or never
		w, err := executor.ReadWorkload(ctx)
		if err != nil && actions.ClassifyError(err) != actions.ErrorClassPermanent {
			return attempt, err
		}
		attempt.IsPending = err == nil && record.lagsBehind(w)
	}
	return attempt, nil
}

type workloadReader interface {
	ReadWorkload(context.Context) (workload.Workload, error)
}
