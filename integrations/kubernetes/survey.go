package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/helmupgrade"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/internal/release"
)

const (
	// defaultLeaveToHelm outlasts Helm's default timeout of five minutes.
	defaultLeaveToHelm = 6 * time.Minute
	// maxLeaveToHelm is how long a breach can keep a watch open after its bake.
	maxLeaveToHelm = 30 * time.Minute
	// maxParallelReads reads a release of hundreds of workloads in seconds, without flooding the API server.
	maxParallelReads = 8
)

var (
	cronJobResource = schema.GroupVersionResource{Group: "batch", Version: "v1", Resource: "cronjobs"}
	jobResource     = schema.GroupVersionResource{Group: "batch", Version: "v1", Resource: "jobs"}
)

var _ release.Surveyor = (*executor)(nil)

// SurveyRelease implements release.Surveyor for a workload whose template came from Helm or Argo CD.
func (x *executor) SurveyRelease(ctx context.Context) (release.Reach, error) {
	w, err := x.getWorkload(ctx)
	if err != nil {
		return release.Reach{}, err
	}
	if x.isRestart(w) { // no tool has a record of it
		return release.Reach{}, nil
	}
	reach, err := x.surveySync(ctx, w)
	if !errors.Is(err, errNotSynced) {
		return reach, err
	}
	if helmupgrade.LastWrite(w).IsZero() {
		return release.Reach{}, nil
	}
	subject, err := x.readPart(ctx, w)
	if err == nil && subject.CameFromHelm() {
		reach, err = x.surveyWithoutSecrets(ctx, subject)
	}
	if err != nil {
		return release.Reach{}, err
	}
	return x.surveyWithHelm(ctx, w, reach), nil
}

func (x *executor) readPart(ctx context.Context, w workload.Workload) (helmupgrade.Part, error) {
	objects, err := x.listVisible(ctx, w.Kind.RevisionResource, w.LabelSelector())
	return helmupgrade.Part{Workload: w, History: w.Revisions(objects)}, err
}

func (x *executor) surveyWithoutSecrets(ctx context.Context, subject helmupgrade.Part) (release.Reach, error) {
	siblings, err := x.listSiblings(ctx, subject.Workload)
	if err != nil {
		return release.Reach{}, err
	}
	upgrade := helmupgrade.Find(subject, siblings)

	// These are only named, so the survey is of use without them.
	cronJobs, _ := x.listVisible(ctx, cronJobResource, helmupgrade.Selector)
	jobs, _ := x.listVisible(ctx, jobResource, "")
	reach := upgrade.Reach(cronJobs, jobs)
	reach.LeftToToolUntil, reach.Risks = x.leftToHelmUntil(subject), x.findRiskOfFalseSuccess(ctx, upgrade.Others)
	return reach, nil
}

// leftToHelmUntil is zero if there is no reason to wait. A restored workload is ready, which Helm takes for its own success.
func (x *executor) leftToHelmUntil(p helmupgrade.Part) time.Time {
	wait := defaultLeaveToHelm
	if x.with.LeaveToHelm != nil {
		wait = time.Duration(*x.with.LeaveToHelm)
	}
	until := helmupgrade.TemplateWrite(p.Workload).At.Add(wait)
	if wait == 0 || time.Now().After(until) || !p.IsServedByOldPods() {
		return time.Time{}
	}
	return until
}

// findRiskOfFalseSuccess keeps a part that is left to Helm from going back with the subject.
func (x *executor) findRiskOfFalseSuccess(ctx context.Context, others []helmupgrade.Part) []string {
	for _, p := range others {
		if x.leftToHelmUntil(p).IsZero() {
			continue
		}
		pods, _ := x.listVisible(ctx, podResource, p.LabelSelector()) // unseen pods show no failure
		if p.HasFailingNewPod(pods) {
			return []string{fmt.Sprintf("Helm may still be waiting for %s, and would report success if that went back.", p.Workload)}
		}
	}
	return nil
}

// warnOfHelmResult is for a workload that was restored without Helm.
func (x *executor) warnOfHelmResult(ctx context.Context, w workload.Workload) []string {
	if manager, _ := w.LastTemplateChange(); manager != workload.FieldManager || helmupgrade.LastWrite(w).IsZero() {
		return nil
	}
	if p, err := x.readPart(ctx, w); err == nil && !p.CameFromHelm() {
		return nil
	}
	return []string{fmt.Sprintf("Helm's result will mislead: `helm upgrade` and `helm status` can report success, although %s no longer runs.", x.subject.FromVersion)}
}

// listSiblings returns the other workloads in the namespace whose templates came from the same Helm release.
func (x *executor) listSiblings(ctx context.Context, subject workload.Workload) (siblings []helmupgrade.Part, _ error) {
	own := helmupgrade.ReleaseOf(subject)
	for _, kind := range []workload.Kind{workload.Deployment, workload.StatefulSet, workload.DaemonSet, workload.ArgoRollout} {
		objects, err := x.listVisible(ctx, kind.Resource, helmupgrade.Selector)
		if err != nil {
			return nil, err
		}
		for _, object := range objects {
			w := workload.Workload{Kind: kind, Unstructured: &object}
			if w.ID() != subject.ID() && helmupgrade.TemplateWrite(w).Release == own {
				siblings = append(siblings, helmupgrade.Part{Workload: w})
			}
		}
	}
	var reads errgroup.Group
	reads.SetLimit(maxParallelReads)
	for i, p := range siblings {
		reads.Go(func() (err error) {
			siblings[i], err = x.readPart(ctx, p.Workload)
			return err
		})
	}
	return siblings, reads.Wait()
}

// listVisible returns nothing for a kind that isn't installed, or that Bakewatch may not list.
func (x *executor) listVisible(ctx context.Context, resource schema.GroupVersionResource, selector string) ([]unstructured.Unstructured, error) {
	list, err := x.Client.Resource(resource).Namespace(x.namespace).List(ctx, metav1.ListOptions{LabelSelector: selector})
	switch {
	case apierrors.IsForbidden(err), apierrors.IsNotFound(err):
		return nil, nil
	case err != nil:
		return nil, classifyReadError(err)
	}
	return list.Items, nil
}
