package undo

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

// The kinds that go back with workloads.
var (
	ConfigMapKind = schema.GroupKind{Kind: "ConfigMap"}
	CronJobKind   = schema.GroupKind{Group: "batch", Kind: "CronJob"}
)

// Harms that only a person may accept. Each is a format for an object's name, and continues "Helm would".
const (
	Deletes             = "delete the %s"
	ChangesIrreversible = "change the %s, which is declared irreversible"
)

// Change is what the rollback of a release would do to one object, whichever tool does it.
type Change struct {
	Kind                   schema.GroupKind
	IsCreation, IsDeletion bool
}

// Harm returns a format for the object's name, or "" if such a change needs no person.
func (c Change) Harm() string {
	_, isWorkload := FindWorkloadKind(c.Kind)
	switch {
	case c.Kind == ConfigMapKind, c.Kind == CronJobKind:
		return ""
	case c.IsDeletion:
		return Deletes
	case c.IsCreation:
		return "create the %s again"
	case isWorkload:
		return ""
	}
	return "change the %s"
}

// FindWorkloadKind reports false for any other object.
func FindWorkloadKind(of schema.GroupKind) (workload.Kind, bool) {
	for _, kind := range []workload.Kind{workload.Deployment, workload.StatefulSet, workload.DaemonSet, workload.ArgoRollout} {
		if of.Kind == kind.Name && of.Group == kind.Resource.Group {
			return kind, true
		}
	}
	return workload.Kind{}, false
}

// IsIrreversible is what an object says of itself.
func IsIrreversible(o metav1.Object) bool {
	value := o.GetAnnotations()[workload.ReversibleAnnotation]
	return value != "" && value != "true"
}
