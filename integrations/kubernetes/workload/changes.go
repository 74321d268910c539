package workload

import (
	"fmt"
	"strings"
	"time"
)

// LastTemplateChange returns the field manager that wrote last, of those that own a part of the pod template.
// It is a guess: the time is that of the manager's last write to any field, and removing a field leaves no trace.
func (w Workload) LastTemplateChange() (manager string, at time.Time) {
	var rolledBackAt time.Time // a rollback hands the template's fields back, and keeps only its annotations
	for _, entry := range field[[]any](w.Object, "metadata", "managedFields") {
		if field[string](entry, "manager") == "rollouts-controller" { // it only adds empty fields
			continue
		}
		owned := field[map[string]any](entry, "fieldsV1", "f:spec", "f:template")
		wroteAt, _ := time.Parse(time.RFC3339, field[string](entry, "time"))
		if owned != nil && (wroteAt.After(at) || wroteAt.Equal(at) && strings.Contains(fmt.Sprint(owned), "f:image:")) {
			manager, at = field[string](entry, "manager"), wroteAt
		}
		if field[string](entry, "manager") == FieldManager && field[string](entry, "subresource") == "" {
			rolledBackAt = wroteAt
		}
	}
	if !rolledBackAt.IsZero() && !rolledBackAt.Before(at) && w.GetAnnotations()[RollbackHashAnnotation] == w.Template().hash() {
		return FieldManager, rolledBackAt
	}
	return manager, at
}

// Hash returns what a Version has as its Configuration.
func (t Template) Hash() string { return t.hash() }

// LastProgressUpdate returns when a Deployment last made progress or missed its deadline.
func (w Workload) LastProgressUpdate() (at time.Time) {
	for _, condition := range field[[]any](w.Object, "status", "conditions") {
		if field[string](condition, "type") == "Progressing" {
			at, _ = time.Parse(time.RFC3339, field[string](condition, "lastUpdateTime"))
		}
	}
	return at
}

// IsMostlyDown reports whether fewer than half of the pods are available.
func (w Workload) IsMostlyDown() bool {
	pods := w.countPods()
	return w.IsStatusCurrent() && 2*pods.available < pods.desired
}

// HasOutdatedPods reports whether pods of an earlier template may still run.
func (w Workload) HasOutdatedPods() bool {
	pods := w.countPods()
	return !w.IsStatusCurrent() || pods.total > pods.updated
}

// HasZeroReplicas is true as soon as the workload is scaled to 0, before its controller has seen that.
func (w Workload) HasZeroReplicas() bool { return field[any](w.Object, "spec", "replicas") == int64(0) }
