package change

import (
	"fmt"
	"strings"
	"testing"
)

func irreversible(manifest string) string {
	return strings.Replace(manifest, "metadata: {", `metadata: {annotations: {bakewatch.dev/reversible: "false"}, `, 1)
}

func template(name, image string) string {
	return "kind: Deployment\nmetadata:\n  name: " + name + "\n  labels: {version: {{ .Chart.AppVersion }}}\nspec:\n  image: " + image + "\n"
}

func TestThePreviewNamesEveryWorkloadThatMoves(t *testing.T) {
	t.Parallel()
	const cron = "---\nkind: CronJob\nmetadata: {name: nightly}\nspec: {jobTemplate: {spec: {template: {spec: {containers: [{name: a, image: r/shop}]}}}}}\n"
	ledger := deployment("ledger", "r/shop", "1")
	all := shop("v0") + irreversible(ledger) + cart("v2") + cron
	chart := func(values, release string) files {
		return files{
			"c/Chart.yaml": "name: c", "c/values.yaml": values, "release.yaml": release,
			"c/templates/_a.tpl":      `{{- define "image" }}r/shop:{{ .Values.image.tag | default .Chart.AppVersion }}{{ include "image" . }}{{ end }}`,
			"c/templates/shop.yaml":   template(`{{ include "name" . }}`, `{{ include "image" . }}`) + "---\n" + template("redis", "redis:7"),
			"c/templates/ledger.yaml": template("{{ .Release.Name }}-ledger", "r/shop:{{ .Values.ledger.image.tag | default .Values.image.tag }}") + "{{ toYaml .Values.ledger.annotations }}",
			"c/templates/cron.yaml":   "{{- if .Values.cron }}\n" + template("cron", "{{ .Values.image.tag }}"),
		}
	}
	const values = "image: {tag: §}\ncron: false\n"
	for name, c := range map[string]struct {
		place Place
		files files
		want  string // ! marks what is irreversible
	}{
		"an entry":          {at("prod"), files{"base/a.yaml": all, base: resources, prod: onBase + entry}, "ledger! nightly shop"},
		"an entry by key":   {Place{Paths: []string{prod}, Key: "images.0.newTag"}, files{"prod/a.yaml": all, prod: resources + entry}, "ledger! nightly shop"},
		"a patched warning": {at("prod"), files{"prod/a.yaml": shop("v0") + ledger, "prod/p.yaml": irreversible("kind: Deployment\nmetadata: {name: ledger}"), prod: resources + entry + "patches: [{path: p.yaml}]"}, "ledger! shop"},
		"a gate":            {at("."), files{"a.yaml": shop("§"), "gate.yaml": gateJob("shop", "§")}, "shop"},
		"a tag of its own":  {at("."), files{"a.yaml": shop("§") + deployment("ledger", "r/shop:v2", "1")}, "shop"},
		"Flux's images":     {at("f.yaml"), files{"app/a.yaml": all, "f.yaml": flux("a", "./app, "+strings.TrimSpace(entry))}, "ledger! nightly shop"},
		"Argo CD's images":  {at("f.yaml"), files{"app/a.yaml": all, "f.yaml": "kind: Application\nmetadata: {name: a}\nspec: {source: {path: app, kustomize: {images: ['r/shop:§']}}}"}, "ledger! nightly shop"},
		"Compose":           {Place{Paths: []string{".env"}, Key: "T"}, files{"compose.yaml": "services: {shop: {image: a:$T}, b: {image: a:$T}, c: {image: a:v2}}", ".env": "T=§"}, "b shop"},
		"a revert":          {at("a.yaml"), files{"a.yaml": deployment("shop", "r/shop:§", "§"), "b.yaml": deployment("cart", "a:1", "§") + ledger}, "cart shop"},
		"a chart":           {at("c"), chart(values, ""), "* *-ledger"},
		"a chart's values":  {at("c/values.yaml"), chart(values+"ledger: {annotations: {bakewatch.dev/reversible: no}}", ""), "* *-ledger!"},
		"an overridden tag": {at("c"), chart(values+"ledger: {image: {tag: v2}}", ""), "*"},
		"a HelmRelease":     {at("release.yaml"), chart("a: b", "kind: HelmRelease\nmetadata: {name: shop}\nspec: {chart: {spec: {chart: ./c}}, values: {image: {tag: §}}}"), "* *-ledger cron"},
	} {
		t.Run(name, func(t *testing.T) {
			m := new(memory).commit(c.files, withVersion(c.files, "v1"), withVersion(c.files, "v2"))
			change, err := Plan(t.Context(), m, Request{Place: c.place, From: "v2", To: "v1"})
			if err != nil {
				t.Fatal(err)
			}
			preview, _ := NewPreview(t.Context(), m, change.Files)
			moved, err := preview.ListMoved(t.Context(), c.place)
			var got []string
			for _, w := range moved {
				got = append(got, w.Name+map[bool]string{true: "!"}[w.IsIrreversible])
			}
			if strings.Join(got, " ") != c.want || err != nil {
				t.Errorf("got %q, %v; want %s", got, err, c.want)
			}
		})
	}
}

func TestTheCommitOfAChartsVersionIsReverted(t *testing.T) {
	t.Parallel()
	file := func(name, format string) func(string) files {
		return func(version string) files { return files{name: fmt.Sprintf(format, version)} }
	}
	const helmRelease = "kind: HelmRelease\nmetadata: {name: shop}\nspec: {chart: {spec: {chart: a, version: %s}}}\n"
	chart := files{"c/values.yaml": `image: {tag: ""}`, "c/templates/a.yaml": "{{"}
	app, source := file("c/Chart.yaml", "version: %s\nappVersion: %[1]s\n"), file("a.yaml", helmRelease)
	argo := file("a.yaml", "kind: Application\nmetadata: {name: a}\nspec: {sources: [{chart: a, targetRevision: %s}, {ref: b, targetRevision: main}]}")
	oci := file("a.yaml", "kind: OCIRepository\nmetadata: {name: shop}\nspec: {ref: {tag: %s}}")
	wrapper := file("Chart.yaml", "appVersion: 0.1.0\ndependencies: [{name: a, version: %s}]")
	patch := file("prod/p.yaml", helmRelease)
	overlay := files{"base/a.yaml": source("1")["a.yaml"], base: resources, prod: onBase + "patches: [{path: p.yaml}]"}
	for name, c := range map[string]struct {
		path, revision string
		commits        []files
		want           files
		says           string
	}{
		"appVersion":         {"c", "", []files{chart, app("v1"), app("v2"), {"README": "a"}}, app("v1"), "commit cccccccc"},
		"beside the values":  {"c/values.yaml", "", []files{chart, app("v1"), app("v2")}, app("v1"), "it reverts"},
		"a version between":  {"c", "", []files{chart, app("v1"), app("v1.5"), app("v2")}, files{"c/Chart.yaml": "version: v2\nappVersion: v1\n"}, "only its appVersion"},
		"a newer appVersion": {"c", "", []files{chart, app("v1"), app("v2"), app("v3")}, nil, "another version"},
		"a subchart's tag":   {"c", "", []files{chart, {"c/values.yaml": "redis: {image: {tag: 7}}"}, app("v1"), app("v2")}, app("v1"), "it reverts"},
		"a newer tag":        {"c", "", []files{chart, app("v1"), app("v2"), {"c/values.yaml": "image: {tag: v3}"}}, nil, "another version"},
		"Flux":               {".", "", []files{source("v1"), source("v2")}, source("v1"), "it reverts"},
		"beside an image":    {".", "", []files{{"b.yaml": cart("v9")}, source("7"), source("8")}, source("7"), "it reverts"},
		"numbers of its own": {".", "", []files{source("6"), source("7"), source("8")}, source("7"), "doesn't show that the older chart has v1"},
		"released again":     {".", "", []files{source("7"), source("8"), source("7"), source("8")}, source("7"), "commit dddddddd"},
		"a deployed commit":  {".", id(1), []files{source("7"), source("8")}, source("7"), "it reverts"},
		"a newer commit":     {".", id(1), []files{source("7"), source("8"), source("9")}, nil, "another version"},
		"a newer chart":      {".", "", []files{source("v1"), source("v2"), source("v3")}, nil, "another version"},
		"never released":     {".", "", []files{source("v0"), source("v1")}, nil, ""},
		"a range":            {".", "", []files{source("7.x"), {"README": "a"}}, nil, "found no version"},
		"a patch":            {"prod", "", []files{overlay, patch("7"), patch("8")}, patch("7"), "it reverts"},
		"Argo CD":            {".", "", []files{argo("7"), argo("8")}, argo("7"), "it reverts"},
		"a registry":         {".", "", []files{oci("7"), oci("8")}, oci("7"), "it reverts"},
		"a dependency":       {".", "", []files{wrapper("7"), wrapper("8")}, wrapper("7"), "it reverts"},
	} {
		t.Run(name, func(t *testing.T) {
			check(t, new(memory).commit(c.commits...), Request{Place: at(c.path), Revision: c.revision}, c.want, c.says)
		})
	}
}
