package oldpod

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/argo"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/flagger"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/undo"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

// Situation is a Deployment, with the objects of its namespace.
type Situation struct {
	Deployment                 workload.Workload
	HasCanary                  bool
	Services, Claims, Rollouts []unstructured.Unstructured
	// IsUnasked is that of the order.
	IsUnasked bool
}

// Check says why a pod of the template shouldn't run beside the Deployment's own.
func (s Situation) Check(target workload.Template) error {
	return cmp.Or(s.checkDriver(), s.checkDeployment(), s.checkUnasked(target), s.checkClaims(target), checkHostPorts(target), s.checkServices(target))
}

// CheckSettled keeps a control from taking the room that a rollout needs for its next pod.
func CheckSettled(w workload.Workload) error {
	if _, progress := w.Rollout(); w.HasOutdatedPods() {
		return fmt.Errorf("the %s is rolling out, and may need the room: %s", w, progress)
	}
	return nil
}

// decode leaves zero what it can't read.
func decode[T any](object map[string]any) (read T) {
	text, _ := json.Marshal(object)
	_ = json.Unmarshal(text, &read)
	return read
}

func (s Situation) checkDriver() error {
	if s.HasCanary || flagger.TargetOf(s.Deployment) != (workload.ID{}) {
		return fmt.Errorf("the %s is driven by Flagger", s.Deployment)
	}
	for _, rollout := range s.Rollouts {
		if argo.WorkloadRef(workload.Workload{Unstructured: &rollout}) == s.Deployment.ID() {
			return fmt.Errorf("the %s is driven by Argo Rollouts", s.Deployment)
		}
	}
	return nil
}

type deployment struct {
	Spec struct {
		Replicas int
		Strategy struct {
			Type          string
			RollingUpdate struct{ MaxSurge *intstr.IntOrString }
		}
	}
}

func (s Situation) checkDeployment() error {
	w := s.Deployment
	spec := decode[deployment](w.Object).Spec
	surge := spec.Strategy.RollingUpdate.MaxSurge.String()
	switch {
	case spec.Strategy.Type == "Recreate":
		return fmt.Errorf("the %s has the strategy Recreate, so two versions must not run together", w)
	case spec.Replicas == 1 && (surge == "0" || surge == "0%"):
		return fmt.Errorf("the %s has one replica and a maxSurge of 0, so two pods must not run together", w)
	}
	if err := w.CheckCanRollOut(); err != nil {
		return fmt.Errorf("the %w", err)
	}
	return nil
}

// checkUnasked leaves it to the plan to say that these may run beside another pod.
func (s Situation) checkUnasked(target workload.Template) error {
	type volume struct{ HostPath *struct{} }
	volumes := decode[struct{ Spec struct{ Volumes []volume } }](target).Spec.Volumes
	switch {
	case !s.IsUnasked:
	case decode[deployment](s.Deployment.Object).Spec.Replicas < 2:
		return fmt.Errorf("the %s has a single pod, which may rely on being alone", s.Deployment)
	case slices.ContainsFunc(volumes, func(v volume) bool { return v.HostPath != nil }):
		return errors.New("its pod would share a folder of its node, through hostPath")
	}
	return nil
}

// checkClaims refuses ReadWriteOnce too: on one node, both versions would write to it.
func (s Situation) checkClaims(target workload.Template) error {
	for need := range undo.ListNeeds(target) {
		if need.Kind != "PersistentVolumeClaim" {
			continue
		}
		i := slices.IndexFunc(s.Claims, func(claim unstructured.Unstructured) bool { return claim.GetName() == need.Name })
		if i < 0 {
			return fmt.Errorf("its volume claim %s is gone", need.Name)
		}
		modes, _, _ := unstructured.NestedStringSlice(s.Claims[i].Object, "spec", "accessModes")
		if !slices.Contains(modes, "ReadWriteMany") && !slices.Equal(modes, []string{"ReadOnlyMany"}) {
			return fmt.Errorf("its volume claim %s isn't meant to be shared: it is %v", need.Name, modes)
		}
	}
	return nil
}

func checkHostPorts(target workload.Template) error {
	pod := decode[podTemplate](target)
	if pod.Spec.HostNetwork || slices.ContainsFunc(pod.ports(), func(p port) bool { return p.HostPort != 0 }) {
		return errors.New("its pod would take a port of its node, through hostPort or hostNetwork")
	}
	return nil
}
