package change

import (
	"os"
	"strings"
	"testing"
)

func gateJob(service, version string) string {
	return "kind: Job\nmetadata: {name: ready}\nspec: {template: {spec: {containers: [{name: a, image: 'bakewatch:1', args: [ready, --service, " + service + ", --version, " + version + "]}]}}}"
}

func readShippedGate(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile("../../../../docs/ci/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return strings.NewReplacer("checkout.shop", "shop.prod", "2.4.0", "§").Replace(string(text))
}

func TestTheVersionInAGateGoesBackToo(t *testing.T) {
	t.Parallel()
	for name, gate := range map[string]string{
		"Argo CD":            readShippedGate(t, "argocd-presync.yaml"),
		"Flagger":            "kind: Canary\nmetadata: {name: shop}\nspec:\n analysis:\n  " + strings.ReplaceAll(readShippedGate(t, "flagger.yaml"), "\n", "\n  "),
		"separate arguments": gateJob("shop", "§"),
		"Argo Rollouts": `kind: Rollout
metadata: {name: shop}
spec: {strategy: {canary: {steps: [analysis: {templates: [templateName: bakewatch-ready], args: [{name: service, value: shop}, {name: version, value: §}]}]}}}`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			with := func(tag string) files {
				return files{"a.yaml": shop(tag), "gate.yaml": strings.ReplaceAll(gate, "§", tag)}
			}
			other := files{"cart.yaml": cart("v2") + "---\n" + strings.Replace(gateJob("cart", "v2"), "name: ready", "name: other", 1)}
			check(t, new(memory).commit(other, with("v1"), with("v2")), Request{Place: at(".")}, with("v1"), "")
		})
	}
}

func TestAGateThatWouldStopARollbackIsFound(t *testing.T) {
	t.Parallel()
	chart := func(version string) files {
		return files{"Chart.yaml": "name: c", "values.yaml": "image: {tag: v2}", "templates/gate.yaml": strings.ReplaceAll(readShippedGate(t, "argocd-presync.yaml"), "§", version)}
	}
	for _, c := range []struct {
		files files
		want  string
	}{
		{files{"a.yaml": shop("v2"), "gate.yaml": gateJob("shop", "v2")}, ""},
		{files{"a.yaml": shop("v2"), "gate.yaml": gateJob("shop", "$(TAG)")}, ""},
		{files{"a.yaml": shop("v2"), "gate.yaml": gateJob("shop", "build-7")}, `gate.yaml:3 asks about "build-7"`},
		{chart("{{ .Values.image.tag }}"), ""},
		{chart("v2"), "templates/gate.yaml has its version in the template"},
	} {
		got, err := FindStuckGate(t.Context(), new(memory).commit(c.files), at("."))
		if err != nil || !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("got %q, %v; want %q", got, err, c.want)
		}
	}
}
