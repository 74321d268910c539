package undo

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/yaml"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

func parse[T any](t *testing.T, format string, args ...any) (value T) {
	t.Helper()
	if err := yaml.Unmarshal(fmt.Appendf(nil, format, args...), &value); err != nil {
		t.Fatal(err)
	}
	return value
}

func TestFieldsGoBackToWhoWillWriteThemNext(t *testing.T) {
	entry := func(manager, operation, spec, container string) string {
		return fmt.Sprintf(`{manager: %s, operation: %s, fieldsV1: {"f:spec": {%s "f:containers": {'k:{"name":"app"}': {%s}}}}},`, manager, operation, spec, container)
	}
	const image, debug = `"f:image": {}`, `"f:env": {'k:{"name":"DEBUG"}': {%q: {}}}`
	for name, c := range map[string]struct{ before, taken, heir string }{
		"an image that was set by hand":   {entry("kubectl-set", "Update", "", image), image, "helm"},
		"an image that another applies":   {entry("updater", "Apply", "", image), image, "updater"},
		"beside another that applies":     {entry("tuner", "Apply", "", `".": {}, "f:resources": {}`), image, "helm"},
		"a variable that was set by hand": {entry("kubectl-set", "Update", "", fmt.Sprintf(debug, ".")), fmt.Sprintf(debug, "f:value"), "kubectl-set"},
	} {
		now := parse[Owners](t, "[%s%s]", entry("helm", "Apply", `"f:selector": {},`, `".": {}`), entry("bakewatch", "Update", "", c.taken))
		after, taken := HandBack(now, parse[Owners](t, "[%s]", c.before)), listTaken(parseOwners(now))
		var heirs string
		for _, o := range parseOwners(after) {
			if !o.fields.Intersection(taken).Empty() {
				heirs += o.Manager
			}
		}
		if heirs != c.heir || HandBack(after, nil) != nil {
			t.Errorf("%s goes to %q", name, heirs)
		}
	}
}

func TestLastAppliedGetsOnlyWhatTheRollbackChanges(t *testing.T) {
	annotations := map[string]string{lastAppliedAnnotation: `{"id": 9007199254740993, "args": ["b"], "env": [{"name": "NEW"}], "mounts": [{"name": "v", "mountPath": "/a"}]}`}
	UpdateLastApplied(annotations,
		parse[map[string]any](t, "{args: [b], policy: Always, resources: {}, env: [{name: NEW}, {name: HAND, value: b}], mounts: [{name: v, mountPath: /a}]}"),
		parse[map[string]any](t, "{args: [a], policy: Never, resources: {cpu: a}, env: [{name: OLD}, {name: HAND, value: a}], mounts: [{name: v, mountPath: /b}, {name: v, mountPath: /a}]}"))
	const want = `{"args":["a"],"env":[{"name":"OLD"}],"id":9007199254740993,"mounts":[{"mountPath":"/b","name":"v"},{"mountPath":"/a","name":"v"}],"resources":{"cpu":"a"}}` + "\n"
	if got := annotations[lastAppliedAnnotation]; got != want {
		t.Error(got)
	}
	for _, text := range []string{"", "null", "[", "{}"} {
		annotations := map[string]string{lastAppliedAnnotation: text}
		if UpdateLastApplied(annotations, map[string]any{}, map[string]any{"a": strings.Repeat("x", maxAnnotationBytes)}); annotations[lastAppliedAnnotation] != text {
			t.Errorf("%q was changed", text)
		}
	}
}

func newWorkload(t *testing.T, version, by string, at time.Time) workload.Workload {
	return workload.Workload{Unstructured: &unstructured.Unstructured{Object: parse[map[string]any](t, `{spec: {template: {spec: {image: %s, configMap: {name: settings}}}},
 metadata: {managedFields: [{manager: %s, time: %q, fieldsV1: {"f:spec": {"f:template": {}}}}]}}`, version, by, at.Format(time.RFC3339))}}
}

// play reads steps such as "60 helm v2": the second, the tool, and a version or else the ConfigMap's content.
func play(t *testing.T, steps string, padding int) (h History, live *ConfigMap) {
	w := newWorkload(t, "v0", "helm", time.Time{})
	for step := range strings.SplitSeq("0 helm a, 100 helm v1, "+steps, ", ") {
		var second int64
		var by, what, unseen string
		fmt.Sscan(step, &second, &by, &what, &unseen)
		at := time.Unix(second, 0).UTC()
		if what[0] == 'v' {
			w = newWorkload(t, what, by, at)
		} else {
			live = parse[*ConfigMap](t, `{data: {key: %s}, metadata: {name: settings, managedFields: [{manager: %s, time: %q, fieldsV1: {"f:data": {"f:key": {}}}}]}}`, what, by, at.Format(time.RFC3339))
			live.Data["padding"] = strings.Repeat("x", padding)
		}
		if unseen == "" {
			h.Observe(w, []*ConfigMap{live}, at)
			stored, _ := json.Marshal(h)
			h = History{}
			json.Unmarshal(stored, &h)
		}
	}
	return h, live
}

func TestOnlyTheBadReleasesOwnEditCanBeUndone(t *testing.T) {
	for steps, want := range map[string]string{
		"999 helm b, 1000 helm v2":                            "a",
		"999 helm b unseen, 1000 helm v2":                     "a",
		"1000 helm v2, 1001 helm b":                           "a",
		"101 helm b, 103 helm v2":                             "a",
		"990 kubectl b, 1000 kubectl-set v2":                  "a",
		"990 hand b, 999 helm c, 1000 helm v2":                "b",
		"999 helm b, 1000 helm v2, 1100 bakewatch v1":         "a",
		"500 helm b, 1000 helm v2":                            "",
		"500 helm b unseen, 1000 helm v2":                     "",
		"999 hand b, 1000 helm v2":                            "",
		"1000 helm v2, 1001 hand b":                           "",
		"1000 helm v2, 1030 helm b":                           "",
		"101 helm b, 130 helm v2":                             "",
		"999 helm b, 1000 helm v2, 1001 helm c":               "",
		"989 helm b, 990 helm v1.1, 1000 helm v2":             "",
		"989 helm b, 990 helm v1.1, 999 helm c, 1000 helm v2": "",
		"999 helm b, 1000 kubectl-set v2 unseen, 1001 hand c": "",
	} {
		h, live := play(t, steps, 0)
		got, past := "", h.Find("settings", newWorkload(t, "v1", "x", time.Time{}).Template(), newWorkload(t, "v2", "x", time.Time{}).Template())
		if past.Brought == live.Hash() {
			got = past.Last.Data["key"]
		}
		if got != want {
			t.Errorf("%s: restores %q, want %q", steps, got, want)
		}
	}
}

func TestHistoryKeepsTheNewestCopiesWithinItsLimits(t *testing.T) {
	h, _ := play(t, "200 helm b, 200 helm v2, 300 helm c, 300 helm v3, 400 helm d", MaxRevisionBytes-1000)
	kept := map[string]bool{}
	for _, c := range h.Copies {
		kept[c.Data["key"]] = true
	}
	if !reflect.DeepEqual(kept, map[string]bool{"b": true, "c": true, "d": true}) {
		t.Errorf("kept %v", kept)
	}
	if h, _ = play(t, "200 helm b", MaxRevisionBytes); len(h.Copies) > 0 {
		t.Error("kept a copy that is too large")
	}
	if h, _ = play(t, strings.Repeat("200 helm v2, 200 helm v3, ", maxReleases)+"300 helm b", 0); len(h.Releases) != maxReleases {
		t.Errorf("kept %d releases", len(h.Releases))
	}
}
