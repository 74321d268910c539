package gitops

import (
	"encoding/json"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

func deploymentText(name, container string) string {
	return fmt.Sprintf(`{apiVersion: apps/v1, kind: Deployment, metadata: {name: %s}, spec: {template: {spec: {containers: [{name: app, image: "cart:1", %s}]}}}}`, name, container)
}

func envText(name, value string) string {
	return fmt.Sprintf("env: [{name: %s, value: %q}]", name, value)
}

func TestOnlyUndoingTheBadConfigurationFixesGit(t *testing.T) {
	cart := func(container string) yamlFiles { return yamlFiles{"/cart.yaml": deploymentText("cart", container)} }
	worker := func(container string) yamlFiles {
		return yamlFiles{"/worker.yaml": deploymentText("cart-worker", container)}
	}
	overlay := func(text string) yamlFiles {
		return yamlFiles{"/kustomization.yaml": "resources: [cart.yaml, worker.yaml]\n" + text}
	}
	with := func(a, b yamlFiles) yamlFiles { a = maps.Clone(a); maps.Copy(a, b); return a }
	const patch = `patches: [{target: {name: cart}, patch: '[{op: replace, path: /spec/template/spec/containers/0/env/0/value, value: "0.3"}]'}]`
	const oldMap, newMap = "envFrom: [{configMapRef: {name: settings-2222222222}}]", "envFrom: [{configMapRef: {name: settings-4444444444}}]"
	good, bad := envText("FAIL", "0"), envText("FAIL", "0.3")
	for name, c := range map[string]struct {
		good, bad         string // the live containers
		goodData, badData map[string]string
		git               yamlFiles   // where it differs from the bad container
		unrelated, fixes  []yamlFiles // each is one commit on top of that
	}{
		"a variable": {good: good, bad: bad, fixes: []yamlFiles{cart(good), cart(envText("FAIL", "0.1")), cart("")}, unrelated: []yamlFiles{
			worker(good), cart(bad + ", tty: true"), overlay("images: [{name: cart, newTag: '2'}]"), cart(envText("FAIL", "${FAIL}")),
			cart("envFrom: [{secretRef: {name: cart}}]"), with(cart(good), overlay(patch)),
			{"/kustomization.yaml": "resources: [https://git.example/cart]"},
		}},
		"a patch":            {good: good, bad: bad, git: with(cart(good), overlay(patch)), unrelated: []yamlFiles{worker(good), cart(envText("FAIL", "1"))}, fixes: []yamlFiles{overlay("")}},
		"a removed variable": {good: good, unrelated: []yamlFiles{worker(good)}, fixes: []yamlFiles{cart(good)}},
		"a hidden value":     {good: good, bad: envText("FAIL", "2"), git: cart(envText("FAIL", "${F}") + ", args: ['2']"), unrelated: []yamlFiles{cart(envText("FAIL", "${F}"))}},
		"two swapped flags": {
			good: "args: [--a=true, --b=false]", bad: "args: [--a=false, --b=true]",
			unrelated: []yamlFiles{cart("args: [--a=true, --b=true]")}, fixes: []yamlFiles{cart("args: [--a=true, --b=false]")},
		},
		"a limit": {
			good: "resources: {limits: {cpu: '2'}, requests: {cpu: 500m}}", bad: "resources: {limits: {cpu: 500m}, requests: {cpu: 500m}}",
			git:       cart("resources: {limits: {cpu: 0.5}, requests: {cpu: 0.5}}"),
			unrelated: []yamlFiles{cart("resources: {limits: {cpu: 500m}}")}, fixes: []yamlFiles{cart("resources: {limits: {cpu: 1}, requests: {cpu: 0.5}}")},
		},
		"a probe with defaults": {bad: "livenessProbe: {tcpSocket: {port: 81}, timeoutSeconds: 1}", git: cart("livenessProbe: {tcpSocket: {port: 81}}"), fixes: []yamlFiles{cart("")}},
		"a generated literal": {
			good: oldMap, bad: newMap, goodData: map[string]string{"POOL": "9"}, badData: map[string]string{"POOL": "1"},
			git:       overlay("configMapGenerator: [{name: settings, literals: [POOL=1]}, {name: other, literals: [POOL=1]}]"),
			unrelated: []yamlFiles{overlay("configMapGenerator: [{name: settings, literals: [POOL=1, LOG=info]}]")},
			fixes:     []yamlFiles{overlay("configMapGenerator: [{name: settings, literals: [POOL=9]}, {name: other, literals: [POOL=1]}]")},
		},
		"a line of a file": {
			good: oldMap, bad: newMap, goodData: map[string]string{"a.conf": "pool 9;\nlog on;"}, badData: map[string]string{"a.conf": "pool 1;\nlog on;"},
			git:       with(overlay("configMapGenerator: [{name: settings, files: [etc/a.conf]}]"), yamlFiles{"/etc/a.conf": "pool 1;\nlog on;"}),
			unrelated: []yamlFiles{{"/etc/a.conf": "pool 1;\nlog off;"}, overlay("configMapGenerator: [{name: settings, files: [typo]}]")},
			fixes:     []yamlFiles{{"/etc/a.conf": "pool 5;\nlog on;"}},
		},
	} {
		live := func(container string) workload.Workload {
			return workload.Workload{Unstructured: parseObject(t, deploymentText("eu-cart", container))}
		}
		rollback := Rollback{
			Workload: live(c.bad), TargetTemplate: live(c.good).Template(),
			BadConfigMaps: map[string]map[string]string{"settings-4444444444": c.badData}, TargetConfigMaps: map[string]map[string]string{"settings-2222222222": c.goodData},
		}
		first := with(with(cart(c.bad), worker(c.bad)), c.git)
		for i, commit := range append(c.unrelated, c.fixes...) {
			stored := toJSON(rollback.findConfigChanges())
			for step, files := range []yamlFiles{first, with(first, commit), with(first, commit)} {
				var changes configChanges
				json.Unmarshal([]byte(stored), &changes)
				documents, err := files.read("/", map[string]bool{})
				if isFixed, _ := changes.compareWithGit(documents); err != nil || isFixed != (step > 0 && i >= len(c.unrelated)) {
					t.Errorf("%s: fixed = %v at step %d of %v: %v\n%s", name, isFixed, step, commit, err, stored)
				}
				stored = toJSON(changes)
			}
		}
	}
}

func TestTheLastGoodHelmReleaseIsRecognized(t *testing.T) {
	const text = `{kind: HelmRelease, spec: {chart: {spec: {version: 0.1.0}}, values: {legacy: %v}}, status: {history: [
		{chartVersion: 0.1.0, lastDeployed: "2026-01-01T12:00:00Z", configDigest: "sha256:855fe7fe2c2f1d39fb685ac9f05f40b89cdda6ba8ae5341af1cb5933c47cab9d"},
		{chartVersion: 0.1.0, configDigest: "sha256:70d0445ab03612f8fa0a2e652993eba6e459ed1b5de87dca9a54b7d8a78d0fac"}]}}`
	bad, reverted := parseObject(t, fmt.Sprintf(text, false)), parseObject(t, fmt.Sprintf(text, true))
	noon := time.Date(2026, 1, 1, 12, 0, 1, 0, time.UTC)
	if got := helmReleaseBefore(bad, noon); got != helmReleaseID(reverted) {
		t.Errorf("got %q, want %q", got, helmReleaseID(reverted))
	}
	upgrading, cl := bad.DeepCopy(), claim{Config: &configChanges{BadCreatedAt: noon}}
	delete(upgrading.Object, "status")
	for i, owner := range []*object{upgrading, bad, reverted} {
		if isFixed, _ := new(Client).lookForOtherVersion(t.Context(), owner, &cl); isFixed != (owner == reverted) {
			t.Errorf("fixed = %v at step %d", isFixed, i)
		}
	}
	if got := helmReleaseBefore(bad, noon.Add(-time.Minute)); got != "" {
		t.Errorf("%s had the bad revision already", got)
	}
}

func TestAMessageNamesOnlyTheFirstOfMany(t *testing.T) {
	if got := nameRefs("%s", make([]Ref, 2000)); len(got) > 100 || !strings.HasSuffix(got, "and 1990 more") {
		t.Error(got)
	}
}
