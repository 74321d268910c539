package kubernetes

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/edits"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/flagger"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/rules"
)

// versionOf returns a template's version under the name that the lane has for it.
func (x *executor) versionOf(w workload.Workload, t workload.Template) (workload.Version, error) {
	version, err := w.VersionOf(t, x.with.Container)
	if err != nil {
		return version, actions.MarkErrorPermanent(err)
	}
	names := append([]string{x.subject.FromVersion, x.subject.TargetVersion}, strings.Fields(x.subject.KnownConfigurations)...)
	start, isKnown := x.starts().Find(edits.Identify(t))
	if !isKnown {
		version.Name = chooseName(version, names)
		return version, nil
	}
	for i, name := range names {
		names[i] = flagger.WithoutData(name)
	}
	named := version
	named.Configuration = start.Release.Configuration
	version.Name = chooseName(named, names)
	if start.Release.Data != "" {
		version.Name = flagger.WithData(version.Name, start.Release.Data)
	}
	return version, nil
}

// chooseName returns the version's own name if none of the lane's fits.
func chooseName(version workload.Version, names []string) string {
	names = slices.DeleteFunc(names, func(name string) bool { return !version.IsCalled(flagger.WithoutData(name)) })
	if i := slices.IndexFunc(names, hasConfiguration); i >= 0 {
		return names[i]
	}
	if len(names) > 0 && !slices.Contains(names, version.Name) {
		return names[0]
	}
	return version.Name
}

func hasConfiguration(name string) bool {
	_, configuration := rules.SplitConfiguration(flagger.WithoutData(name))
	return configuration != ""
}

func (x *executor) listRevisions(ctx context.Context, w workload.Workload) ([]workload.Revision, error) {
	list, err := x.Client.Resource(x.kind.RevisionResource).Namespace(x.namespace).List(ctx, metav1.ListOptions{LabelSelector: w.LabelSelector()})
	if err != nil {
		return nil, classifyReadError(err)
	}
	return w.Revisions(list.Items), nil
}

// listRevisionsOfVersion returns the newest first.
func (x *executor) listRevisionsOfVersion(ctx context.Context, w workload.Workload, name string) ([]workload.Revision, error) {
	revisions, err := x.listRevisions(ctx, w)
	return slices.DeleteFunc(revisions, func(r workload.Revision) bool {
		if w.IsCurrent(r) {
			r.Template = w.Template() // a webhook may have changed the copy
		}
		version, err := x.versionOf(w, r.Template)
		return err != nil || version.Name != name
	}), err
}

// findTargetRevision returns the newest revision with the target version. One that still serves comes first, because
// a newer one has then never replaced it.
func (x *executor) findTargetRevision(ctx context.Context, w workload.Workload) (workload.Revision, error) {
	revisions, err := x.listRevisionsOfVersion(ctx, w, x.subject.TargetVersion)
	if err == nil && len(revisions) == 0 && x.isOnlyData() && x.isRestart(w) {
		revisions, err = x.restartAnew(ctx, w)
	}
	if err != nil {
		return workload.Revision{}, err
	}
	if len(revisions) == 0 {
		return workload.Revision{}, actions.MarkErrorPermanent(fmt.Errorf("%s has no revision with %s: deploy it yourself, and check revisionHistoryLimit", w, x.subject.TargetVersion))
	}
	i := slices.IndexFunc(revisions, w.IsStable)
	if i < 0 {
		i = slices.IndexFunc(revisions, func(r workload.Revision) bool { return r.AvailablePods() > 0 })
	}
	return revisions[max(0, i)], nil
}

// checkImageIsPinned refuses a rollback that would start the bad image under the old name.
func (x *executor) checkImageIsPinned(w workload.Workload, t workload.Template) error {
	version, err := x.versionOf(w, t)
	if err == nil && version.HasFloatingImage() {
		return actions.MarkErrorPermanent(fmt.Errorf("%s can't be rolled back to an earlier %s: give the image a tag other than latest, or a digest", w, version.Image))
	}
	return err
}

// CheckTargetExists implements actions.TargetChecker. It can't see whether the registry still has the image.
func (x *executor) CheckTargetExists(ctx context.Context) (string, error) {
	w, err := x.getWorkload(ctx)
	if err != nil {
		return "", err
	}
	target, err := x.findTargetRevision(ctx, w)
	if err != nil {
		return "", err
	}
	caveat, err := x.checkConfigMaps(ctx, w, target)
	if err := cmp.Or(x.checkImageIsPinned(w, target.Template), err); err != nil {
		return "", err
	}
	return fmt.Sprintf("%s has it as revision %d%s", w, target.Number, caveat), nil
}
