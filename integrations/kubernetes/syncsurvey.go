package kubernetes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/gitops"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/argocd"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/helmupgrade"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/undo"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/internal/release"
)

// badSync is the sync of Argo CD that has replaced a rollback's target.
type badSync struct {
	client  argocd.Client
	app     argocd.Application
	subject syncedPart
	others  []syncedPart // all other workloads of the Application that Bakewatch can read
	target  workload.Revision
	at      time.Time // of the subject's change
	good    argocd.Entry
	hasGood bool
}

type syncedPart struct {
	helmupgrade.Part
	timeline undo.Timeline
}

func (p syncedPart) resource() argocd.Resource {
	return argocd.Resource{Group: p.Kind.Resource.Group, Kind: p.Kind.Name, Namespace: p.GetNamespace(), Name: p.GetName()}
}

// cameFromArgoCD also holds after a restart, which writes to the template and leaves its hash alone.
func (p syncedPart) cameFromArgoCD() bool {
	synced := argocd.Entry{DeployedAt: helmupgrade.LastWriteBy(p, argocd.IsFieldManager)}
	return !p.timeline.Last().At.After(synced.SettledAt())
}

// isUnchangedSince is also true for a part that has gone back.
func (p syncedPart) isUnchangedSince(e argocd.Entry) bool {
	return p.timeline.At(e.SettledAt()).Hash() == p.timeline.Last().Template.Hash()
}

func (p syncedPart) canGoBackTo(e argocd.Entry) bool {
	return p.cameFromArgoCD() && p.timeline.At(e.SettledAt()) != nil
}

var errNotSynced = errors.New("it didn't deploy the bad version")

func (x *executor) newArgoClient(app gitops.Ref) argocd.Client {
	return argocd.Client{Cluster: x.Client, Namespace: app.Namespace, Name: app.Name}
}

func (x *executor) readBadSync(ctx context.Context, w workload.Workload) (s badSync, _ error) {
	if x.with.Hold != gitops.ArgoCD {
		return s, errNotSynced
	}
	owner, err := x.gitOps.FindOwnerToHold(ctx, w.Unstructured, x.with.Hold)
	if err != nil || owner.Name == "" {
		return s, cmp.Or(err, errNotSynced)
	}
	s.client = x.newArgoClient(owner)
	var reads errgroup.Group
	reads.Go(func() (err error) { s.app, err = s.client.Get(ctx); return err })
	reads.Go(func() (err error) { s.subject, err = x.readSyncedPart(ctx, w); return err })
	reads.Go(func() (err error) { s.target, err = x.findTargetRevision(ctx, w); return err })
	if err := reads.Wait(); err != nil {
		return s, err
	}
	if x.hasVersion(w, w.Template(), x.subject.FromVersion) && !s.subject.cameFromArgoCD() {
		return s, errNotSynced
	}
	s.at = s.subject.timeline.LeftAt(s.target.Template.Hash())
	s.good, s.hasGood = s.app.FindEntry(s.subject.timeline, s.target.Template.Hash())
	s.others, err = x.listSyncedParts(ctx, s.app, s.subject)
	return s, err
}

func (x *executor) readSyncedPart(ctx context.Context, w workload.Workload) (syncedPart, error) {
	part, err := x.readPart(ctx, w)
	history, errHistory := x.loadHistory(ctx, w, w.Template())
	return syncedPart{part, history.Timeline(w, part.History)}, cmp.Or(err, errHistory)
}

// executorFor reads other objects of an Application, which may span namespaces.
func (x *executor) executorFor(r argocd.Resource) *executor {
	kind, _ := undo.FindWorkloadKind(r.GroupKind())
	return &executor{executorFactory: x.executorFactory, with: x.with, kind: kind, namespace: r.Namespace, name: r.Name}
}

func (x *executor) listSyncedParts(ctx context.Context, app argocd.Application, subject syncedPart) ([]syncedPart, error) {
	parts := make([]syncedPart, len(app.Status.Resources))
	var reads errgroup.Group
	reads.SetLimit(maxParallelReads)
	for i, r := range app.Status.Resources {
		other := x.executorFor(r)
		if other.kind.Name == "" || r == subject.resource() {
			continue
		}
		reads.Go(func() error {
			w, err := other.getWorkload(ctx)
			if apierrors.IsNotFound(err) || apierrors.IsForbidden(err) {
				return nil
			}
			if err == nil {
				parts[i], err = other.readSyncedPart(ctx, w)
			}
			return err
		})
	}
	err := reads.Wait()
	return slices.DeleteFunc(parts, func(p syncedPart) bool { return p.Unstructured == nil }), err
}

// surveySync returns errNotSynced for what came another way.
func (x *executor) surveySync(ctx context.Context, w workload.Workload) (release.Reach, error) {
	s, err := x.readBadSync(ctx, w)
	if err != nil {
		return release.Reach{}, err
	}
	reach := s.reach()
	cronJobs, _ := x.listVisible(ctx, cronJobResource, "") // they are only named
	for _, cronJob := range cronJobs {
		r := argocd.Resource{Group: cronJobResource.Group, Kind: cronJob.GetKind(), Namespace: x.namespace, Name: cronJob.GetName()}
		if slices.Contains(s.app.Status.Resources, r) && s.app.FindSync(s.at).Contains(helmupgrade.LastWriteBy(&cronJob, argocd.IsFieldManager)) {
			reach.CronJobs = append(reach.CronJobs, r.Name)
		}
	}
	canary, err := x.readCanary(ctx)
	if err != nil || x.with.Through == "" || canary.Service != nil {
		return reach, err
	}
	reach.Coupling = release.Joint
	if obstacle := x.checkSyncCanGoBack(s); obstacle != nil {
		reach.Obstacle = describeObstacle("Argo CD", s.app.Name, obstacle)
		return reach, nil
	}
	err = x.addSyncStep(ctx, s, &reach)
	return reach, err
}

// reach names the parts that came with the subject.
func (s badSync) reach() release.Reach {
	sync := s.app.FindSync(s.at)
	reach := release.Reach{ID: fmt.Sprintf("argocd:%s/%s@%d", s.app.Namespace, s.app.Name, s.app.NextID(s.at)), Name: s.app.String(), Hooks: s.app.ListHooks()}
	for _, p := range s.others {
		if p.cameFromArgoCD() && sync.Contains(p.timeline.Last().At) {
			reach.Others = append(reach.Others, p.Describe())
		}
		if !sync.Start.IsZero() && sync.Contains(p.GetCreationTimestamp().Time) {
			reach.Added = append(reach.Added, p.Describe())
		}
	}
	if s.hasGood {
		reach.Command = s.newStep().Command()
	}
	return reach
}

// listMoves returns the other workloads that had another template after the good sync.
func (s badSync) listMoves() []syncedPart {
	return slices.DeleteFunc(slices.Clone(s.others), func(p syncedPart) bool {
		return !p.canGoBackTo(s.good) || p.isUnchangedSince(s.good)
	})
}

func (s badSync) newStep() argocd.Step {
	step := argocd.Step{Namespace: s.app.Namespace, Name: s.app.Name, EntryID: s.good.ID}
	for _, p := range s.listMoves() {
		step.PartsUntil = max(step.PartsUntil, p.timeline.Last().At.Unix())
	}
	return step
}

// listRisks returns those that show without a dry run.
func (s badSync) listRisks() []string {
	cameEarlier := func(p syncedPart) bool { return p.timeline.Last().At.Before(s.app.FindSync(s.at).Start) }
	if s.app.HasSyncedAgain(s.at) || slices.ContainsFunc(s.listMoves(), cameEarlier) {
		return []string{fmt.Sprintf("Argo CD would undo several syncs, back to ID %d of its history.", s.good.ID)}
	}
	return nil
}

func (x *executor) checkSyncCanGoBack(s badSync) error {
	if !s.hasGood {
		return fmt.Errorf("its history has no complete sync with %s. Revert the release in Git", x.subject.TargetVersion)
	}
	return cmp.Or(s.subject.CheckCanRollOut(), x.checkImageIsPinned(s.subject.Workload, s.target.Template))
}

// addSyncStep can only name all risks once the subject is back. That takes a dry run, which would disturb auto-sync.
func (x *executor) addSyncStep(ctx context.Context, s badSync, reach *release.Reach) error {
	step, risks := s.newStep(), s.listRisks()
	step.TakesRest = s.subject.isUnchangedSince(s.good) && s.app.IsAtRest()
	reach.MayLeaveRest = !step.TakesRest
	if step.TakesRest {
		ctx, cancel := withShareOfTime(ctx, surveyShare)
		defer cancel()
		plan, err := x.planSync(ctx, s, step)
		if err != nil {
			return fmt.Errorf("asking Argo CD what differs: %w", printableError{err})
		}
		if s.client.AreOnlyLabels(ctx, s.good.Source, plan.Risky) { // they stay until the next sync
			plan, step.TakesRest = argocd.Plan{Safe: plan.Safe}, false
		}
		if len(plan.Safe)+len(plan.Risky) == 0 {
			risks = nil
		}
		risks = append(risks, plan.Risks...)
	}
	reach.Others = nil
	for _, p := range s.listMoves() {
		part := p.Describe()
		before, _ := p.VersionOf(p.timeline.At(s.good.SettledAt()), "") // a workload without a version is still a part
		part.To = before.Name
		reach.Others = append(reach.Others, part)
	}
	reach.Step, reach.Risks = step.WithRisks(risks).String(), shortenRisks(risks)
	return nil
}
