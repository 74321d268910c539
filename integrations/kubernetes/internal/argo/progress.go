package argo

import (
	"cmp"
	"fmt"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/rules"
)

// Progress is where a Rollout is on its way to promotion. It is zero while the status is about an earlier template.
type Progress struct {
	Hash       string `json:"hash"` // Argo's name for the pod template
	StableHash string `json:"stable,omitempty"`
	Revision   string `json:"revision,omitempty"` // a template that comes back gets a new one
	Step       int64  `json:"step,omitempty"`
	Stage      string `json:"stage,omitempty"`
	Analysis   string `json:"analysis,omitempty"` // the AnalysisRun of the step
	IsAborted  bool   `json:"aborted,omitempty"`
}

// Strategy returns the strategy of a Rollout.
func Strategy(w workload.Workload) rules.DeploymentStrategy {
	if text(w, "spec", "strategy", "blueGreen", "activeService") != "" {
		return rules.StrategyBlueGreen
	}
	return rules.StrategyCanary
}

// ReadProgress reads a Rollout's status.
func ReadProgress(w workload.Workload) Progress {
	if !w.IsStatusCurrent() {
		return Progress{}
	}
	p := Progress{
		Hash: text(w, "status", "currentPodHash"), StableHash: text(w, "status", "stableRS"),
		Revision: w.GetAnnotations()["rollout.argoproj.io/revision"], IsAborted: w.IsAborted(),
	}
	isPaused, _, _ := unstructured.NestedBool(w.Object, "status", "controllerPause")
	switch preview := text(w, "status", "blueGreen", "prePromotionAnalysisRunStatus", "name"); {
	case !p.AwaitsPromotion():
	case Strategy(w) == rules.StrategyCanary:
		p.Step, _, _ = unstructured.NestedInt64(w.Object, "status", "currentStepIndex")
		p.Stage, p.Analysis = canaryStage(w, p.Step), text(w, "status", "canary", "currentStepAnalysisRunStatus", "name")
	case text(w, "status", "blueGreen", "activeSelector") == p.Hash:
		p.Step, p.Stage, p.Analysis = 1, "100%", text(w, "status", "blueGreen", "postPromotionAnalysisRunStatus", "name")
	case isPaused || preview != "":
		p.Stage, p.Analysis = "0%", preview // no traffic is due
	}
	return p
}

// canaryStage names the last weight that was reached. An analysis before the first weight needs a stage too.
func canaryStage(w workload.Workload, current int64) (stage string) {
	steps, _, _ := unstructured.NestedSlice(w.Object, "spec", "strategy", "canary", "steps")
	for i := range min(current+1, int64(len(steps))) {
		switch step, _ := steps[i].(map[string]any); {
		case step["setWeight"] != nil && i < current:
			stage = fmt.Sprint(step["setWeight"], "%")
		case step["analysis"] != nil:
			stage = cmp.Or(stage, "0%")
		}
	}
	return stage
}

// AwaitsPromotion reports whether another template is the stable one.
func (p Progress) AwaitsPromotion() bool { return p.StableHash != "" && p.StableHash != p.Hash }

// StartedOverSince finds a retry whose abort wasn't seen. Argo doesn't count attempts.
func (p Progress) StartedOverSince(before Progress) bool {
	hasNewAnalysis := p.Step == before.Step && p.Analysis != before.Analysis && p.Analysis != "" && before.Analysis != ""
	return p.AwaitsPromotion() && (p.Revision != before.Revision || p.Step < before.Step || hasNewAnalysis)
}
