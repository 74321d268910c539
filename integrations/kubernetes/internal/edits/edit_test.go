package edits

import (
	"fmt"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/yaml"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/undo"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

func parseTemplate(t testing.TB, spec string) workload.Template {
	t.Helper()
	var template map[string]any
	if err := yaml.Unmarshal([]byte("spec: {"+spec+"}"), &template); err != nil {
		t.Fatal(err)
	}
	return template
}

func TestEditsAreThoseThatTheOldestContainerHasNotRead(t *testing.T) {
	const (
		variables = "containers: [{envFrom: [{configMapRef: {name: settings}}]}]"
		volume    = "volumes: [{name: v, configMap: {name: settings}}], containers: [{volumeMounts: [{name: v, %s}]}]"
		day       = 24 * time.Hour
	)
	restartedAt := time.Unix(1_800_000_000, 0)
	type edit struct {
		ago   time.Duration
		value string
	}
	for name, c := range map[string]struct {
		spec    string
		started []time.Duration // ago
		edits   []edit
		want    string
	}{
		"none":                  {variables, []time.Duration{day}, nil, "[]"},
		"just now":              {variables, []time.Duration{day}, []edit{{time.Second, "b"}}, "[[pool] ]"},
		"twice":                 {variables, []time.Duration{day}, []edit{{14 * time.Minute, "b"}, {time.Minute, "c"}}, "[[pool] ]"},
		"reverted":              {variables, []time.Duration{day}, []edit{{time.Hour, "b"}, {time.Minute, "a"}}, "[]"},
		"all pods have it":      {variables, []time.Duration{time.Minute}, []edit{{time.Hour, "b"}}, "[]"},
		"after the restart":     {variables, []time.Duration{day}, []edit{{-time.Minute, "b"}}, "[]"},
		"days ago":              {variables, []time.Duration{7 * day}, []edit{{3 * day, "b"}}, "3d before the restart"},
		"days ago, and now too": {variables, []time.Duration{7 * day}, []edit{{3 * day, "b"}, {time.Second, "c"}}, "3d before the restart"},
		"one pod has it":        {variables, []time.Duration{day, time.Minute}, []edit{{5 * time.Minute, "b"}}, "already read"},
		"in a volume":           {fmt.Sprintf(volume, ""), []time.Duration{day}, []edit{{5 * time.Minute, "b"}}, "from their volume"},
		"in a volume, just now": {fmt.Sprintf(volume, ""), []time.Duration{day}, []edit{{time.Second, "b"}}, "[[pool] ]"},
		"under a subPath":       {fmt.Sprintf(volume, "subPath: pool"), []time.Duration{day}, []edit{{5 * time.Minute, "b"}}, "[[pool] ]"},
	} {
		r := Rollout{Template: parseTemplate(t, c.spec), At: restartedAt, IsRestart: true}
		w := workload.Workload{Kind: workload.Deployment, Unstructured: &unstructured.Unstructured{Object: map[string]any{"spec": map[string]any{"template": map[string]any(r.Template)}}}}
		for _, e := range append([]edit{{30 * day, "a"}}, c.edits...) {
			metadata := metav1.ObjectMeta{Name: "settings", CreationTimestamp: metav1.NewTime(restartedAt.Add(-30 * day))}
			r.History.Observe(w, []*undo.ConfigMap{{ObjectMeta: metadata, Data: map[string]string{"pool": e.value, "other": "same"}}}, restartedAt.Add(-e.ago))
		}
		for _, ago := range c.started {
			r.OldStarts = append(r.OldStarts, restartedAt.Add(-ago))
		}
		var got []string
		for _, e := range r.FindEdits().Edits {
			got = append(got, fmt.Sprint(e.Keys, " ", e.Doubt))
			if r.History.Copies[e.From].Data["pool"] != "a" {
				t.Errorf("%s: it would restore %v", name, r.History.Copies[e.From].Data)
			}
		}
		if !strings.Contains(fmt.Sprint(got), c.want) {
			t.Errorf("%s: got %v, want %s", name, got, c.want)
		}
	}
}
