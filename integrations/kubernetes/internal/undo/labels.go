package undo

import (
	"maps"
	"regexp"
	"strings"

	"k8s.io/apimachinery/pkg/api/validate/content"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

var versionKey = regexp.MustCompile(`(?i)(version|tag|chart|commit|sha|build|image|change-cause)$`)

// VersionMetadata returns the labels or annotations that name a release.
func VersionMetadata(all map[string]string) map[string]string {
	all = maps.Clone(all)
	maps.DeleteFunc(all, func(key, _ string) bool { return !versionKey.MatchString(key) })
	return all
}

// Relabel returns the workload's own labels and annotations that named the target differently. While they name the
// bad version, Argo CD calls the workload OutOfSync even after a revert.
func (h *History) Relabel(w workload.Workload, target workload.Revision, container string) (labels, annotations map[string]string) {
	var recorded map[string]string
	for _, r := range h.Releases {
		if r.Configuration == target.Template.Hash() {
			recorded = r.Labels
		}
	}
	bad, _ := w.Version(container)
	good, _ := w.VersionOf(target.Template, container)
	from, to := strings.TrimPrefix(bad.Name, "v"), strings.TrimPrefix(good.Name, "v")
	restore := func(part string, live, known map[string]string) map[string]string {
		ofBadPods, _, _ := unstructured.NestedStringMap(w.Template(), "metadata", part)
		ofGoodPods, _, _ := unstructured.NestedStringMap(target.Template, "metadata", part)
		old := map[string]string{}
		for key, value := range live {
			switch prefix, endsInVersion := strings.CutSuffix(value, from); {
			case ofBadPods[key] == value && ofGoodPods[key] != "":
				old[key] = ofGoodPods[key]
			case !versionKey.MatchString(key):
			case known[key] != "" && !strings.HasPrefix(known[key], "Bakewatch: "):
				old[key] = known[key]
			case endsInVersion && from != "" && strings.TrimRight(prefix, "0123456789.") == prefix:
				old[key] = prefix + to
			}
		}
		maps.DeleteFunc(old, func(key, value string) bool {
			return value == live[key] || part == "labels" && len(content.IsLabelValue(value)) > 0
		})
		return old
	}
	// Controllers copy a workload's annotations to its revisions, but not its labels.
	return restore("labels", w.GetLabels(), recorded), restore("annotations", w.GetAnnotations(), target.GetAnnotations())
}
