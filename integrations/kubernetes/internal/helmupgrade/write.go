// Package helmupgrade works out what one `helm upgrade` changed from the traces on the objects: annotations, managed
// fields and revisions. It needs none of Helm's Secrets, and does no IO.
package helmupgrade

import (
	"cmp"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

// Selector matches what Helm has installed, except for hooks.
const Selector = "app.kubernetes.io/managed-by=Helm"

// Release names a Helm release.
type Release struct {
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
}

// String returns a name such as "shop/store".
func (r Release) String() string { return r.Namespace + "/" + r.Name }

// ReleaseOf returns the zero Release unless Helm has installed the object, and no controller owns it.
func ReleaseOf(o metav1.Object) Release {
	annotations := o.GetAnnotations()
	r := Release{cmp.Or(annotations["meta.helm.sh/release-namespace"], o.GetNamespace()), annotations["meta.helm.sh/release-name"]}
	isValid := len(validation.IsDNS1123Subdomain(r.Name)) == 0 && len(validation.IsDNS1123Label(r.Namespace)) == 0 // they go into commands
	if !isValid || hasController(o) {
		return Release{}
	}
	return r
}

// hasController reports whether an operator, a Kustomization or Argo CD owns the object.
func hasController(o metav1.Object) bool {
	labels := o.GetLabels()
	return metav1.GetControllerOf(o) != nil || cmp.Or(
		labels["kustomize.toolkit.fluxcd.io/name"],
		labels["argocd.argoproj.io/instance"], o.GetAnnotations()["argocd.argoproj.io/tracking-id"],
	) != ""
}

// isHelm leaves out the operators that are built on Helm. Unlike Flux, they can't be held, and would undo a rollback.
func isHelm(fieldManager string) bool {
	return fieldManager == "helm" || fieldManager == "helm-controller" || strings.HasPrefix(fieldManager, "terraform-provider-helm")
}

// Write is a change of an object by Helm.
type Write struct {
	Release Release   `json:"release"`
	At      time.Time `json:"at"` // on the cluster's clock, in whole seconds
}

// IsZero reports whether there was no such change.
func (w Write) IsZero() bool { return w.At.IsZero() }

// LastWrite returns Helm's last change of any field.
func LastWrite(o metav1.Object) Write {
	w := Write{Release: ReleaseOf(o)}
	if w.Release != (Release{}) {
		w.At = LastWriteBy(o, isHelm)
	}
	return w
}

// TemplateWrite is like LastWrite, but zero if something else has changed the pod template since.
func TemplateWrite(w workload.Workload) Write {
	release := ReleaseOf(w)
	if release == (Release{}) {
		return Write{}
	}
	if manager, at := w.LastTemplateChange(); isHelm(manager) {
		return Write{release, at.UTC()}
	}
	return Write{}
}

// LastWriteBy returns when such a manager last changed the object, or zero.
func LastWriteBy(o metav1.Object, counts func(fieldManager string) bool) (at time.Time) {
	for _, entry := range o.GetManagedFields() {
		if counts(entry.Manager) && entry.Subresource == "" && entry.Time != nil && entry.Time.After(at) {
			at = entry.Time.UTC()
		}
	}
	return at
}

// MaxPause is the longest time between two writes of one upgrade. Helm writes all objects in a row, and runs hooks and
// waits only before and after that.
const MaxPause = 5 * time.Second

// burst is a row of writes to one release without a longer pause than MaxPause.
type burst struct {
	release     Release
	first, last time.Time
}

func findBurst(own Write, all []Write) burst {
	b := burst{own.Release, own.At, own.At}
	nearestFirst := func(x, y Write) int { return cmp.Compare(x.At.Sub(own.At).Abs(), y.At.Sub(own.At).Abs()) }
	for _, w := range slices.SortedFunc(slices.Values(all), nearestFirst) {
		switch {
		case !b.reaches(w):
		case w.At.Before(b.first):
			b.first = w.At
		case w.At.After(b.last):
			b.last = w.At
		}
	}
	return b
}

func (b burst) reaches(w Write) bool {
	return w.Release == b.release && b.first.Sub(w.At) <= MaxPause && w.At.Sub(b.last) <= MaxPause
}
