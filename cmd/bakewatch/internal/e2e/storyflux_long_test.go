//go:build long

package e2e

import (
	"archive/tar"
	"compress/gzip"
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing/fstest"
	"time"

	"github.com/rogpeppe/go-internal/testscript"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/apimachinery/pkg/util/yaml"

	"github.com/bakewatch/bakewatch/integrations/freeport"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/internal/testkit/giteatest"
)

const (
	fluxManifestPath = "production/deployment.yaml"
	fluxObjects      = `
apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata: {name: deploy}
spec: {url: %q, ref: {branch: main}}
status: {artifact: {url: %q, revision: %q}}
---
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: apps}
spec: {path: ./production, sourceRef: {kind: GitRepository, name: deploy}}`
)

// fakeFlux deploys one manifest from a real Gitea.
type fakeFlux struct {
	cluster     storyCluster
	repository  *giteatest.Repository
	artifactURL string
	artifact    atomic.Pointer[fluxArtifact]
}

type fluxArtifact struct{ revision, manifest string }

// runFluxCommandInStory is the command "flux start|commit OLD NEW|pulls|merge".
func runFluxCommandInStory(ts *testscript.TestScript, neg bool, args []string) {
	s := storyStateOfScript(ts)
	f := &s.flux
	switch command := strings.Join(args, " "); {
	case neg:
		ts.Fatalf("flux can't be negated")
	case command == "start":
		f.start(ts, s)
	case len(args) == 3 && args[0] == "commit":
		changed := strings.ReplaceAll(f.repository.Read(s, "main", fluxManifestPath), args[1], args[2])
		f.repository.Commit(s, "main", "Deploy "+args[2], map[string]string{fluxManifestPath: changed})
	case command == "pulls":
		for _, pull := range f.repository.PullRequests(s) {
			fmt.Fprintf(ts.Stdout(), "pull request %d is %s: %s\n%s", pull.Number, pull.State, pull.Title, f.repository.Diff(s, pull.Number))
		}
	case command == "merge":
		f.repository.Merge(s, len(f.repository.PullRequests(s)), "squash")
	default:
		ts.Fatalf("usage: flux start|commit OLD NEW|pulls|merge")
	}
	f.fetch(s)
	ts.Setenv("REVISION", f.artifact.Load().revision)
}

func (f *fakeFlux) start(ts *testscript.TestScript, s *story) {
	gitea := giteatest.Start(s, freeport.Reserve)
	f.cluster, f.repository = s.cluster, gitea.NewRepository(s, map[string]string{fluxManifestPath: ts.ReadFile(fluxManifestPath)})
	ts.Check(os.WriteFile(ts.MkAbs("gitea.token"), []byte(gitea.NewToken(s, "write:repository")), 0o600))
	ts.Check(os.WriteFile(ts.MkAbs("daemon.toml"), []byte(strings.ReplaceAll(ts.ReadFile("daemon.toml"), "$REPOSITORY", f.repository.URL)), 0o600))
	f.cluster.DefineResource(s, "source.toolkit.fluxcd.io", "v1", "GitRepository")
	f.cluster.DefineResource(s, "kustomize.toolkit.fluxcd.io", "v1", "Kustomization")
	artifacts := httptest.NewServer(http.HandlerFunc(f.serveArtifact))
	f.artifactURL = artifacts.URL
	ctx, cancel := context.WithCancel(s.Context())
	var running sync.WaitGroup
	running.Go(func() { wait.UntilWithContext(ctx, f.reconcile, 500*time.Millisecond) })
	ts.Defer(func() { cancel(); running.Wait(); artifacts.Close() })
}

// fetch does source-controller's part, which goes on during a hold.
func (f *fakeFlux) fetch(s *story) {
	commit := f.repository.Head(s, "main")
	artifact := fluxArtifact{"main@sha1:" + commit, f.repository.Read(s, commit, fluxManifestPath)}
	f.artifact.Store(&artifact)
	f.cluster.Apply(s, f.cluster.namespace, fmt.Sprintf(fluxObjects, f.repository.URL, f.artifactURL, artifact.revision))
}

func (f *fakeFlux) serveArtifact(w http.ResponseWriter, _ *http.Request) {
	zipped := gzip.NewWriter(w)
	defer zipped.Close()
	archive := tar.NewWriter(zipped)
	defer archive.Close()
	archive.AddFS(fstest.MapFS{fluxManifestPath: {Data: []byte(f.artifact.Load().manifest)}})
}

// reconcile does kustomize-controller's part: unless it is suspended, it undoes any drift. What fails is tried again.
func (f *fakeFlux) reconcile(ctx context.Context) {
	const group, manager = "kustomize.toolkit.fluxcd.io", "kustomize-controller"
	deployments := f.cluster.client.Resource(workload.Deployment.Resource).Namespace(f.cluster.namespace)
	kustomizations := f.cluster.client.Resource(schema.GroupVersionResource{Group: group, Version: "v1", Resource: "kustomizations"}).Namespace(f.cluster.namespace)
	artifact, wanted := f.artifact.Load(), &unstructured.Unstructured{}
	if artifact == nil || yaml.Unmarshal([]byte(artifact.manifest), &wanted.Object) != nil {
		return
	}
	wanted.SetLabels(map[string]string{group + "/name": "apps", group + "/namespace": f.cluster.namespace})
	if live, err := deployments.Get(ctx, wanted.GetName(), metav1.GetOptions{}); err == nil {
		wanted.SetResourceVersion(live.GetResourceVersion()) // or a round that began before the hold could undo the rollback
	}
	apps, err := kustomizations.Get(ctx, "apps", metav1.GetOptions{})
	if err != nil || apps.Object["spec"].(map[string]any)["suspend"] == true {
		return
	}
	if _, err := deployments.Apply(ctx, wanted.GetName(), wanted, metav1.ApplyOptions{FieldManager: manager, Force: true}); err == nil {
		status := fmt.Appendf(nil, `{"status": {"lastAppliedRevision": %q}}`, artifact.revision)
		kustomizations.Patch(ctx, "apps", types.MergePatchType, status, metav1.PatchOptions{FieldManager: manager})
	}
}
