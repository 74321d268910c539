package kubernetes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/gitops"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/helm"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/helmupgrade"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/internal/release"
)

// surveyShare of a survey's time is Helm's. If Helm hangs, what is known without it still arrives.
const surveyShare = 0.9

// helmCaveatsLifetime lets a check read a release once, not once for each of its workloads.
const helmCaveatsLifetime = 30 * time.Second

// findHelmRelease reports false without the option helm, and for what Argo CD, Flagger or an operator rolls out.
func (x *executor) findHelmRelease(ctx context.Context, w workload.Workload) (helm.Release, bool) {
	write := helmupgrade.LastWrite(w)
	if x.helm == nil || write.IsZero() || x.with.Hold == gitops.ArgoCD {
		return helm.Release{}, false
	}
	canary, err := x.readCanary(ctx)
	return helm.Release{Program: x.helm, Namespace: write.Release.Namespace, Name: write.Release.Name}, err == nil && canary.Service == nil
}

// surveyWithHelm corrects what the traces on the objects have shown with Helm's own records.
func (x *executor) surveyWithHelm(ctx context.Context, w workload.Workload, reach release.Reach) release.Reach {
	ctx, cancel := withShareOfTime(ctx, surveyShare)
	defer cancel()
	r, ok := x.findHelmRelease(ctx, w)
	if !ok {
		return reach
	}
	plan, findings, err := x.planWithHelm(ctx, r, w)
	if errors.Is(err, helm.ErrNotReleased) {
		return reach
	}
	if reach.ID == "" { // a later write has covered the traces
		write := helmupgrade.LastWrite(w)
		reach.ID, reach.Name = release.HelmID(write.Release.String(), write.At), "Helm release "+write.Release.String()
	}
	reach.Coupling = release.Joint
	if plan.Target.Number > 0 {
		reach.Others, reach.CronJobs, reach.Hooks = listOtherParts(plan, findings, w.ID()), plan.CronJobs(), plan.UpgradeHooks()
		reach.Command = r.Command(plan.Target.Number)
	}
	if errors.Is(err, helm.ErrNoTarget) {
		reach.Command = fmt.Sprintf("helm upgrade %s CHART -n %s", r.Name, r.Namespace)
	}
	if err != nil {
		reach.Obstacle = describeObstacle("Helm", r.Name, err)
		return reach
	}
	// Helm has ended, so there is nothing to leave to it.
	reach.LeftToToolUntil, reach.Risks = time.Time{}, shortenRisks(findings.Risks)
	reach.Step = r.NewStep(plan, findings.Risks).String()
	return reach
}

func (x *executor) planWithHelm(ctx context.Context, r helm.Release, w workload.Workload) (helm.Plan, helm.Findings, error) {
	has := func(name string) func(helm.Revision) bool {
		return func(revision helm.Revision) bool { return x.hasVersion(w, revision.Template(w.ID()), name) }
	}
	plan, err := r.Plan(ctx, has(x.subject.FromVersion), has(x.subject.TargetVersion))
	if plan.Target.Number == 0 {
		return plan, helm.Findings{}, err
	}
	findings, errInspect := x.inspectHelmPlan(ctx, r, plan)
	return plan, findings, cmp.Or(err, errInspect, w.CheckCanRollOut(), x.checkImageIsPinned(w, plan.Target.Template(w.ID())))
}

func (x *executor) hasVersion(w workload.Workload, t workload.Template, name string) bool {
	version, err := x.versionOf(w, t)
	return err == nil && version.Name == name
}

// inspectHelmPlan also checks the rights, for lack of which Helm would stop halfway.
func (x *executor) inspectHelmPlan(ctx context.Context, r helm.Release, plan helm.Plan) (helm.Findings, error) {
	findings, err := r.Inspect(ctx, x.Client, plan)
	byNamespace := map[string][]right{}
	for _, needed := range findings.Rights {
		byNamespace[needed.Namespace] = append(byNamespace[needed.Namespace], right{verb: needed.Verb, resource: needed.Resource})
	}
	for _, namespace := range slices.Sorted(maps.Keys(byNamespace)) {
		there := executor{executorFactory: x.executorFactory, namespace: namespace}
		err = cmp.Or(err, there.checkRights(ctx, byNamespace[namespace]))
	}
	return findings, err
}

func listOtherParts(plan helm.Plan, findings helm.Findings, subject workload.ID) (parts []release.Workload) {
	describe := func(w workload.Workload) release.Workload { return helmupgrade.Part{Workload: w}.Describe() }
	for _, move := range plan.Moves() {
		if move.From.ID() == subject {
			continue
		}
		part := describe(move.From)
		part.To = describe(move.To).From
		if live, exists := findings.Live[move.From.ID()]; exists && describe(live).IsIrreversible {
			part.IsIrreversible = true
		}
		parts = append(parts, part)
	}
	return parts
}

func shortenRisks(risks []string) []string {
	if more := len(risks) - maxNamesInText; more > 1 {
		return append(slices.Clone(risks[:maxNamesInText]), fmt.Sprintf("There are %d more such changes.", more))
	}
	return risks
}

func (x *executor) listHelmCaveats(ctx context.Context, w workload.Workload) []string {
	r, ok := x.findHelmRelease(ctx, w)
	if !ok {
		return nil
	}
	if caveats, isKnown := x.helmCaveats.Get(r); isKnown {
		return caveats.([]string)
	}
	caveats := x.tryHelmRollback(ctx, r)
	x.helmCaveats.Set(r, caveats, helmCaveatsLifetime)
	return caveats
}

// tryHelmRollback inspects the rollback that would follow the next upgrade, whose target is today's revision.
func (x *executor) tryHelmRollback(ctx context.Context, r helm.Release) (caveats []string) {
	var findings helm.Findings
	plan, err := r.PlanTrial(ctx)
	if err == nil {
		findings, err = x.inspectHelmPlan(ctx, r, plan)
	}
	switch {
	case err != nil:
		return []string{describeObstacle("Helm", r.Name, err), "A failing workload would be rolled back alone."}
	case len(findings.Risks) > 0:
		return append([]string{fmt.Sprintf("Only a person could take the whole release %s back.", r.Name)}, shortenRisks(findings.Risks)...)
	}
	return nil
}

func withShareOfTime(ctx context.Context, share float64) (context.Context, context.CancelFunc) {
	deadline, ok := ctx.Deadline()
	if !ok {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, time.Duration(share*float64(time.Until(deadline))))
}
