package kubernetes

import (
	"cmp"
	"context"
	"fmt"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/oldpod"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/stall"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/internal/control"
)

var (
	_ control.Starter = (*executor)(nil)
	_ control.Options = (*Options)(nil)
)

// CheckControlOptions returns nil: a control needs no option.
func (o *Options) CheckControlOptions() error { return nil }

// CheckControl implements control.Starter.
func (x *executor) CheckControl(ctx context.Context) error {
	s, err := x.readSituation(ctx)
	if err != nil {
		return err
	}
	target := oldpod.Target{DeploymentLabels: s.Deployment.GetLabels()}
	if x.subject.TargetVersion == "" { // today's template is the next release's target
		target.Revision = workload.Revision{Unstructured: s.Deployment.Unstructured, Template: s.Deployment.Template()}
		err = s.Check(target.Template)
	} else {
		target.Revision, err = x.findControlTarget(ctx, s)
	}
	if err != nil {
		return err
	}
	return classifyReadError(x.controlOf(control.Order{Key: "dry-run"}).DryRun(ctx, target))
}

// StartControl implements control.Starter.
func (x *executor) StartControl(ctx context.Context, o control.Order) error {
	return classifyWriteError(x.controlOf(o).Start(ctx, oldpod.Start{
		Lifetime:   o.Lifetime,
		FindTarget: func(ctx context.Context) (oldpod.Target, error) { return x.findTargetToStartNow(ctx, o) },
		ListCauses: func(ctx context.Context, sets []workload.Revision, pods []unstructured.Unstructured) []stall.Cause {
			return x.listStallCauses(ctx, workload.Workload{Kind: x.kind}, sets, pods)
		},
	}))
}

// StopControl implements control.Starter.
func (x *executor) StopControl(ctx context.Context, o control.Order) error {
	return classifyWriteError(x.controlOf(o).Stop(ctx))
}

func (x *executor) controlOf(o control.Order) oldpod.Control {
	return oldpod.Control{Client: x.Client, Namespace: x.namespace, Deployment: x.name, Key: o.Key}
}

func (x *executor) findTargetToStartNow(ctx context.Context, o control.Order) (oldpod.Target, error) {
	s, err := x.readSituation(ctx)
	if err != nil {
		return oldpod.Target{}, err
	}
	s.IsUnasked = o.IsUnasked
	target, err := x.findControlTarget(ctx, s)
	if err == nil && !x.hasVersion(s.Deployment, s.Deployment.Template(), x.subject.FromVersion) {
		err = fmt.Errorf("the %s no longer has %s", s.Deployment, x.subject.FromVersion)
	}
	return oldpod.Target{Revision: target, DeploymentLabels: s.Deployment.GetLabels()}, cmp.Or(err, oldpod.CheckSettled(s.Deployment))
}
