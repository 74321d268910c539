//go:build long

package kubernetes

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/edits"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/rollouts"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eventsource"
)

// restartedWorkload has a follower of rollouts, as in the daemon.
type restartedWorkload struct {
	*testWorkload
	*memoryStore
	isWatched atomic.Bool
	started   chan rules.Deployment
	last      atomic.Pointer[rules.Deployment]
	followed  atomic.Pointer[rollouts.Followed]
	records   recordStore
	restarts  int
}

func (*restartedWorkload) ReadPlan(rules.LaneID) (bool, bool) { return true, true }

func (w *restartedWorkload) IsWatched(context.Context, rules.LaneID) (bool, error) {
	return w.isWatched.Load(), nil
}

type recordStore struct{ values sync.Map }

func (*recordStore) LoadAll(context.Context) (map[string][]byte, error) { return nil, nil }

func (s *recordStore) Put(_ context.Context, key string, value []byte) error {
	s.values.Store(key, value)
	return nil
}

// attempt is what the gate sees.
func (w *restartedWorkload) attempt() rollouts.Attempt {
	attempt, err := rollouts.ReadAttempt(w.Context(), w.admin.Client, w.followed.Load().Lane, func(_ context.Context, key string) ([]byte, error) {
		stored, _ := w.records.values.Load(key)
		value, _ := stored.([]byte)
		return value, nil
	})
	w.must(err)
	return attempt
}

// newRestartedWorkload runs 1.0 with pool: large. The fields are added to that ConfigMap.
func newRestartedWorkload(t *testing.T, fields string) *restartedWorkload {
	w := newTestWorkload(t, workload.Deployment)
	w.keepConfigMaps()
	w.deployWithSettings("1.0", "data: {pool: large}\n"+fields)
	return followRestarts(w)
}

// followRestarts returns once the follower has a record of the workload.
func followRestarts(of *testWorkload) *restartedWorkload {
	w := &restartedWorkload{testWorkload: of, memoryStore: of.copies.(*memoryStore), started: make(chan rules.Deployment, 10)}
	var running sync.WaitGroup
	running.Go(func() {
		rollouts.Follow(w.Context(), rollouts.Config{
			Source: &eventsource.Source{Namespaces: []string{w.admin.namespace}}, Client: w.admin.Client, Store: &w.records, Edits: w,
			Plans: []rollouts.Plan{{Plan: &rules.Plan{Service: "checkout"}}}, ResolveAliases: func(d rules.Deployment) rules.Deployment { return d },
			SetProblemCount: func(int) {}, Now: time.Now, Log: slog.New(slog.DiscardHandler), OnFollowed: func(f rollouts.Followed) { w.followed.Store(&f) },
			Announce: func(_ context.Context, d rules.Deployment) error {
				w.last.Store(&d)
				if d.Step == rules.DeploymentStarted {
					w.started <- d
				}
				return nil
			},
		})
	})
	w.Cleanup(running.Wait)
	w.waitUntil(func() bool { return w.followed.Load() != nil })
	return w
}

// edit waits for the next second, because Kubernetes dates pods and edits in whole ones.
func (w *restartedWorkload) edit(fields string) {
	next := time.Now().Truncate(time.Second).Add(time.Second)
	w.waitUntil(func() bool { return time.Now().After(next) })
	w.apply(configMapResource, "ConfigMap", "settings", fields)
}

// patch needs a field manager of its own. Without one, it would look like a rollback's.
func (w *restartedWorkload) patch(json string) {
	w.Helper()
	_, err := w.admin.Client.Resource(w.admin.kind.Resource).Namespace(w.admin.namespace).Patch(w.Context(), "checkout", types.MergePatchType, []byte(json), metav1.PatchOptions{FieldManager: "kubectl-rollout"})
	w.must(err)
}

func (w *restartedWorkload) restart() {
	w.restarts++
	w.patch(fmt.Sprintf(`{"spec": {"template": {"metadata": {"annotations": {"kubectl.kubernetes.io/restartedAt": "%d"}}}}}`, w.restarts))
	w.waitUntil(func() bool { state, _ := w.get().Rollout(); return state == workload.RolloutComplete })
}

// waitForStart returns once the follower has seen the template.
func (w *restartedWorkload) waitForStart() {
	w.waitUntil(func() bool {
		x, current := w.newExecutor(), w.get()
		x.loadStarts(w.Context(), current)
		return x.starts().EndsWith(edits.Identify(current.Template()))
	})
}

// expectRelease makes it the version to roll back.
func (w *restartedWorkload) expectRelease(prefix string) (d rules.Deployment) {
	w.Helper()
	w.waitUntil(func() bool { return len(w.started) > 0 })
	d = <-w.started
	if !strings.HasPrefix(d.Version, prefix) {
		w.Fatalf("got %s, want %s", d.Version, prefix)
	}
	w.subject.FromVersion, w.subject.TargetVersion = d.Version, d.PreviousVersion
	return d
}

const restartPrefix = "1.0+config.data-"

func TestRestartAfterAnEditGoesBackWithItsConfigMap(t *testing.T) {
	w := newRestartedWorkload(t, "")
	w.restart() // no release
	w.edit("data: {pool: medium}")
	w.edit("data: {pool: small}")
	w.restart()
	d := w.expectRelease(restartPrefix)
	if fmt.Sprint(d.Differences) != "[the key pool of the ConfigMap settings]" || d.RollbackDoubt != "" || d.IsAdjustment {
		t.Errorf("got %+v", d)
	}
	if live, err := w.newExecutor().LiveVersion(t.Context()); live != d.Version {
		t.Errorf("%s is live: %v", live, err)
	}
	if result := w.expectRollback(actions.ResultDone, "is restored", "1.0"); result.Leftovers.HasEdit {
		t.Error(result.Leftovers)
	}
	w.expectSettings("map[pool:large]")
	if got := w.expectRelease("1.0").Version; got != "1.0" {
		t.Errorf("the way back is called %s", got)
	}
}

func TestImageGoesBackToARestartAndKeepsItsEdit(t *testing.T) {
	w := newRestartedWorkload(t, "")
	w.edit("data: {pool: small}")
	w.restart()
	restart := w.expectRelease(restartPrefix)
	w.waitForCopies()
	w.cluster.Kubectl(t, "set", "image", "deployment/checkout", "app=checkout:2.0", "--namespace", w.admin.namespace)
	w.expectRelease("2.0")
	if result := w.expectRollback(actions.ResultDone, "", "1.0"); result.LiveVersion != restart.Version || result.Notes != "" {
		t.Errorf("got %+v", result)
	}
	w.expectSettings("map[pool:small]")
}

func TestEditOfARestartStaysUnlessItIsSafeToUndo(t *testing.T) {
	t.Parallel()
	const flux = "metadata: {labels: {kustomize.toolkit.fluxcd.io/name: apps}}"
	for why, fields := range map[string][2]string{"Flux owns it": {flux, flux}, "it is immutable": {"", "immutable: true"}, "job uses it too": {}} {
		t.Run(why, func(t *testing.T) {
			w := newRestartedWorkload(t, fields[0])
			if fields == [2]string{} {
				w.apply(podResource, "Pod", "job", "spec: {containers: [{name: job, image: job, "+usesSettings+"}]}")
			}
			w.edit("data: {pool: small}\n" + fields[1])
			w.restart()
			if doubt := w.expectRelease(restartPrefix).RollbackDoubt; !strings.Contains(doubt, why) {
				t.Errorf("the doubt is %q", doubt)
			}
			w.expectRollback(actions.ResultFailed, why, "1.0")
			w.expectSettings("map[pool:small]")
		})
	}
}

func TestRollbackOfARestartOverwritesNoNewerEdit(t *testing.T) {
	w := newRestartedWorkload(t, "")
	w.edit("data: {pool: small}")
	w.restart()
	w.expectRelease(restartPrefix)
	w.edit("data: {pool: newer}")
	if result := w.expectRollback(actions.ResultDone, "edited again", "1.0"); !result.Leftovers.HasEdit {
		t.Error(result.Leftovers)
	}
	w.expectSettings("map[pool:newer]")
}

func TestRestartAfterADeletionBringsTheConfigMapBack(t *testing.T) {
	w := newRestartedWorkload(t, "")
	w.edit("data: {pool: large}")
	w.must(w.admin.configMaps().Delete(t.Context(), "settings", metav1.DeleteOptions{}))
	w.restart()
	w.expectRelease(restartPrefix)
	w.expectRollback(actions.ResultDone, "is restored", "1.0")
	w.expectSettings("map[pool:large]")
}

func TestRestartDuringAWatchWaitsForItsEnd(t *testing.T) {
	w := newRestartedWorkload(t, "")
	w.isWatched.Store(true)
	w.edit("data: {pool: small}")
	w.restart()
	w.waitUntil(func() bool {
		x := w.newExecutor()
		x.loadStarts(t.Context(), w.get())
		return x.starts().Last().Waiting != nil
	})
	if live, err := w.newExecutor().LiveVersion(t.Context()); len(w.started) > 0 || live != "1.0" {
		t.Errorf("%d releases, and %s is live: %v", len(w.started), live, err)
	}
	w.isWatched.Store(false)
	w.expectRelease(restartPrefix)
}

func TestDeployersChecksumIsNoRestart(t *testing.T) {
	w := newRestartedWorkload(t, "")
	w.isWatched.Store(true) // a restart would wait
	w.edit("data: {pool: small}")
	w.applySpec(strings.Replace(checkoutSpec("1.0", "", usesSettings), "metadata: {", "metadata: {annotations: {checksum: small}, ", 1))
	if d := w.expectRelease("1.0+config."); len(d.Differences) != 1 || strings.HasPrefix(d.Version, restartPrefix) {
		t.Errorf("got %+v", d)
	}
}

func TestRestartStaysAReleaseIfAToolTakesItsMarkAway(t *testing.T) {
	w := newRestartedWorkload(t, "")
	w.edit("data: {pool: small}")
	w.restart()
	w.expectRelease(restartPrefix)
	w.edit("data: {pool: small}") // so that the next template is dated after these pods
	w.patch(`{"spec": {"template": {"metadata": {"annotations": null}}}}`)
	w.waitForStart()
	if len(w.started) > 0 {
		t.Fatalf("%s has ended its watch", (<-w.started).Version)
	}
	w.expectRollback(actions.ResultDone, "is restored", "1.0")
	w.expectSettings("map[pool:large]")
}

func TestEditDuringAWatchIsNamedAndGoesBackWithItsRelease(t *testing.T) {
	w := newRestartedWorkload(t, "")
	w.deploy("2.0", usesSettings)
	w.expectRelease("2.0")
	w.waitForCopies()
	w.isWatched.Store(true)
	w.edit("data: {pool: small}")
	w.restart()
	w.waitUntil(func() bool {
		return strings.Contains(fmt.Sprint(w.last.Load().Differences), "pool of the ConfigMap settings (by a later")
	})
	if version := w.last.Load().Version; version != "2.0" {
		t.Errorf("%s has ended the watch", version)
	}
	w.expectRollback(actions.ResultDone, "is restored", "1.0")
	w.expectSettings("map[pool:large]")
}

func TestImageGoesBackWithItsEditWhetherAReloaderComesFirstOrLast(t *testing.T) {
	t.Parallel()
	for name, isFirst := range map[string]bool{"first": true, "last": false} {
		t.Run(name, func(t *testing.T) {
			w := newRestartedWorkload(t, "")
			reload := func() { w.patch(`{"spec": {"template": {"metadata": {"annotations": {"reloaded": "small"}}}}}`) }
			w.edit("data: {pool: small}")
			reloaded := ""
			if isFirst {
				reload()
				reloaded = w.expectRelease("1.0+config.").Version
			}
			w.applySpec(checkoutSpec("2.0", "", usesSettings))
			w.expectRelease("2.0")
			w.waitForCopies()
			if !isFirst {
				reload()
			}
			w.waitForStart()
			w.subject.TargetVersion, w.subject.KnownConfigurations = "1.0", reloaded
			w.expectRollback(actions.ResultDone, "is restored", "1.0")
			w.expectSettings("map[pool:large]")
		})
	}
}

func TestImageRightAfterARollbackDoesNotBringItsEditBack(t *testing.T) {
	w := newRestartedWorkload(t, "")
	w.edit("data: {pool: small}")
	w.restart()
	w.expectRelease(restartPrefix)
	w.waitForCopies()
	w.expectRollback(actions.ResultDone, "is restored", "1.0")
	w.expectRelease("1.0")
	w.waitForCopies()
	w.cluster.Kubectl(t, "set", "image", "deployment/checkout", "app=checkout:2.0", "--namespace", w.admin.namespace)
	w.expectRelease("2.0")
	w.waitForCopies()
	w.subject.WatchID = "2"
	w.expectRollback(actions.ResultDone, "", "1.0")
	w.expectSettings("map[pool:large]")
}
