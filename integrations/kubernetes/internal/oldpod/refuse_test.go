package oldpod

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/yaml"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

func parse(text string) *unstructured.Unstructured {
	object := &unstructured.Unstructured{}
	if err := yaml.Unmarshal([]byte(text), &object.Object); err != nil {
		panic(err)
	}
	return object
}

// fitting has the Deployment, the old template, a Service, a claim and a Rollout.
const fitting = `
metadata: {name: web}
spec:
  replicas: 1
  selector: {matchLabels: {app: web}}
  strategy: {rollingUpdate: {maxSurge: 25%}}
  template: {metadata: {labels: {app: web, track: new}}, spec: {containers: [ports: [{name: http, containerPort: 81}, {name: grpc}]]}}
---
metadata: {labels: {app: web}}
spec: {containers: [ports: [{name: http, containerPort: 80}]], volumes: [persistentVolumeClaim: {claimName: files}]}
---
metadata: {name: front}
spec: {selector: {app: web}, ports: [{name: main, targetPort: http}]}
---
metadata: {name: files}
spec: {accessModes: [ReadWriteMany]}
---
spec: {workloadRef: {kind: Deployment, name: other}}`

const allowed = "<nil>"

func TestWhatTheSpecShowsIsRefused(t *testing.T) {
	for name, c := range map[string]struct{ old, new, want string }{
		"the usual":             {"", "", allowed},
		"an undeclared port":    {"targetPort: http", "targetPort: 9000", allowed},
		"a read-only claim":     {"ReadWriteMany", "ReadOnlyMany", allowed},
		"Recreate":              {"rollingUpdate: {maxSurge: 25%}", "type: Recreate", "Recreate"},
		"a singleton":           {"25%", "0", "one replica"},
		"no pods":               {"replicas: 1", "replicas: 0", "scaled to 0"},
		"a selector for all":    {"matchLabels: {app: web}", "matchExpressions: [{key: a, operator: DoesNotExist}]", allowed},
		"a claim for one node":  {"ReadWriteMany", "ReadWriteOnce", "[ReadWriteOnce]"},
		"a claim for one pod":   {"ReadWriteMany", "ReadWriteOncePod", "[ReadWriteOncePod]"},
		"a deleted claim":       {"claimName: files", "claimName: old", "old is gone"},
		"a port of the node":    {"containerPort: 80", "hostPort: 80", "hostPort"},
		"a renamed port":        {"targetPort: http", "targetPort: grpc", "port grpc"},
		"a renumbered port":     {"targetPort: http", "targetPort: 81", "port 81"},
		"a new label":           {"selector: {app: web}", "selector: {track: new}", "labels that the old pod lacks"},
		"another's Service":     {"selector: {app: web}", "selector: {app: db}", "no Service"},
		"no selector":           {"selector: {app: web}", "selector: {}", "no Service"},
		"a port for metrics":    {"name: main", "name: http-metrics", "no Service"},
		"a Service for metrics": {"name: front", "name: web-metrics", "no Service"},
		"a Rollout's template":  {"name: other", "name: web", "Argo Rollouts"},
		"Flagger's primary":     {"name: web", "name: web-primary, ownerReferences: [{kind: Canary, controller: true}]", "Flagger"},
	} {
		if got := checkObjects(strings.Replace(fitting, c.old, c.new, 1), false); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestOnlyTheKeyAllowsAPodBesideOneThatMayRelyOnBeingAlone(t *testing.T) {
	twoPods := strings.Replace(fitting, "replicas: 1", "replicas: 2", 1)
	for objects, want := range map[string]string{
		twoPods: allowed,
		fitting: "a single pod",
		strings.Replace(twoPods, "persistentVolumeClaim: {claimName: files}", "hostPath: {path: /data}", 1): "hostPath",
	} {
		if asked, unasked := checkObjects(objects, false), checkObjects(objects, true); asked != allowed || !strings.Contains(unasked, want) {
			t.Errorf("want %s: got %s with the key, and %s without", want, asked, unasked)
		}
	}
}

func checkObjects(texts string, isUnasked bool) string {
	var objects []unstructured.Unstructured
	for text := range strings.SplitSeq(texts, "---") {
		objects = append(objects, *parse(text))
	}
	s := Situation{
		Deployment: workload.Workload{Kind: workload.Deployment, Unstructured: &objects[0]},
		Services:   objects[2:3], Claims: objects[3:4], Rollouts: objects[4:], IsUnasked: isUnasked,
	}
	return fmt.Sprint(s.Check(objects[1].Object))
}
