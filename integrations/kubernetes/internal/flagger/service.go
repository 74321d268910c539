package flagger

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/dynamic"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

// PrimarySuffix ends the names of Flagger's copies.
const PrimarySuffix = "-primary"

// Service is a Canary with its two workloads.
type Service struct {
	Canary          // zero if it may not be read
	Target, Primary workload.Workload
	// Origin is the target's template of which the primary has a copy. If that is gone, it is the copy.
	Origin workload.Template
}

// TargetOf returns the zero ID unless the object is a Canary or a primary.
func TargetOf(w workload.Workload) workload.ID {
	if w.Kind == Kind {
		ref, _, _ := unstructured.NestedStringMap(w.Object, "spec", "targetRef")
		return workload.ID{Kind: ref["kind"], Namespace: w.GetNamespace(), Name: ref["name"]}
	}
	if name, isCopy := strings.CutSuffix(w.GetName(), PrimarySuffix); isCopy && workload.ControllerOf(w.Unstructured).Kind == Kind.Name {
		return workload.ID{Kind: w.Kind.Name, Namespace: w.GetNamespace(), Name: name}
	}
	return workload.ID{}
}

// Read returns nil for a workload that is no Canary's target.
func Read(ctx context.Context, client dynamic.Interface, id workload.ID) (_ *Service, err error) {
	kind, isSupported := map[string]workload.Kind{workload.Deployment.Name: workload.Deployment, workload.DaemonSet.Name: workload.DaemonSet}[id.Kind]
	if !isSupported {
		return nil, nil
	}
	get := func(name string) (workload.Workload, error) {
		object, err := client.Resource(kind.Resource).Namespace(id.Namespace).Get(ctx, name, metav1.GetOptions{})
		return workload.Workload{Kind: kind, Unstructured: object}, err
	}
	var s Service
	if s.Primary, err = get(id.Name + PrimarySuffix); err != nil || TargetOf(s.Primary) != id {
		return nil, unlessHidden(err)
	}
	if s.Canary, err = readCanary(ctx, client, workload.ControllerOf(s.Primary.Unstructured)); err != nil {
		return nil, err
	}
	// Flagger writes its status last, so the workloads must not be older than that.
	if s.Primary, err = get(s.Primary.GetName()); err != nil {
		return nil, unlessHidden(err)
	}
	if s.Target, err = get(id.Name); err != nil {
		return nil, unlessHidden(err)
	}
	s.Origin, err = s.findOrigin(ctx, client)
	return &s, err
}

func unlessHidden(err error) error {
	if apierrors.IsNotFound(err) || apierrors.IsForbidden(err) {
		return nil
	}
	return err
}

// readCanary lists, so it needs no other right than an informer.
func readCanary(ctx context.Context, client dynamic.Interface, id workload.ID) (c Canary, _ error) {
	list, err := client.Resource(Kind.Resource).Namespace(id.Namespace).List(ctx, metav1.ListOptions{FieldSelector: "metadata.name=" + id.Name})
	if err != nil || len(list.Items) == 0 {
		return c, unlessHidden(err)
	}
	text, err := list.Items[0].MarshalJSON()
	if err == nil {
		err = json.Unmarshal(text, &c)
	}
	return c, err
}

func (s *Service) findOrigin(ctx context.Context, client dynamic.Interface) (workload.Template, error) {
	if s.HasOneTemplate() {
		return s.Target.Template(), nil
	}
	list, err := client.Resource(s.Target.Kind.RevisionResource).Namespace(s.Target.GetNamespace()).List(ctx, metav1.ListOptions{LabelSelector: s.Target.LabelSelector()})
	if err != nil {
		return nil, err
	}
	for _, r := range s.Target.Revisions(list.Items) {
		if IsCopy(s.Primary.Template(), r.Template) {
			return r.Template, nil
		}
	}
	return s.Primary.Template(), nil
}

// HasOneTemplate reports whether the primary has the target's current template.
func (s *Service) HasOneTemplate() bool { return IsCopy(s.Primary.Template(), s.Target.Template()) }

// IsCopy reports whether Flagger would make the primary's template from the target's.
func IsCopy(primary, target workload.Template) bool {
	return isCopy("", map[string]any(primary), map[string]any(target))
}

var (
	uncopiedFields = []string{"flagger-id", workload.FlaggerStopSelector, "kubectl.kubernetes.io/restartedAt"}
	literalFields  = []string{"value", "image", "command", "args"} // never get the suffix
)

func isCopy(field string, primary, target any) bool {
	if slices.Contains(uncopiedFields, field) || strings.Contains(field, "toolkit.fluxcd.io") {
		return true
	}
	switch target := target.(type) {
	case string:
		return primary == target || primary == target+PrimarySuffix && !slices.Contains(literalFields, field)
	case []any:
		items, _ := primary.([]any)
		return slices.EqualFunc(items, target, func(p, t any) bool { return isCopy(field, p, t) })
	}
	p, _ := primary.(map[string]any)
	t, _ := target.(map[string]any)
	both := map[string]any{}
	maps.Copy(both, p)
	maps.Copy(both, t)
	for name := range both {
		if !isCopy(name, p[name], t[name]) {
			return false
		}
	}
	return p != nil || t != nil || primary == target
}
