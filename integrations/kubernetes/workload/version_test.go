package workload

import (
	"slices"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/yaml"
	"pgregory.net/rapid"
)

func parseObject(t *testing.T, text string) *unstructured.Unstructured {
	t.Helper()
	var object map[string]any
	if err := yaml.Unmarshal([]byte(text), &object); err != nil {
		t.Fatal(err)
	}
	return &unstructured.Unstructured{Object: object}
}

func TestVersionIsNeverGuessed(t *testing.T) {
	w := Workload{Deployment, parseObject(t, "metadata: {name: shop}")}
	for _, c := range []struct{ containers, label, container, want string }{
		{containers: "{image: 'registry:5000/shop:1.2'}", label: "0.1", want: "1.2"},
		{containers: "{image: 'shop:1.2@sha256:abc'}", want: "1.2"},
		{containers: "{image: 'shop@sha256:abc'}", label: "1.2", want: "1.2"},
		{containers: "{image: 'shop:latest@sha256:abc'}", want: "sha256:abc"},
		{containers: "{image: 'registry:5000/shop'}", want: "latest"},
		{containers: "{image: 'shop:latest'}", want: "latest"},
		{containers: "{image: 'envoy:9'}, {image: 'acme/shop:1.2'}", want: "1.2"},
		{containers: "{image: 'envoy:9'}, {name: shop, image: 'web:1.2'}", want: "1.2"},
		{containers: "{image: 'envoy:9'}, {name: app, image: 'web:1.2'}", container: "app", want: "1.2"},
		{containers: "{image: 'envoy:9'}, {name: app, image: 'web:1.2'}", want: "9-1.2"},
		{containers: "{image: 'envoy@sha256:0123456789abcdef'}, {image: web}", want: "0123456789ab-latest"},
		{containers: "{image: 'shop:1.2'}", container: "typo"},
		{},
	} {
		template := parseObject(t, "{metadata: {labels: {"+VersionLabel+": '"+c.label+"'}}, spec: {containers: ["+c.containers+"]}}")
		if got, err := w.VersionOf(template.Object, c.container); got.Name != c.want || (err != nil) != (c.want == "") {
			t.Errorf("%+v: got %q, %v", c, got.Name, err)
		}
	}
}

func TestOtherDigestOfATagIsAnotherVersion(t *testing.T) {
	v := Version{Name: "1.2", Image: "shop:1.2@sha256:abc"}
	for name, want := range map[string]bool{"v1.2": true, "sha256:abc": true, "1.2@sha256:abc": true, "1.2@sha256:def": false, "1.20": false, "": false} {
		if v.IsCalled(name) != want {
			t.Errorf("%q: want %t", name, want)
		}
	}
}

func TestConfigurationIgnoresWhatKubernetesAndArgoAdd(t *testing.T) {
	written := parseObject(t, "spec: {containers: [{image: 'shop:1', resources: {limits: {cpu: 0.5}}}]}")
	stored := readRevision(parseObject(t, `
metadata: {annotations: {rollout.argoproj.io/ephemeral-metadata: '{"labels": {"role": "stable"}}'}}
spec:
  template:
    metadata: {labels: {role: stable, rollouts-pod-template-hash: a}, annotations: {kubectl.kubernetes.io/restartedAt: now}}
    spec:
      affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{labelSelector: {matchExpressions: [{key: rollouts-pod-template-hash}]}}]}}
      containers: [{image: 'shop:1', resources: {limits: {cpu: 500m}}, terminationMessagePolicy: File}]
      securityContext: {}`))
	const inJournals = "e720db77"
	if a, b := Template(written.Object).hash(), stored.Template.hash(); a != inJournals || b != inJournals {
		t.Errorf("got %s and %s, want %s", a, b, inJournals)
	}
}

func TestEachConfigurationKeepsANameOfItsOwn(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var first FirstConfigurations
		deployed := rapid.SliceOf(rapid.StringMatching("[1-3][a-c]")).Draw(t, "deployed")
		names := make([]string, len(deployed))
		for i, d := range deployed {
			names[i], first = first.Name(Version{Name: d[:1], Configuration: d[1:]})
			if slices.Index(names, names[i]) != slices.Index(deployed, d) {
				t.Fatalf("got the names %q", names)
			}
		}
	})
}

func TestRolloutIsCompleteOnlyWithAllPodsUpdatedAndAvailable(t *testing.T) {
	for status, want := range map[string]RolloutState{
		"observedGeneration: 2, replicas: 3, updatedReplicas: 3, availableReplicas: 3": RolloutComplete,
		"observedGeneration: 1, replicas: 3, updatedReplicas: 3, availableReplicas: 3": RolloutInProgress,
		"observedGeneration: 2, replicas: 4, updatedReplicas: 3, availableReplicas: 3": RolloutInProgress,
		"observedGeneration: 2, replicas: 2, updatedReplicas: 2, availableReplicas: 2": RolloutInProgress,
		"observedGeneration: 2, replicas: 3, updatedReplicas: 3, availableReplicas: 2": RolloutInProgress,
		"observedGeneration: 2, conditions: [{reason: ProgressDeadlineExceeded}]":      RolloutFailed,
	} {
		w := Workload{Deployment, parseObject(t, "{metadata: {generation: 2}, spec: {replicas: 3}, status: {"+status+"}}")}
		if got, _ := w.Rollout(); got != want {
			t.Errorf("%s: got state %d, want %d", status, got, want)
		}
	}
}
