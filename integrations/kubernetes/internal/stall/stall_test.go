package stall

import (
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/yaml"
)

var start = time.Date(2026, 3, 1, 9, 0, 0, 0, time.UTC)

func parse(text string) *unstructured.Unstructured {
	object := &unstructured.Unstructured{}
	if err := yaml.Unmarshal([]byte(text), &object.Object); err != nil {
		panic(err)
	}
	return object
}

func ofContainer(pod, fields string) Cause {
	return OfPod(parse("metadata: {name: " + pod + "}\nstatus: {containerStatuses: [{name: app, " + fields + "}]}"))
}

func TestEachCauseIsToldAfterItsOwnWait(t *testing.T) {
	const crashed = "state: {waiting: {reason: CrashLoopBackOff}}, lastState: {terminated: {reason: OOMKilled, exitCode: 137, message: hunter2}}"
	mount := *parse("reason: FailedMount\nmessage: no settings\nlastTimestamp: '2026-03-01T09:00:01Z'")
	pull := *parse("reason: Pulling\nlastTimestamp: '2026-03-01T09:00:02Z'")
	for name, c := range map[string]struct {
		cause Cause
		text  string
		after time.Duration // 0: never
	}{
		"a missing image":     {ofContainer("a", "state: {waiting: {reason: ErrImagePull, message: gone}}"), "Pod a can't start: ErrImagePull: gone.", 45 * time.Second},
		"a missing ConfigMap": {OfPod(parse("status: {initContainerStatuses: [state: {waiting: {reason: CreateContainerConfigError}}]}")), "ConfigError.", 45 * time.Second},
		"a missing volume":    {OfEvents([]unstructured.Unstructured{mount}), "no settings.", 45 * time.Second},
		"a crash loop":        {ofContainer("a", "restartCount: 2, "+crashed), "OOMKilled: container app exited with code 137.", 10 * time.Second},
		"full nodes":          {OfPod(parse("status: {conditions: [{type: PodScheduled, status: 'False', message: no CPU}]}")), "no CPU.", 2 * time.Minute},
		"a quota":             {OfReplicaSet(parse("status: {conditions: [{type: ReplicaFailure, reason: FailedCreate, message: quota}]}")), "quota.", time.Minute},

		"two crashes":             {cause: ofContainer("a", "restartCount: 1, "+crashed)},
		"running after crashes":   {cause: ofContainer("a", "restartCount: 3, state: {running: {}}, lastState: {terminated: {exitCode: 1}}")},
		"a slow start":            {cause: ofContainer("a", "state: {waiting: {reason: ContainerCreating}}")},
		"a volume that came late": {cause: OfEvents([]unstructured.Unstructured{pull, mount})},
	} {
		var tracker Tracker
		var after time.Duration
		for age := time.Duration(0); age < 10*time.Minute && after == 0; age += time.Second {
			if _, hasLasted := tracker.Observe([]Cause{{}, c.cause}, start.Add(age)); hasLasted {
				after = age
			}
		}
		if after != c.after || !strings.HasSuffix(c.cause.Text, c.text) {
			t.Errorf("%s: got %q after %s", name, c.cause.Text, after)
		}
	}
}

func TestHiccupsDoNotAddUp(t *testing.T) {
	const fails, backsOff = "state: {waiting: {reason: ErrImagePull}}", "state: {waiting: {reason: ImagePullBackOff}}"
	causes := []Cause{ofContainer("a", fails), {}, ofContainer("a", fails), ofContainer("b", fails), ofContainer("b", backsOff), ofContainer("b", fails)}
	var tracker Tracker
	for i, cause := range causes {
		got, hasLasted := tracker.Observe([]Cause{cause}, start.Add(time.Duration(i)*30*time.Second))
		if isLast := i == len(causes)-1; got != cause || hasLasted != isLast {
			t.Errorf("look %d: got %q, %t", i, got.Text, hasLasted)
		}
	}
}
