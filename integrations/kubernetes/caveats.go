package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/undo"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

// RollbackCaveats says what a rollback would leave undone, as far as the cluster shows it. It changes nothing.
func (x *executor) RollbackCaveats(ctx context.Context) (caveats []string) {
	w, err := x.getWorkload(ctx)
	if err != nil {
		return nil
	}
	if len(w.Template().ConfigMaps()) > 0 {
		caveats = x.listConfigMapCaveats(ctx, w)
	}
	if err := x.checkRights(ctx, []right{{verb: "patch", resource: w.Kind.RevisionResource}}); err != nil {
		caveats = append(caveats, fmt.Sprintf("`kubectl rollout history` won't show the rollback: %v.", err))
	}
	if taken := describeTakenFields(w.String(), w.GetManagedFields()); taken != "" {
		caveats = append(caveats, taken)
	}
	return append(caveats, x.listHelmCaveats(ctx, w)...)
}

func (x *executor) listConfigMapCaveats(ctx context.Context, w workload.Workload) (caveats []string) {
	rights := []right{{verb: "watch", resource: configMapResource}, {verb: "create", resource: configMapResource}, {verb: "patch", resource: configMapResource}}
	if err := x.checkRights(ctx, rights); err != nil {
		caveats = append(caveats, fmt.Sprintf("Pruned or edited ConfigMaps may not be restored: %v.", err))
	}
	present, _ := getConfigMaps(ctx, x.Client, w)
	if names := undo.ListTooLarge(present); names != nil {
		caveats = append(caveats, fmt.Sprintf("Bakewatch copies %d KiB of a revision's ConfigMaps, so it can't bring back %s.", undo.MaxRevisionBytes>>10, joinNames(names)))
	}
	if x.with.Through != "" || !x.with.RestoreConfigMaps && !hasConfigChecksum(w.Template()) {
		return caveats
	}
	for _, live := range present {
		if obstacle := x.findObstacle(ctx, w, live); obstacle != "" {
			caveats = append(caveats, fmt.Sprintf("If a release edits the ConfigMap %s, it isn't restored, because %s.", live.Name, obstacle))
		}
	}
	return caveats
}

// hasConfigChecksum is the sign of a chart that edits its ConfigMaps in place.
func hasConfigChecksum(t workload.Template) bool {
	annotations, _, _ := unstructured.NestedStringMap(t, "metadata", "annotations")
	return slices.ContainsFunc(slices.Collect(maps.Keys(annotations)), func(name string) bool {
		return strings.Contains(name, "checksum") && !strings.Contains(name, "secret")
	})
}

// checkConfigMaps is the daemon's dry run, which knows the copies. A missing one is only an error if the plan counts on it, and
// the ConfigMap is small enough for one.
func (x *executor) checkConfigMaps(ctx context.Context, w workload.Workload, target workload.Revision) (caveat string, _ error) {
	writes, err := x.planConfigMaps(ctx, w, target)
	if slices.ContainsFunc(writes, func(write configMapWrite) bool { return write.isRequired }) {
		err = x.checkRights(ctx, []right{{verb: "create", resource: configMapResource}})
	}
	history, _ := x.loadHistory(ctx, w, target.Template)
	isRequired := target.Template.ConfigMaps()
	missing := slices.DeleteFunc(slices.Sorted(maps.Keys(isRequired)), func(name string) bool {
		return !isRequired[name] || history.Find(name, target.Template, w.Template()).Last != nil
	})
	if err != nil || len(missing) == 0 {
		return "", err
	}
	caveat = fmt.Sprintf("there is no copy of the ConfigMap %s, so it can't be restored if a release prunes or edits it", joinNames(missing))
	present, _ := getConfigMaps(ctx, x.Client, w)
	tooLarge := undo.ListTooLarge(present)
	isCopyDue := slices.ContainsFunc(missing, func(name string) bool { return !slices.Contains(tooLarge, name) })
	if x.with.RestoreConfigMaps && isCopyDue {
		return "", errors.New(caveat)
	}
	return ", but " + caveat, nil
}
