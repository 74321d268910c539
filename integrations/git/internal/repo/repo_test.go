package repo

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/outbound"
	"github.com/bakewatch/bakewatch/internal/testkit/gittest"
)

const (
	retry     = actions.ErrorClassSafeToRetry
	permanent = actions.ErrorClassPermanent
	unknown   = actions.ErrorClassOutcomeUnknown
	manifest  = "apps/shop.yaml"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func newRepository(t *testing.T) (*gittest.Repository, *Remote) {
	t.Helper()
	git := gittest.New(t, map[string]string{manifest: "v1", "README": "hello"})
	return git, must(NewRemote(Config{URL: git.URL, Token: outbound.NewSecret(git.Token), MaxFetchBytes: 2 << 20}))
}

func onEachBackend(t *testing.T, test func(*testing.T, *gittest.Repository, *Remote)) {
	t.Run("server", func(t *testing.T) {
		git, remote := newRepository(t)
		test(t, git, remote)
	})
	t.Run("directory", func(t *testing.T) {
		git, _ := newRepository(t)
		git.Git("gc")
		test(t, git, must(NewRemote(Config{URL: "file://" + git.Dir, MaxFetchBytes: 2 << 20})))
	})
}

func change(path, content string) Commit {
	return Commit{Files: map[string][]byte{path: []byte(content)}, Message: "Roll back\n", Name: "Bakewatch", Email: "b@example.com", At: time.Unix(1e9, 0)}
}

func wantError(t *testing.T, err error, class actions.ErrorClass, text string) {
	t.Helper()
	if err == nil || actions.ClassifyError(err) != class || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v of class %d, want %q of class %d", err, actions.ClassifyError(err), text, class)
	}
}

func wantMoved(t *testing.T, err error) {
	t.Helper()
	if !errors.Is(err, ErrMoved) || actions.ClassifyError(err) != retry {
		t.Errorf("got %v, want ErrMoved", err)
	}
}

func want[T comparable](t *testing.T, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestAnOldFileIsReadAndPushedBack(t *testing.T) { onEachBackend(t, readAndPushBack) }

func readAndPushBack(t *testing.T, git *gittest.Repository, remote *Remote) {
	ctx, first := t.Context(), git.Git("rev-parse", "main")
	second := git.Commit("Deploy v2", map[string]string{manifest: "v2"})
	want(t, remote.CheckWrite(ctx), nil)
	want(t, must(remote.Head(ctx, "")), second)
	clone := must(remote.Fetch(ctx, ""))
	want(t, clone.Branch(), "main")
	want(t, clone.Message(clone.Head()), "Deploy v2")
	want(t, slices.Equal(must(clone.Log(ctx)), []string{second, first}), true)
	want(t, must(clone.List(ctx, first))[manifest], git.Git("rev-parse", first+":"+manifest))
	files := must(clone.Read(ctx, first, manifest, "missing", "apps", "README/x", "../README"))
	want(t, len(files), 1)
	back := change(manifest, string(files[manifest]))

	pushed := must(clone.Push(ctx, "undo/shop", back))
	want(t, must(remote.Head(ctx, "undo/shop")), pushed)
	want(t, git.Read("main", manifest), "v2")
	_, err := clone.Push(ctx, "undo/shop", back)
	wantMoved(t, err)
	wantMoved(t, remote.DeleteBranch(ctx, "undo/shop", first))
	wantMoved(t, remote.DeleteBranch(ctx, "undo/shop", ""))
	for range 2 {
		want(t, remote.DeleteBranch(ctx, "undo/shop", pushed), nil)
	}
	want(t, must(remote.Head(ctx, "undo/shop")), "")
	_, err = remote.Fetch(ctx, "undo/shop")
	wantError(t, err, permanent, "no branch")

	must(clone.Push(ctx, "main", back))
	wantError(t, remote.DeleteBranch(ctx, "main", pushed), permanent, "refused")
	want(t, git.Git("diff", first, "main"), "")
	want(t, git.Git("rev-parse", "main^"), second)
	git.Git("fsck", "--strict")
}
