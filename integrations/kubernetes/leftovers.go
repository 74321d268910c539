package kubernetes

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/argocd"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/helmupgrade"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/undo"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/internal/release"
)

var _ release.LeftoverFinder = (*executor)(nil)

// FindLeftovers implements release.LeftoverFinder. Old pods that were never stopped serve on, whatever became of what they read at their start.
func (x *executor) FindLeftovers(ctx context.Context) release.Leftovers {
	w, err := x.getWorkload(ctx)
	if err != nil {
		return release.Leftovers{}
	}
	if applied, keepsTemplate := x.findEditsOfKeptTemplate(ctx, w); keepsTemplate {
		return x.findLeftoversAmong(ctx, applied)
	}
	if !x.hasVersion(w, w.Template(), x.subject.TargetVersion) {
		return release.Leftovers{}
	}
	differences, isExact := x.compareWithGoodSync(ctx, w)
	names := x.listNeededAmong(ctx, w, differences)
	if !isExact && (!x.stepOutcome.isDone || x.with.Through != "") { // Helm leaves none
		names = x.guessLeftovers(ctx, w)
	}
	lostWays := x.listLostWaysIn(differences)
	names = append(names, lostWays...)
	edited := x.listEditsLeft(ctx, w, x.findBadTemplate(ctx, w))
	left := release.Leftovers{HasEdit: len(edited) > 0}
	edited = slices.DeleteFunc(edited, func(name string) bool { return slices.Contains(names, name) })
	var sentences []string
	if len(edited) > 0 {
		sentences = append(sentences, x.describeEditsLeft(edited))
	}
	if len(names) > 0 {
		slices.Sort(names)
		sentences = append(sentences, fmt.Sprintf("The release changed what the pods of %s need, and that isn't back: %s.", x.subject.TargetVersion, joinNames(names)))
	}
	switch {
	case len(sentences) == 0:
		return left
	case len(lostWays) > 0:
		sentences, left.NeedPeople = append(sentences, "Requests may not reach them until you revert that."), true
	case len(names) == 0: // it may be harmless, or a fix
		sentences = append(sentences, revertAdvice)
	case x.hasStartedPod(ctx, w):
		sentences = append(sentences, "New pods have started with it. Only you can revert it.")
	default:
		sentences, left.NeedPeople = append(sentences, "A new pod may not start, so revert it before one is replaced."), true
	}
	left.Text = strings.Join(sentences, " ")
	return left
}

func (x *executor) compareWithGoodSync(ctx context.Context, w workload.Workload) (_ []argocd.Result, ok bool) {
	comparing, cancel := withShareOfTime(ctx, toolShare)
	defer cancel()
	s, err := x.readBadSync(comparing, w)
	if err != nil || !s.hasGood {
		return nil, false
	}
	differences, err := s.client.Compare(comparing, s.good.Source)
	differences = slices.DeleteFunc(differences, func(r argocd.Result) bool { return r.Namespace != x.namespace })
	if len(x.listNeededAmong(ctx, w, differences)) > 0 {
		ctx, cancel := withShareOfTime(ctx, toolShare)
		defer cancel()
		differences = s.client.DropRelabeled(ctx, s.good.Source, differences)
	}
	return differences, err == nil
}

// listLostWaysIn can't tell whose they were, so the failing part speaks for the release.
func (x *executor) listLostWaysIn(differences []argocd.Result) (names []string) {
	for _, r := range differences {
		if r.IsCreation() && slices.Contains([]string{"Service", "Ingress", "HTTPRoute"}, r.Kind) && !x.subject.Release.IsHealthy {
			names = append(names, r.String()+" (deleted)")
		}
	}
	return names
}

func (x *executor) listNeededAmong(ctx context.Context, w workload.Workload, differences []argocd.Result) (names []string) {
	needs, checksums := undo.ListNeeds(w.Template()), listSecretChecksums(w.Template())
	for _, r := range differences {
		need := undo.Need{Kind: r.Kind, Name: r.Name}
		if strings.HasSuffix(r.Kind, "Secret") { // a SealedSecret or an ExternalSecret makes the Secret of its name
			need.Kind = "Secret"
		}
		switch {
		case !needs[need]:
		case r.IsCreation():
			names = append(names, r.String()+" (deleted)")
		case need.Kind == "ConfigMap" && !x.hasTargetData(ctx, w, r.Name):
			names = append(names, r.String())
		case need.Kind == "Secret" && (len(checksums) == 0 || !maps.Equal(checksums, listSecretChecksums(x.findBadTemplate(ctx, w)))):
			names = append(names, r.String()+" (perhaps only a label)")
		}
	}
	return names
}

// findBadTemplate returns nil if its revision is gone.
func (x *executor) findBadTemplate(ctx context.Context, w workload.Workload) workload.Template {
	revisions, _ := x.listRevisionsOfVersion(ctx, w, x.subject.FromVersion)
	if len(revisions) == 0 {
		return nil
	}
	return revisions[0].Template
}

// hasTargetData reports whether a ConfigMap has not been edited since the target was deployed, or is restored.
func (x *executor) hasTargetData(ctx context.Context, w workload.Workload, name string) bool {
	history, _ := x.loadHistory(ctx, w, w.Template()) // without a copy, nothing is known
	past := x.findPast(history, name, w.Template(), x.findBadTemplate(ctx, w))
	live, err := getConfigMap(ctx, x.configMaps(), name)
	return err == nil && (x.hasWritten(live) || past.First != nil && past.First.Hash() == live.Hash())
}

// guessLeftovers goes by the copies of ConfigMaps. Of other objects, which Bakewatch may not read, only the templates tell.
func (x *executor) guessLeftovers(ctx context.Context, w workload.Workload) (names []string) {
	target, bad := w.Template(), x.findBadTemplate(ctx, w)
	history, _ := x.loadHistory(ctx, w, target) // without a copy, the notes tell of an edit
	for name, isRequired := range target.ConfigMaps() {
		live, err := getConfigMap(ctx, x.configMaps(), name)
		switch {
		case apierrors.IsNotFound(err) && isRequired:
			names = append(names, "ConfigMap "+name+" (deleted)")
		case err == nil && live.Hash() == history.Find(name, target, bad).Brought:
			names = append(names, "ConfigMap "+name)
		}
	}
	if bad == nil {
		return names
	}
	mayPrune := x.with.Hold != "" || !helmupgrade.LastWrite(w).IsZero()
	hasOtherSecrets := !maps.Equal(listSecretChecksums(target), listSecretChecksums(bad))
	stillNeeded := undo.ListNeeds(bad)
	for need := range undo.ListNeeds(target) {
		switch {
		case need.Kind != "ConfigMap" && mayPrune && !stillNeeded[need]:
			names = append(names, need.Kind+" "+need.Name+" (may be deleted)")
		case need.Kind == "Secret" && hasOtherSecrets:
			names = append(names, "Secret "+need.Name+" (may be edited)")
		}
	}
	return names
}

func listSecretChecksums(t workload.Template) map[string]string {
	annotations, _, _ := unstructured.NestedStringMap(t, "metadata", "annotations")
	maps.DeleteFunc(annotations, func(name, _ string) bool {
		return !strings.Contains(name, "checksum") || !strings.Contains(name, "secret")
	})
	return annotations
}

// hasStartedPod reports whether a pod has become ready that was created for the restored template.
func (x *executor) hasStartedPod(ctx context.Context, w workload.Workload) bool {
	_, restoredAt := w.LastTemplateChange()
	pods, _ := x.listVisible(ctx, podResource, selectOwnPods(w)) // unseen pods prove nothing
	return slices.ContainsFunc(pods, func(pod unstructured.Unstructured) bool {
		return pod.GetDeletionTimestamp() == nil && workload.IsPodReady(&pod) && !pod.GetCreationTimestamp().UTC().Before(restoredAt)
	})
}
