package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/gitops"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/undo"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/rules"
)

var _ actions.Holder = (*executor)(nil)

// SetHoldRecorder implements actions.Holder.
func (x *executor) SetHoldRecorder(record func(context.Context, string) error) { x.recordHold = record }

// holdGitOps runs when the target's revision is found, right before the template is written, and again after a conflict.
// It doesn't run before an abort, or if the target is there already.
func (x *executor) holdGitOps(ctx context.Context, w workload.Workload, target workload.Revision, writes []configMapWrite, key string) error {
	owner, err := x.findOwnerToHold(ctx, w)
	if err != nil || owner.Name == "" {
		return err
	}
	if err := x.claimHold(ctx, owner, w, target, writes, key); err != nil {
		return err
	}
	return x.endSync(ctx, owner)
}

// holdForStep also runs for a workload that is back already. Each failing part needs its own fix before the hold ends.
func (x *executor) holdForStep(ctx context.Context, w workload.Workload, key string) error {
	if x.subject.Release.Follows && x.subject.Release.IsHealthy {
		return nil
	}
	owner, err := x.findOwnerToHold(ctx, w)
	if err != nil || owner.Name == "" {
		return err
	}
	target, err := x.findTargetRevision(ctx, w)
	if err != nil {
		return err
	}
	if x.hasVersion(w, w.Template(), x.subject.FromVersion) {
		return x.holdGitOps(ctx, w, target, nil, key)
	}
	revisions, err := x.listRevisionsOfVersion(ctx, w, x.subject.FromVersion)
	if err != nil || len(revisions) == 0 {
		return err
	}
	bad := workload.Workload{Kind: w.Kind, Unstructured: w.DeepCopy()}
	if err := unstructured.SetNestedMap(bad.Object, revisions[0].Template, "spec", "template"); err != nil {
		return err
	}
	return x.claimHold(ctx, owner, bad, target, nil, key)
}

func (x *executor) findOwnerToHold(ctx context.Context, w workload.Workload) (gitops.Ref, error) {
	owner, err := x.gitOps.FindOwnerToHold(ctx, w.Unstructured, x.with.Hold)
	if refusal, ok := errors.AsType[*rules.ConfigKeyError](err); ok {
		return owner, actions.MarkErrorPermanent(refusal.Err)
	}
	return owner, classifyGitOpsError(err)
}

// claimHold gets the workload with its bad template. It records the hold each time, because a review may have ended it.
func (x *executor) claimHold(ctx context.Context, owner gitops.Ref, w workload.Workload, target workload.Revision, writes []configMapWrite, key string) error {
	bad, err := x.versionOf(w, w.Template())
	if err != nil {
		return err
	}
	if x.recordHold != nil {
		if err := x.recordHold(ctx, owner.String()); err != nil {
			return actions.MarkErrorSafeToRetry(fmt.Errorf("recording the hold on %s: %w", owner, err))
		}
	}
	x.heldOwner = owner
	reading, cancel := context.WithTimeout(ctx, holdReadTimeout)
	defer cancel()
	history, _ := x.loadHistory(reading, w, target.Template)
	if x.with.Hold == gitops.ArgoCD {
		x.targetLabels, x.targetAnnotations = history.Relabel(w, target, x.with.Container)
	}
	r := gitops.Rollback{Workload: w, Bad: bad, TargetTemplate: target.Template, IsHealthy: x.subject.Release.IsHealthy}
	r.Target, _ = x.versionOf(w, target.Template)
	x.addConfigurations(reading, &r, history)
	for name, data := range r.TargetConfigMaps {
		if x.subject.Release.Step != "" && !maps.Equal(data, r.BadConfigMaps[name]) {
			r.RestoredConfigMaps = append(r.RestoredConfigMaps, name)
		}
	}
	for _, write := range writes {
		if write.live != nil {
			r.RestoredConfigMaps = append(r.RestoredConfigMaps, write.live.Name)
		}
	}
	return classifyGitOpsError(x.gitOps.HoldForRollback(ctx, owner, key, r))
}

// holdReadTimeout is how long a rollback waits for what only helps to end its hold.
const holdReadTimeout = 5 * time.Second

// addConfigurations leaves out what can't be read. The hold may then need a person to end it.
func (x *executor) addConfigurations(ctx context.Context, r *gitops.Rollback, history undo.History) {
	bad := r.Workload.Template()
	read := func(t workload.Template, isTarget bool) map[string]map[string]string {
		data := map[string]map[string]string{}
		for name := range t.ConfigMaps() {
			live, err := getConfigMap(ctx, x.configMaps(), name)
			if past := history.Find(name, t, bad); isTarget && past.Last != nil && (apierrors.IsNotFound(err) || past.Brought != "") {
				data[name] = past.Last.Data
			} else if err == nil {
				data[name] = live.Data
			}
		}
		return data
	}
	r.BadConfigMaps, r.TargetConfigMaps = read(bad, false), read(r.TargetTemplate, true)
	if revisions, _ := x.listRevisionsOfVersion(ctx, r.Workload, x.subject.FromVersion); len(revisions) > 0 {
		r.BadCreatedAt = revisions[0].GetCreationTimestamp().Time
	}
}

// checkGitOps is the dry run of holdGitOps.
func (x *executor) checkGitOps(ctx context.Context, w workload.Workload) error {
	owner, err := x.gitOps.FindOwnerToHold(ctx, w.Unstructured, x.with.Hold)
	if err == nil && owner.Name != "" {
		err = x.gitOps.CheckMayHold(ctx, owner)
	}
	return classifyGitOpsError(err)
}

// classifyGitOpsError treats a hold like a read: it leaves the workload alone, and may be repeated.
func classifyGitOpsError(err error) error {
	if _, isRefusal := errors.AsType[*rules.ConfigKeyError](err); isRefusal {
		return actions.MarkErrorPermanent(err)
	}
	if apierrors.IsForbidden(err) {
		err = fmt.Errorf("%w: add that namespace to the chart's rbac.gitopsNamespaces, or apply configs/kubernetes/role-gitops.yaml there", err)
	}
	return classifyReadError(err)
}

// releaseUnusedHold makes "nothing was changed" true for a rollback that gave up between the hold and the write.
func (x *executor) releaseUnusedHold(ctx context.Context, key string, rollbackErr error) {
	if x.heldOwner.Name == "" || x.hasRestoredTemplate || x.stepOutcome.isTried || actions.ClassifyError(rollbackErr) != actions.ErrorClassPermanent {
		return
	}
	w, err := x.getWorkload(ctx)
	if err == nil {
		w, err = x.getTemplateHolder(ctx, w)
	}
	if apierrors.IsNotFound(err) || err == nil && !x.isAnnotated(w, key) {
		err = x.gitOps.Release(ctx, x.heldOwner, key)
	}
	if err != nil {
		x.log.Warn("ending the hold of a failed rollback failed", "held", x.heldOwner.String(), "err", err)
	}
}

// ReviewHold implements actions.Holder.
func (x *executor) ReviewHold(ctx context.Context, heldObject, key string) (actions.HoldStatus, error) {
	return x.ReviewHoldAfterCommit(ctx, heldObject, key, "")
}

// ReviewHoldAfterCommit also knows the commit with which Bakewatch has taken Git back.
func (x *executor) ReviewHoldAfterCommit(ctx context.Context, heldObject, key, commit string) (actions.HoldStatus, error) {
	var current workload.Version
	if w, err := x.getWorkload(ctx); err == nil { // a hold may outlast its workload
		current, _ = w.Version(x.with.Container)
	}
	status, err := x.gitOps.ReviewAfterCommit(ctx, gitops.ParseRef(heldObject), key, current, commit)
	return status, classifyGitOpsError(err)
}

func (x *executor) gitOpsNotes(ctx context.Context, w workload.Workload) []string {
	version, _ := x.versionOf(w, w.Template())
	notes := x.gitOps.Notes(ctx, w.Unstructured, x.subject.FromVersion, version.Name == x.subject.TargetVersion)
	return append(notes, x.warnOfHelmResult(ctx, w)...)
}
