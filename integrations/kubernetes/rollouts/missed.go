package rollouts

import (
	"context"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/argo"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/edits"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

// historyTimeout is short, because the current rollout waits for it.
const historyTimeout = 3 * time.Second

// findMissedRollouts returns the rollouts between the record and the snapshot, oldest first. They count as started only,
// so none of them can pass.
func (a *announcer) findMissedRollouts(ctx context.Context, r record, s *snapshot) (missed []*snapshot) {
	if r.Version == "" || r.Phase == phaseStopped || !r.startsNewVersion(s) {
		return nil
	}
	w, revisions, err := a.readRevisions(ctx, s)
	if err != nil {
		a.Log.Warn("can't look for missed rollouts; announcing only the newest", "workload", s.id().String(), "err", err)
		return nil
	}
	if current, _ := w.Version(s.container); current != s.version {
		return nil // the revisions are ahead of the snapshot
	}
	for _, revision := range revisions {
		version, err := w.VersionOf(revision.Template, s.container)
		template := edits.Identify(revision.Template)
		switch name, _ := r.nameRelease(version, template); {
		case name == r.Version:
			slices.Reverse(missed)
			return missed
		case err == nil && version != s.version:
			missed = append(missed, &snapshot{TypeMeta: s.TypeMeta, ObjectMeta: s.ObjectMeta, laneMatch: s.laneMatch, version: version, template: template, substance: revision.Template.HashSubstance(), changedAt: revision.GetCreationTimestamp().UTC()})
			missed[len(missed)-1].candidate = &Candidate{Reversible: revision.GetAnnotations()[workload.ReversibleAnnotation]} // controllers copy it
		}
	}
	return nil // without the record's revision, the others may be older than it
}

func (a *announcer) readRevisions(ctx context.Context, s *snapshot) (w workload.Workload, _ []workload.Revision, err error) {
	ctx, cancel := context.WithTimeout(ctx, historyTimeout)
	defer cancel()
	w, err = a.readWorkload(ctx, s)
	if err != nil {
		return w, nil, err
	}
	list, err := a.Client.Resource(w.Kind.RevisionResource).Namespace(s.Namespace).List(ctx, metav1.ListOptions{LabelSelector: w.LabelSelector()})
	if err != nil {
		return w, nil, err
	}
	return w, w.Revisions(list.Items), nil
}

// readWorkload gives a Rollout the template of its workloadRef, with what tells who has written that.
func (a *announcer) readWorkload(ctx context.Context, s *snapshot) (w workload.Workload, err error) {
	w.Kind = followedKinds[slices.IndexFunc(followedKinds, func(k workload.Kind) bool { return k.Name == s.Kind })]
	w.Unstructured, err = a.Client.Resource(w.Kind.Resource).Namespace(s.Namespace).Get(ctx, s.Name, metav1.GetOptions{})
	if err != nil {
		return w, err
	}
	holder, err := argo.Resolve(ctx, a.Client, w)
	if err == nil && holder != w.Unstructured {
		w.SetManagedFields(holder.GetManagedFields())
		w.SetAnnotations(holder.GetAnnotations())
	}
	return w, err
}
