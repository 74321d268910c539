//go:build long

package gitops

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/holdcopy"
)

type memoryStore struct {
	values    sync.Map
	beforeGet func()
}

func (s *memoryStore) Get(_ context.Context, key string) ([]byte, time.Time, error) {
	if s.beforeGet != nil {
		s.beforeGet()
	}
	value, _ := s.values.LoadOrStore(key, []byte(nil))
	return value.([]byte), time.Now(), nil
}

func (s *memoryStore) Put(_ context.Context, key string, value []byte, _ time.Duration) error {
	s.values.Store(key, value)
	return nil
}

const (
	badImages     = `spec: {syncPolicy: {automated: {prune: true}}, source: {kustomize: {images: ["checkout:2", "cart:2"]}}}`
	fixedImages   = `spec: {source: {kustomize: {images: ["checkout:3", "cart:3"]}}}`
	noAnnotations = `metadata: {annotations: null}`
	noAutoSync    = `spec: {syncPolicy: {automated: null}}`
)

func (t *holdTest) restart(store *memoryStore) {
	t.bakewatch = *must(NewClient(&holdcopy.Cluster{Interface: t.bakewatch.cluster, Store: store}, ArgoCDOptions{}))
}

func (t *holdTest) reportAutoSync(in time.Duration) {
	t.edit(kindApplication, fmt.Sprintf(`status: {history: [{deployStartedAt: %q, initiatedBy: {automated: true}}]}`, time.Now().Add(in).Format(time.RFC3339)))
}

func testLostAnnotation(t *holdTest) {
	store := &memoryStore{}
	t.restart(store)
	t.create(kindApplication, badImages)
	before := t.spec("syncPolicy")
	for _, service := range []string{"checkout", "cart"} {
		t.hold(service)
		t.edit(kindApplication, noAnnotations)
	}
	t.reportAutoSync(time.Second)
	t.restart(store)
	for range 2 { // the second review has nothing else to write
		t.review("checkout", paused, "is off")
		if _, isIntact := readHold(must(t.person.get(t.Context(), t.owner))); !isIntact {
			t.Error("the annotation isn't back")
		}
		t.edit(kindApplication, noAnnotations)
	}
	t.edit(kindApplication, fixedImages)
	t.review("checkout", paused, "stays held")
	t.edit(kindApplication, noAnnotations)
	t.review("cart", resumed, "has resumed")
	if after := t.spec("syncPolicy"); after != before {
		t.Errorf("%s became %s", before, after)
	}
}

func testPauseAfterHold(parent *holdTest) {
	for name, takeOver := range map[string]func(*holdTest){
		"after-its-end": func(t *holdTest) {
			must(0, t.bakewatch.Release(t.Context(), t.owner, "checkout"))
		},
		"after-the-command": func(t *holdTest) {
			_, arguments, _ := strings.Cut(t.review("checkout", paused, "kubectl"), "kubectl")
			t.cluster.Kubectl(t, strings.Fields(strings.ReplaceAll(arguments, "'", ""))...)
		},
		"with-the-mark": func(t *holdTest) {
			t.edit(kindApplication, `metadata: {annotations: {bakewatch.dev/hold: released}}`)
		},
		"after-a-replace": func(t *holdTest) {
			t.edit(kindApplication, noAnnotations+"\n"+autoSyncSpec)
			t.review("checkout", resumed, "")
		},
		"after-an-unseen-sync": func(t *holdTest) {
			t.edit(kindApplication, noAnnotations)
			t.reportAutoSync(time.Hour)
		},
		"of-a-new-application": func(t *holdTest) {
			t.cluster.Kubectl(t, "delete", "application", t.owner.Name, "--namespace", t.owner.Namespace)
			t.create(kindApplication, badImages)
		},
	} {
		t := *parent
		t.owner.Name = name
		t.create(kindApplication, badImages)
		t.hold("checkout")
		takeOver(&t)
		t.edit(kindApplication, noAutoSync)
		t.edit(kindApplication, fixedImages)
		for range 2 { // the first review removes the mark
			t.review("checkout", paused, "")
		}
	}
}

func testPauseBeforePatch(t *holdTest) {
	t.create(kindApplication, badImages)
	t.restart(&memoryStore{beforeGet: sync.OnceFunc(func() { t.edit(kindApplication, noAutoSync) })})
	t.hold("checkout")
	t.edit(kindApplication, fixedImages)
	t.review("checkout", paused, "")
}
