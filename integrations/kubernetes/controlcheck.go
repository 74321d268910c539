package kubernetes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/oldpod"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

// controlRights include those to stop it, so that none starts that couldn't be stopped.
var controlRights = []right{
	{verb: "create", resource: oldpod.Jobs},
	{verb: "list", resource: oldpod.Jobs},
	{verb: "delete", resource: oldpod.Jobs},
	{verb: "create", resource: oldpod.ReplicaSets},
	{verb: "delete", resource: oldpod.ReplicaSets},
	{verb: "list", resource: oldpod.Pods},
	{verb: "list", resource: oldpod.Services},
	{verb: "list", resource: oldpod.Claims},
}

func (x *executor) readSituation(ctx context.Context) (oldpod.Situation, error) {
	if x.kind != workload.Deployment {
		return oldpod.Situation{}, fmt.Errorf("only a Deployment can have one, and %s is a %s", x.name, x.kind.Name)
	}
	w, err := x.getWorkload(ctx)
	if err != nil {
		return oldpod.Situation{}, err
	}
	err = x.checkRights(ctx, controlRights)
	if actions.ClassifyError(err) == actions.ErrorClassPermanent {
		return oldpod.Situation{}, fmt.Errorf("%w, or set rbac.control in the chart", err)
	}
	canary, errCanary := x.readCanary(ctx)
	services, errServices := x.listVisible(ctx, oldpod.Services, "")
	claims, errClaims := x.listVisible(ctx, oldpod.Claims, "")
	rollouts, errRollouts := x.listVisible(ctx, workload.ArgoRollout.Resource, "")
	s := oldpod.Situation{Deployment: w, HasCanary: canary.Service != nil, Services: services, Claims: claims, Rollouts: rollouts}
	return s, cmp.Or(err, errCanary, errServices, errClaims, errRollouts)
}

func (x *executor) findControlTarget(ctx context.Context, s oldpod.Situation) (workload.Revision, error) {
	target, err := x.findTargetRevision(ctx, s.Deployment)
	if err != nil {
		return target, err
	}
	return target, cmp.Or(s.Check(target.Template), x.checkImageIsPinned(s.Deployment, target.Template), x.checkOldSettings(ctx, s.Deployment, target))
}

// checkOldSettings refuses old code on new settings: if those are to blame, it fails too, and would clear the release.
func (x *executor) checkOldSettings(ctx context.Context, w workload.Workload, target workload.Revision) error {
	if x.hasVersion(w, w.Template(), x.subject.TargetVersion) { // a check before the release
		return nil
	}
	if applied := x.listEdits(w.Template()); len(applied) > 0 {
		return fmt.Errorf("its ConfigMap %s was edited in place, so the old pod would run on new settings", applied[0].Name)
	}
	if !maps.Equal(listSecretChecksums(target.Template), listSecretChecksums(w.Template())) {
		return errors.New("the release changed the checksum of a Secret, so the old pod may run on new settings")
	}
	history, _ := x.loadHistory(ctx, w, target.Template) // without a copy, the time of the last edit tells
	isRequired := target.Template.ConfigMaps()
	for _, name := range slices.Sorted(maps.Keys(isRequired)) {
		live, err := getConfigMap(ctx, x.configMaps(), name)
		old := history.Find(name, target.Template, w.Template()).Last
		switch {
		case apierrors.IsNotFound(err) && (isRequired[name] || old != nil):
			return fmt.Errorf("its ConfigMap %s is gone", name)
		case apierrors.IsNotFound(err):
		case err != nil:
			return err
		case old != nil && old.Hash() != live.Hash(), old == nil && wasEditedAfter(live, target.GetCreationTimestamp().Time):
			return fmt.Errorf("its ConfigMap %s was edited in place, so the old pod would run on new settings", name)
		}
	}
	return nil
}
