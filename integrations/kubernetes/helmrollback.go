package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/helm"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

const (
	// helmStepAnnotation tells Bakewatch's interrupted rollback from someone else's. Helm's record names no author.
	helmStepAnnotation = "bakewatch.dev/helm-rollback"

	// maxHelmPending is how long another process of Helm may take to apply a release.
	maxHelmPending = 20 * time.Second
)

// helmRollback takes the step that was ordered. Helm's history says how far it is, so it can be repeated.
type helmRollback struct {
	*executor
	release helm.Release
	step    helm.Step
	key     string
}

func (x *executor) newHelmStep(step helm.Step, key string) toolStep {
	h := helmRollback{x, helm.Release{Program: x.helm, Namespace: step.Namespace, Name: step.Name}, step, key}
	return toolStep{
		tool: "Helm", release: step.Name,
		take: func(ctx context.Context, w workload.Workload) error {
			err := h.takeStep(ctx, w)
			if err == nil {
				x.stepOutcome.note("Helm has rolled the release %s back to revision %d.", step.Name, step.To)
			}
			return err
		},

		advice: fmt.Sprintf("Check `helm history`, then finish with `%s`.", h.release.Command(step.To)),
	}
}

func (h helmRollback) takeStep(ctx context.Context, w workload.Workload) error {
	if h.helm == nil {
		return errors.New("the executor's option helm is off")
	}
	isOwn := w.GetAnnotations()[helmStepAnnotation] == h.step.String()
	for {
		newest, err := h.release.AwaitStep(ctx, h.step, maxHelmPending)
		if err != nil {
			return err
		}
		switch progress := h.step.Progress(newest); {
		case progress == helm.Done:
			return nil
		case progress == helm.NotBegun:
			err = h.begin(ctx, w)
		case progress == helm.Begun && isOwn:
			err = h.repeat(ctx, newest)
		default:
			return fmt.Errorf("it has got revision %d in the meantime, with the status %s", newest.Number, newest.Status)
		}
		if !errors.Is(err, helm.ErrOvertaken) {
			return err
		}
		isOwn = false
	}
}

// begin surveys again, because a vote can take long.
func (h helmRollback) begin(ctx context.Context, w workload.Workload) error {
	checking, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	plan, findings, err := h.planWithHelm(checking, h.release, w)
	switch {
	case plan.Current.Number > h.step.From:
		return helm.ErrOvertaken
	case err != nil:
		return err
	case plan.Target.Number != h.step.To:
		return fmt.Errorf("revision %d is no longer the one with %s", h.step.To, h.subject.TargetVersion)
	}
	if err := h.checkRisksAreAccepted(findings.Risks, h.release.NewStep(plan, findings.Risks) == h.step); err != nil {
		return err
	}
	mark := metav1.ObjectMeta{Annotations: map[string]string{helmStepAnnotation: h.step.String()}}
	if err := patchMetadata(checking, h.Client.Resource(h.kind.Resource).Namespace(h.namespace), h.name, mark); err != nil {
		return classifyWriteError(err)
	}
	return h.release.RollBack(ctx, plan, h.step.From)
}

// repeat ends a rollback whose process was killed. Its pending record would block every upgrade.
func (h helmRollback) repeat(ctx context.Context, pending helm.Record) error {
	target, err := h.release.Read(ctx, h.step.To)
	if err != nil {
		return err
	}
	bad, err := h.release.Read(ctx, h.step.From)
	if err != nil {
		return err
	}
	plan := helm.Plan{Current: bad, Target: target}
	findings, err := h.inspectHelmPlan(ctx, h.release, plan)
	switch {
	case err != nil:
		return err
	case plan.RunsHooks():
		return fmt.Errorf("revision %d is still %s, and repeating it could run its hooks twice", pending.Number, pending.Status)
	case len(findings.Risks) > 0 && h.release.NewStep(plan, findings.Risks) != h.step:
		return fmt.Errorf("revision %d is still %s, and repeating it needs a person. %s", pending.Number, pending.Status, findings.Risks[0])
	}
	// Helm compares with the pending record, so it no longer sees what the bad revision has added. The workload's own
	// step replaces the whole template, and is tried again later if it fails.
	_ = h.takeNextStep(ctx, h.key)
	h.stepOutcome.note("Helm was interrupted, so Bakewatch ran it again. Check whether anything that revision %d added is left.", h.step.From)
	return h.release.RollBack(ctx, plan, pending.Number)
}
