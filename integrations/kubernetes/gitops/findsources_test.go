package gitops

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/dynamic/fake"

	"github.com/bakewatch/bakewatch/actions"
)

func TestSourcesAreFoundFromTheObjectsOfArgoCDAndFlux(t *testing.T) {
	define := func(kind string) func(name, labels, fields string) *object {
		return func(name, labels, fields string) *object {
			api := apisByKind[kind]
			return parseObject(t, fmt.Sprintf("{apiVersion: %s/%s, kind: %s, metadata: {namespace: argocd, name: %s, labels: {%s}}, %s}", api.group, api.versions[0], kind, name, labels, fields))
		}
	}
	app, kustomization, release, repository := define(kindApplication), define(kindKustomization), define(kindHelmRelease), define("GitRepository")
	const (
		inRoot   = "kustomize.toolkit.fluxcd.io/name: root"
		fromMain = "sourceRef: {kind: GitRepository, name: main}"
		url      = `repoURL: "https://git/o/r"`
		chart    = `repoURL: "https://charts", chart: shop`
		setsTag  = `images: [{name: checkout, newTag: "2.0"}]`
		ofRoot   = "shop in https://git/o/r main@ [cluster] map[]"
	)
	withRef := func(ref string) []*object {
		return []*object{
			kustomization("shop", "", "spec: {sourceRef: {kind: GitRepository, name: own}}"),
			repository("own", "", `spec: {url: "ssh://git@git/o/r", ref: {`+ref+"}}"),
		}
	}
	withSource := func(source string) []*object { return []*object{app("shop", "", "spec: {source: {"+source+"}}")} }
	for name, c := range map[string]struct {
		objects         []*object // the first deploys the workload
		want, wantError string
	}{
		"Kustomization": {want: "checkout in https://git/o/r main@abc [apps/prod apps/tls] map[]", objects: []*object{
			kustomization("shop", inRoot, "spec: {path: ./apps/prod/, components: [../tls], "+fromMain+`}, status: {lastAttemptedRevision: "main@sha1:abc"}`),
		}},
		"Flux's default branch": {objects: withRef(""), want: "checkout in ssh://git/o/r master@ [.] map[]"},
		"name wins over tag":    {objects: withRef("name: refs/heads/prod, tag: v1"), want: "checkout in ssh://git/o/r prod@ [.] map[]"},
		"tag":                   {objects: withRef("branch: main, tag: v1"), wantError: `pinned to "v1"`},
		"range":                 {objects: withRef("semver: 1.x"), wantError: `pinned to "1.x"`},
		"commit":                {objects: withRef("name: refs/heads/main, commit: abc"), wantError: `pinned to "abc"`},
		"same path by another URL": {
			objects: append(withRef("branch: main"), kustomization("eu", "", "spec: {path: ./, "+fromMain+"}")),
			want:    "checkout in ssh://git/o/r main@ [.] map[.:Kustomization argocd/eu]",
		},
		"same path on another branch": {
			objects: append(withRef("branch: prod"), kustomization("eu", "", "spec: {"+fromMain+"}")), want: "checkout in ssh://git/o/r prod@ [.] map[]",
		},
		"OCI": {wantError: "OCIRepository argocd/r, not from Git", objects: []*object{
			kustomization("shop", inRoot, "spec: {sourceRef: {kind: OCIRepository, name: r}}"),
		}},
		"image in the Kustomization": {want: ofRoot + "; checkout in https://git/o/r main@ [.] map[]", objects: []*object{
			kustomization("shop", inRoot, "spec: {"+fromMain+", "+setsTag+"}"),
		}},
		"image in a Kustomization that deploys itself": {wantError: "Kustomization argocd/shop sets the image", objects: []*object{
			kustomization("shop", "kustomize.toolkit.fluxcd.io/name: shop", "spec: {"+fromMain+", "+setsTag+"}"),
		}},
		"HelmRelease": {want: ofRoot, objects: []*object{release("shop", inRoot, "spec: {chartRef: {kind: OCIRepository, name: r}}")}},
		"chart in Git": {want: ofRoot + "; checkout in https://git/o/r main@ [c/values.yaml prod.yaml] map[]", objects: []*object{
			release("shop", inRoot, "spec: {chart: {spec: {chart: c, valuesFiles: [./c/values.yaml, prod.yaml], reconcileStrategy: Revision, "+fromMain+"}}}"),
		}},
		"chart whose version a parent sets": {want: ofRoot, objects: []*object{
			app("shop", inRoot, "spec: {sources: [{repoURL: 'https://charts', chart: c, targetRevision: 2.0.0}]}"),
		}},
		"chart that ignores commits": {wantError: "reconcileStrategy", objects: []*object{release("shop", "", "spec: {chart: {spec: {chart: c, "+fromMain+"}}}")}},

		"Application": {want: "checkout in ssh://git/o/r.git @b [c c/prod.yaml eu.yaml] map[c:Application argocd/staging]", objects: []*object{
			app("shop", "", `spec: {source: {repoURL: "git@git:o/r.git", targetRevision: HEAD, path: c, helm: {valueFiles: [prod.yaml, /eu.yaml, "https://a/b"]}}},
				status: {history: [{revision: a}, {revision: b}]}`),
			app("staging", "", "spec: {source: {"+url+", targetRevision: main, path: c, helm: {valueFiles: [staging.yaml]}}}"),
		}},
		"values in another repository": {want: "checkout in https://git/o/values prod@c [eu.yaml] map[]; checkout in https://git/o/r @a [c] map[]", objects: []*object{
			app("shop", "", "spec: {sources: [{"+url+", path: c, helm: {valueFiles: [$v/eu.yaml]}}, {"+chart+`},
				{repoURL: "https://git/o/values", targetRevision: prod, ref: v}]}, status: {history: [{revisions: [a, b, c]}]}`),
		}},
		"hydrator":                {objects: []*object{app("shop", "", "spec: {sourceHydrator: {drySource: {"+url+", path: dry}}}")}, want: "checkout in https://git/o/r @ [dry] map[]"},
		"image in an Application": {objects: []*object{app("shop", inRoot, "spec: {source: {"+chart+`, helm: {values: "tag: '2.0'"}}}`)}, want: ofRoot},
		"image set by hand":       {objects: withSource(url + `, kustomize: {images: ["checkout:2.0"]}`), wantError: "Application argocd/shop sets the image"},
		"other tag set by hand":   {objects: withSource(url + `, helm: {valuesObject: {redis: {tag: 7}}}`), want: "checkout in https://git/o/r @ [.] map[]"},
		"Helm repository":         {objects: withSource(chart), wantError: "not from Git"},
		"pinned Application":      {objects: withSource(url + ", targetRevision: v1.2.0"), wantError: `pinned to "v1.2.0"`},
		"invalid URL":             {objects: withSource(`repoURL: "https://me:secret/@git"`), wantError: "names no Git repository"},
	} {
		objects := []runtime.Object{
			repository("main", "", `spec: {url: "https://me:secret@git/o/r?secret", ref: {branch: main}}`),
			kustomization("root", inRoot, "spec: {path: cluster, "+fromMain+"}"),
		}
		for _, o := range c.objects {
			objects = append(objects, o)
		}
		label := strings.Replace(c.objects[0].GroupVersionKind().Group+"/name", "argoproj.io/name", "argocd.argoproj.io/instance", 1)
		deployment := parseObject(t, "{kind: Deployment, metadata: {namespace: argocd, name: checkout, labels: {"+label+": shop}}}")
		client, _ := NewClient(fake.NewSimpleDynamicClient(runtime.NewScheme(), objects...), ArgoCDOptions{})
		sources, err := client.FindSources(t.Context(), deployment, "registry:5000/checkout:2.0@sha256:ab")
		var got []string
		for _, s := range sources {
			got = append(got, fmt.Sprintf("%s in %s %s@%s %v %v", s.Workload, s.Repository, s.Branch, s.Revision, s.Paths, s.AlsoReadBy))
			if s.Image != "registry:5000/checkout" {
				t.Errorf("%s: the image is %s", name, s.Image)
			}
		}
		if strings.Join(got, "; ") != c.want || !strings.Contains(fmt.Sprint(err), c.wantError) || err != nil && actions.ClassifyError(err) != actions.ErrorClassPermanent {
			t.Errorf("%s: got %q, %v", name, got, err)
		}
	}
}
