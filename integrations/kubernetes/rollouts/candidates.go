package rollouts

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/tools/pager"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/argo"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/internal/planorigin"
	"github.com/bakewatch/bakewatch/rules"
)

// Candidate is a workload for which a plan may be derived. It doesn't change once it is handed over.
type Candidate struct {
	workload.ID
	CreatedAt int64             `json:"created_at"` // Unix time
	Labels    map[string]string `json:"labels,omitempty"`
	// These are the annotations bakewatch.dev/….
	Watch      string `json:"watch,omitempty"`
	Template   string `json:"template,omitempty"`
	Reversible string `json:"reversible,omitempty"`
	Release    string `json:"release,omitempty"`
	// Annotations has the rest of them.
	Annotations planorigin.Annotations `json:"annotations,omitzero"`

	WorkloadRef workload.ID  `json:"workload_ref,omitzero"`
	IsPrimary   bool         `json:"primary,omitempty"`  // Flagger's copy of another workload
	FileLane    rules.LaneID `json:"file_lane,omitzero"` // if it has a plan file
	Obstacle    string       `json:"obstacle,omitempty"` // why it can have no plan
	// FloatingImage is its image, if that has no tag or digest.
	FloatingImage string `json:"floating_image,omitempty"`
}

// Deriver gives plans to the workloads that have no plan file.
type Deriver interface {
	// LaneOf is zero for a workload that isn't selected.
	LaneOf(Candidate) rules.LaneID
	// Update returns once the plans are in force, with the workload of each. Only those that are gone lose theirs.
	Update(all []Candidate, isGone func(workload.ID) bool) map[rules.LaneID]workload.ID
}

// deniesReversal takes nonsense for false, as in events.
func deniesReversal(annotation string) bool { return annotation != "" && annotation != "true" }

var ownImage = regexp.MustCompile(`(^|/)bakewatch([:@][^/]*)?$`)

func newCandidate(w workload.Workload) *Candidate {
	annotations := readAnnotations(w)
	annotation := func(name string) string { return fmt.Sprintf("%.128s", annotations[name]) }
	return &Candidate{
		ID: w.ID(), CreatedAt: w.GetCreationTimestamp().Unix(), Labels: w.GetLabels(), WorkloadRef: argo.WorkloadRef(w),
		Watch: annotation("bakewatch.dev/watch"), Template: annotation("bakewatch.dev/template"), Reversible: annotation(workload.ReversibleAnnotation),
		Release: annotation("bakewatch.dev/release"), Annotations: toPlanAnnotations(annotations),
		IsPrimary: slices.ContainsFunc(w.GetOwnerReferences(), func(o metav1.OwnerReference) bool { return o.Kind == "Canary" }),
	}
}

func isBakewatch(w workload.Workload) bool {
	containers, _, _ := unstructured.NestedSlice(w.Template(), "spec", "containers")
	return w.GetLabels()["app.kubernetes.io/name"] == "bakewatch" || slices.ContainsFunc(containers, func(container any) bool {
		fields, _ := container.(map[string]any)
		return ownImage.MatchString(fmt.Sprint(fields["image"]))
	})
}

// matchLane prefers a plan file to a derived plan.
func (c Config) matchLane(w workload.Workload) laneMatch {
	m, own := c.matchPlanFile(w), newCandidate(w)
	m.candidate, own.FileLane = own, m.lane
	if c.Deriver == nil || own.IsPrimary || m.hasLane() {
		own.Labels = nil // they aren't needed
		return m
	}
	lane := c.Deriver.LaneOf(*own)
	i := slices.IndexFunc(c.Plans, func(p Plan) bool {
		isNamed := p.Workload.Namespace == own.Namespace && p.Workload.Name == own.Name
		return p.CoversEnvironment(lane.Environment) && (isNamed || p.Workload == workload.ID{} && (p.Service == own.Name || p.Service == lane.Service))
	})
	switch {
	case lane == rules.LaneID{}:
		own.Labels = nil
	case i >= 0 && c.Plans[i].Service == lane.Service && c.Plans[i].Workload.Name == "":
		m.lane, own.FileLane = lane, lane
	case i >= 0: // a label must not swap the file for a template
		own.Obstacle = cmp.Or(m.mismatchReason, c.Plans[i].File+" doesn't follow it")
	case isBakewatch(w):
		own.Obstacle = "Bakewatch doesn't roll itself back"
	default:
		m.lane, m.mismatchReason, m.isDerived = lane, "", true
	}
	return m
}

// describe returns the zero Candidate for nil.
func (s *snapshot) describe() Candidate {
	if s == nil || s.candidate == nil {
		return Candidate{}
	}
	c := *s.candidate
	if s.versionErr != nil && c.WorkloadRef.Name == "" {
		c.Obstacle = s.versionErr.Error()
	}
	if s.version.HasFloatingImage() {
		c.FloatingImage = fmt.Sprintf("%.256s", s.version.Image)
	}
	return c
}

func (a *announcer) lookUp(id workload.ID) *snapshot {
	for _, in := range a.informers {
		if found, exists, _ := in.snapshots.GetByKey(id.Namespace + "/" + id.Name); exists && in.kind.Name == id.Kind {
			return asSnapshot(found)
		}
	}
	return nil
}

// markIrreversible also keeps later rollbacks from going back past this version.
func (a *announcer) markIrreversible(event *rules.Deployment, s *snapshot) {
	if c := s.describe(); deniesReversal(c.Reversible) || deniesReversal(a.lookUp(c.WorkloadRef).describe().Reversible) {
		event.IsReversible = new(false)
	}
}

// maxAnnotationDelay is how long after a rollout a new annotation is about that one. Later, it prepares the next.
const maxAnnotationDelay = 24 * time.Hour

// repeatIfMarkedSince returns the last event with the mark, if the annotation has come after it, or nil.
func (a *announcer) repeatIfMarkedSince(r record, s *snapshot) *rules.Deployment {
	if r.Unmarked == nil || r.Unmarked.Version != r.Version || a.Now().Sub(r.LastEventAt) > maxAnnotationDelay {
		return nil
	}
	repeat := *r.Unmarked
	a.markIrreversible(&repeat, s)
	if repeat.IsReversible == nil {
		return nil
	}
	return &repeat
}

// nameIfUnmarked keeps what a lane needs to see a repeat.
func nameIfUnmarked(d rules.Deployment) *rules.Deployment {
	if d.IsReversible != nil || d.Step == rules.DeploymentRolledBackToVersion {
		return nil
	}
	return &rules.Deployment{
		EventID: d.EventID, Service: d.Service, Environment: d.Environment, Version: d.Version, Strategy: d.Strategy,
		Step: d.Step, StageName: d.StageName, FailureStatus: d.FailureStatus, OccurredAt: d.OccurredAt,
	}
}

// noteChange has the plans derived again soon, also if the workload has no lane. Nil is a workload that doesn't exist.
func (a *announcer) noteChange(before, after any) {
	if a.Deriver != nil && !reflect.DeepEqual(asSnapshot(before).describe(), asSnapshot(after).describe()) {
		a.arePlansCurrent.Store(false)
		a.changedLanes.AddAfter(rules.LaneID{}, time.Second)
	}
}

// keepPlanned leaves out the snapshots that have got no plan. Plans are derived from these very snapshots, so a
// release meets the annotations that came with it.
func (a *announcer) keepPlanned(found []any) []any {
	if a.Deriver == nil {
		return found
	}
	isNews := func(s any) bool {
		return !reflect.DeepEqual(asSnapshot(s).describe(), a.candidates[asSnapshot(s).id()])
	}
	if !a.arePlansCurrent.Swap(true) || slices.ContainsFunc(found, isNews) {
		a.derivePlans(found)
	}
	return slices.DeleteFunc(found, func(object any) bool {
		s := asSnapshot(object)
		return !s.hasLane() || s.isDerived && a.derived[s.lane] != s.id()
	})
}

func (a *announcer) derivePlans(pinned []any) {
	var all []any
	for _, in := range a.informers {
		all = append(all, in.snapshots.List()...)
	}
	a.candidates = map[workload.ID]Candidate{}
	for _, object := range append(all, pinned...) {
		if c := asSnapshot(object).describe(); c.Name != "" {
			a.candidates[c.ID] = c
		}
	}
	before := a.derived
	a.derived = a.Deriver.Update(slices.Collect(maps.Values(a.candidates)), func(id workload.ID) bool {
		return slices.ContainsFunc(a.informers, func(in *informer) bool { return in.knowsAsDeleted(id) })
	})
	for _, lanes := range []map[rules.LaneID]workload.ID{before, a.derived} {
		for lane := range lanes {
			if before[lane] != a.derived[lane] {
				a.changedLanes.Add(lane)
			}
		}
	}
}

// hasLostPlan is for a lane without a workload. Its watch must end, because it would miss the next release.
func (a *announcer) hasLostPlan(lane rules.LaneID, last workload.ID) bool {
	return lane.Service == last.Name+"."+last.Namespace && a.lookUp(last) != nil
}

// ListCandidates reads the workloads once. It needs Source, Client, Plans, ResolveAliases and Deriver. If a right is
// missing, it returns the rest with the error.
func ListCandidates(ctx context.Context, c Config) (all []Candidate, forbidden error) {
	for _, namespace := range c.namespaces() {
		for _, kind := range []workload.Kind{workload.Deployment, workload.StatefulSet, workload.DaemonSet, workload.ArgoRollout} {
			err := pager.New(func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
				return c.Client.Resource(kind.Resource).Namespace(namespace).List(ctx, options)
			}).EachListItem(ctx, metav1.ListOptions{}, func(object runtime.Object) error {
				w := workload.Workload{Kind: kind, Unstructured: object.(*unstructured.Unstructured)}
				all = append(all, newSnapshot(w, c.matchLane(w)).describe())
				return nil
			})
			if apierrors.IsForbidden(err) {
				forbidden = cmp.Or(forbidden, err)
			} else if err != nil && (kind != workload.ArgoRollout || !apierrors.IsNotFound(err)) {
				return all, err
			}
		}
	}
	return all, forbidden
}
