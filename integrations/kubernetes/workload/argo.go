package workload

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

const argoHashLabel = "rollouts-pod-template-hash"

// AwaitsPromotion reports whether an Argo Rollout has a stable revision other than its template.
func (w Workload) AwaitsPromotion() bool {
	stable := field[string](w.Object, "status", "stableRS")
	return stable != "" && stable != field[string](w.Object, "status", "currentPodHash")
}

// IsAborted reports whether an Argo Rollout was sent back to its stable revision. Its template is still the new one.
func (w Workload) IsAborted() bool {
	return w.AwaitsPromotion() && field[bool](w.Object, "status", "abort")
}

// SkipsSteps reports whether an Argo Rollout was told to promote its template without pauses and analyses.
func (w Workload) SkipsSteps() bool { return field[bool](w.Object, "status", "promoteFull") }

// IsStable reports whether an abort leads to the revision.
func (w Workload) IsStable(r Revision) bool {
	return w.AwaitsPromotion() && r.GetLabels()[argoHashLabel] == field[string](w.Object, "status", "stableRS")
}

// IsCurrent reports whether Argo Rollouts made the revision from the workload's template.
func (w Workload) IsCurrent(r Revision) bool {
	return w.Kind == ArgoRollout && w.IsStatusCurrent() && r.GetLabels()[argoHashLabel] == field[string](w.Object, "status", "currentPodHash")
}

// routesOnlyTo reports whether an Argo Rollout sends all traffic to one revision. It keeps the pods of others for a while.
func (w Workload) routesOnlyTo(hash string) bool {
	weights := field[map[string]any](w.Object, "status", "canary", "weights")
	isWeighted := field[string](weights, "stable", "podTemplateHash") == hash && field[int64](weights, "canary", "weight") == 0 && weights["verified"] != false
	return hash != "" && (isWeighted || field[string](w.Object, "status", "blueGreen", "activeSelector") == hash)
}

// TemplateAfterAbort returns the stable template once all pods that serve have it and are available, and nil until then.
func (w Workload) TemplateAfterAbort(revisions []Revision) (stable Template) {
	for _, r := range revisions {
		if w.IsStable(r) && r.AvailablePods() >= w.countPods().desired {
			stable = r.Template
		} else if field[int64](r.Object, "status", "replicas") > 0 && !w.routesOnlyTo(field[string](w.Object, "status", "stableRS")) {
			return nil
		}
	}
	return stable
}

// removeArgoAdditions removes what Argo Rollouts adds to the template of a ReplicaSet with these annotations.
func removeArgoAdditions(t Template, annotations map[string]string) {
	unstructured.RemoveNestedField(t, "metadata", "labels", argoHashLabel)
	var added map[string]map[string]string
	_ = json.Unmarshal([]byte(annotations["rollout.argoproj.io/ephemeral-metadata"]), &added) // most have none
	for labelsOrAnnotations, values := range added {
		for name := range values {
			unstructured.RemoveNestedField(t, "metadata", labelsOrAnnotations, name)
		}
	}
	antiAffinity := field[map[string]any](t["spec"], "affinity", "podAntiAffinity")
	for name, terms := range antiAffinity {
		antiAffinity[name] = slices.DeleteFunc(field[[]any](terms), func(term any) bool { return strings.Contains(fmt.Sprint(term), "key:"+argoHashLabel) })
	}
}
