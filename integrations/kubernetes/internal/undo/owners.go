// Package undo works out what a rollback must write besides the pod template: the owners of fields, kubectl's last
// applied configuration, and the content of ConfigMaps. It does no IO.
package undo

import (
	"bytes"
	"cmp"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

// Owners are the managed fields of an object.
type Owners = []metav1.ManagedFieldsEntry

type owner struct {
	metav1.ManagedFieldsEntry
	fields *fieldpath.Set
}

func parseOwners(entries Owners) (owners []owner) {
	for _, entry := range entries {
		o := owner{entry, fieldpath.NewSet()}
		if entry.FieldsV1 != nil {
			text, _ := entry.FieldsV1.MarshalJSON()
			_ = o.fields.FromJSON(bytes.NewReader(text)) // the API server wrote it
		}
		owners = append(owners, o)
	}
	return owners
}

func (o owner) applies() bool     { return o.Operation == metav1.ManagedFieldsOperationApply }
func (o owner) isBakewatch() bool { return o.Manager == workload.FieldManager && o.Subresource == "" }

func (o owner) wroteAt() time.Time { return cmp.Or(o.Time, &metav1.Time{}).UTC() }

func (o owner) is(other owner) bool {
	return o.Manager == other.Manager && o.Operation == other.Operation && o.Subresource == other.Subresource && (o.applies() || o.APIVersion == other.APIVersion)
}

func (o owner) ownsPartOf(path ...string) bool {
	fields := o.fields
	for _, name := range path {
		element := fieldpath.PathElement{FieldName: &name}
		if name == path[len(path)-1] && fields.Members.Has(element) {
			return true
		}
		fields = fields.WithPrefix(element)
	}
	return !fields.Empty()
}

// rank is highest for a deployer. Only a whole manifest has the selector, and only server-side apply minds who owns a field.
func (o owner) rank() (rank int) {
	if o.ownsPartOf("spec", "selector") || o.ownsPartOf("data") || o.ownsPartOf("binaryData") {
		rank = 2
	}
	if o.applies() {
		rank++
	}
	return rank
}

// listHeirs returns the deployer first.
func listHeirs(entries Owners) []owner {
	heirs := slices.DeleteFunc(parseOwners(entries), func(o owner) bool { return o.isBakewatch() || o.Subresource != "" })
	slices.SortStableFunc(heirs, func(a, b owner) int { return cmp.Or(b.rank()-a.rank(), b.wroteAt().Compare(a.wroteAt())) })
	return heirs
}

// findHeir prefers who applied the field, then the owner of the variable or container that it is part of, then the deployer.
// So an image that `kubectl set image` took from Helm goes back to Helm.
func findHeir(heirs []owner, path fieldpath.Path) owner {
	for n := len(path); n > 0; n-- {
		for _, o := range heirs {
			if (path[n-1].Key != nil || n == len(path) && (o.applies() || *path[0].FieldName != "spec")) && o.fields.Has(path[:n]) {
				return o
			}
		}
	}
	return heirs[0]
}

// listTaken leaves out a rollback's own annotations, which no deployer names.
func listTaken(owners []owner) *fieldpath.Set {
	taken := fieldpath.NewSet()
	for _, o := range owners {
		o.fields.Iterate(func(path fieldpath.Path) {
			if !o.isBakewatch() {
				return
			}
			if name := path.String(); name != ".metadata.annotations" && !strings.HasPrefix(name, ".metadata.annotations.bakewatch.dev/") && !strings.HasPrefix(name, ".status") {
				taken.Insert(path.Copy())
			}
		})
	}
	return taken
}

// ListTaken names the fields that rollbacks have taken from a deployer that applies on the server.
func ListTaken(entries Owners) (names []string) {
	if IsAppliedOnServer(entries) {
		listTaken(parseOwners(entries)).Leaves().Iterate(func(path fieldpath.Path) { names = append(names, path.String()) })
	}
	return names
}

// IsDeployer reports whether a field manager has written a workload's whole manifest.
func IsDeployer(entries Owners, manager string) bool {
	return slices.ContainsFunc(parseOwners(entries), func(o owner) bool { return o.Manager == manager && o.ownsPartOf("spec", "selector") })
}

// IsAppliedOnServer reports whether the object's deployer uses server-side apply.
func IsAppliedOnServer(entries Owners) bool {
	heirs := listHeirs(entries)
	return len(heirs) > 0 && heirs[0].applies()
}

// HandBack gives the fields that rollbacks own to the deployer, whose next apply can then change or remove them.
// The owners before the rollback may be unknown. It returns nil if there is nothing to do.
func HandBack(now, before Owners) (entries Owners) {
	owners, heirs := parseOwners(now), listHeirs(slices.Concat(before, now))
	taken := listTaken(owners)
	if taken.Empty() || len(heirs) == 0 {
		return nil
	}
	taken.Iterate(func(path fieldpath.Path) {
		heir := findHeir(heirs, path)
		if !slices.ContainsFunc(owners, heir.is) {
			owners = append(owners, owner{heir.ManagedFieldsEntry, fieldpath.NewSet()})
		}
		owners[slices.IndexFunc(owners, heir.is)].fields.Insert(path.Copy())
	})
	for _, o := range owners {
		if o.isBakewatch() {
			o.fields = o.fields.Difference(taken)
		}
		text, _ := o.fields.ToJSON() // it was JSON before
		o.FieldsV1 = &metav1.FieldsV1{}
		_ = o.FieldsV1.UnmarshalJSON(text)
		entries = append(entries, o.ManagedFieldsEntry)
	}
	return entries
}
