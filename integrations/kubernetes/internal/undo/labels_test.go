package undo

import (
	"fmt"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

func TestOnlyLabelsThatNameTheReleaseGoBack(t *testing.T) {
	deployed := func(tag, chart string) workload.Workload {
		const text = `{"kind": "Deployment", "metadata": {
			"labels": {"version": "v%s", "helm.sh/chart": "shop-%s", "batch": "%[2]s", "shard": "2", "schema-version": "12"},
			"annotations": {"kubernetes.io/change-cause": "chart %[2]s", "deployment.kubernetes.io/revision": "%[1]s"}},
			"spec": {"template": {"metadata": {"labels": {"batch": "%[2]s"}}, "spec": {"containers": [{"image": "shop:%[1]s"}]}}}}`
		w := workload.Workload{Unstructured: &unstructured.Unstructured{}}
		if err := w.UnmarshalJSON(fmt.Appendf(nil, text, tag, chart)); err != nil {
			t.Fatal(err)
		}
		return w
	}
	var history History
	good, bad := deployed("1", "0.7"), deployed("2", "0.8")
	for _, want := range []string{"map[batch:0.7 version:v1]", "map[batch:0.7 helm.sh/chart:shop-0.7 version:v1]"} {
		labels, annotations := history.Relabel(bad, workload.Revision{Unstructured: good.Unstructured, Template: good.Template()}, "")
		if fmt.Sprint(labels) != want || fmt.Sprint(annotations) != "map[kubernetes.io/change-cause:chart 0.7]" {
			t.Errorf("want %s, got %v and %v", want, labels, annotations)
		}
		history.Observe(good, nil, time.Time{})
		history.Observe(bad, nil, time.Time{})
	}
}
