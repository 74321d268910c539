package repo

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/bakewatch/bakewatch/internal/testkit/gittest"
)

// onPush handles pushes after the client has seen the branches.
func onPush(git *gittest.Repository, handle func(w http.ResponseWriter, serve func(http.ResponseWriter))) {
	backend := git.Handler
	git.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, writeService) {
			handle(w, func(w http.ResponseWriter) { backend.ServeHTTP(w, r) })
			return
		}
		backend.ServeHTTP(w, r)
	})
}

func TestNothingIsPushedAfterTheBranchHasAdvancedOrLostCommits(t *testing.T) {
	onEachBackend(t, func(t *testing.T, git *gittest.Repository, remote *Remote) {
		first := git.Git("rev-parse", "main")
		git.Commit("Deploy v2", map[string]string{manifest: "v2"})
		clone := must(remote.Fetch(t.Context(), "main"))
		for _, head := range []string{git.Commit("Deploy v3", map[string]string{manifest: "v3"}), first, git.Git("commit-tree", "-m", "Rewrite", "main^{tree}")} {
			git.Git("update-ref", "refs/heads/main", head)
			for _, branch := range []string{"main", "undo"} {
				_, err := clone.Push(t.Context(), branch, change(manifest, "v1"))
				wantError(t, err, retry, "changed by another push")
				want(t, errors.Is(err, ErrMoved), branch == "main")
			}
			want(t, git.Git("show-ref", "--hash"), head)
		}
	})
}

func TestAPushLosesARaceAtTheLastMoment(t *testing.T) {
	git, remote := newRepository(t)
	onPush(git, func(w http.ResponseWriter, serve func(http.ResponseWriter)) {
		git.Commit("Deploy v3", map[string]string{manifest: "v3"})
		serve(w)
	})
	_, err := must(remote.Fetch(t.Context(), "")).Push(t.Context(), "main", change(manifest, "v0"))
	wantMoved(t, err)
	want(t, git.Read("main", manifest), "v3")
}

func TestOneOfSeveralPushesWins(t *testing.T) {
	onEachBackend(t, func(t *testing.T, git *gittest.Repository, remote *Remote) {
		var pushes sync.WaitGroup
		start, commits := make(chan struct{}), make([]string, 3)
		for i := range commits {
			clone := must(remote.Fetch(t.Context(), ""))
			pushes.Go(func() {
				<-start
				var err error
				if commits[i], err = clone.Push(t.Context(), "main", change(manifest, fmt.Sprint(i))); err != nil {
					wantMoved(t, err)
				}
			})
		}
		close(start)
		pushes.Wait()
		want(t, strings.Join(commits, ""), git.Git("rev-parse", "main"))
	})
}

func TestLocksAndHooksAreRespected(t *testing.T) {
	onEachBackend(t, func(t *testing.T, git *gittest.Repository, remote *Remote) {
		clone, lock := must(remote.Fetch(t.Context(), "")), filepath.Join(git.Dir, "refs/heads/main.lock")
		os.WriteFile(lock, nil, 0o600)
		_, err := clone.Push(t.Context(), "main", change(manifest, "v0"))
		wantMoved(t, err)
		want(t, os.Remove(lock), nil)

		os.WriteFile(filepath.Join(git.Dir, "hooks/pre-receive"), []byte("#!/bin/sh\necho 'fro\x1bzen "+git.Token+"'; seq 9999; exit 1"), 0o700)
		_, err = clone.Push(t.Context(), "main", change(manifest, "v0"))
		want(t, errors.Is(err, ErrRefused) && len(err.Error()) < 600, true)
		if _, isServer := remote.backend.(server); isServer {
			wantError(t, err, permanent, "frozen [redacted]")
		}
		want(t, git.Read("main", manifest), "v1")
	})
}

func TestAPushWithoutItsAnswerHasAnUnknownOutcome(t *testing.T) {
	for name, answer := range map[string]func(http.ResponseWriter){
		"hang up": func(http.ResponseWriter) { panic(http.ErrAbortHandler) },
		"gateway": func(w http.ResponseWriter) { w.WriteHeader(http.StatusBadGateway) },
		"empty":   func(w http.ResponseWriter) { w.Header().Set("Content-Type", "application/x-git-receive-pack-result") },
	} {
		git, remote := newRepository(t)
		onPush(git, func(w http.ResponseWriter, serve func(http.ResponseWriter)) {
			serve(httptest.NewRecorder())
			answer(w)
		})
		_, err := must(remote.Fetch(t.Context(), "")).Push(t.Context(), "main", change(manifest, name))
		wantError(t, err, unknown, "may have arrived")
		want(t, git.Read("main", manifest), name)
	}
}

func TestOnlyRegularFilesInsideTheRepositoryAreTouched(t *testing.T) {
	git, remote := newRepository(t)
	blob := git.Git("rev-parse", "main:README")
	git.Git("read-tree", "main")
	git.Git("update-index", "--add", "--cacheinfo", "100755,"+blob+",run", "--cacheinfo", "120000,"+blob+",link", "--cacheinfo", "160000,"+strings.Repeat("1", 40)+",module")
	git.Git("update-ref", "refs/heads/main", git.Git("commit-tree", "-m", "Add", git.Git("write-tree")))
	clone := must(remote.Fetch(t.Context(), ""))
	want(t, fmt.Sprint(slices.Sorted(maps.Keys(must(clone.List(t.Context(), clone.Head()))))), "[README apps/shop.yaml run]")
	for _, path := range []string{"link", "link/x", "module", "module/x", "apps", "run/x", "../x", "/x", "a//b", "a/.GIT/config", ".", ""} {
		_, err := clone.Push(t.Context(), "main", change(path, "x"))
		wantError(t, err, permanent, "is not a")
	}
	_, err := clone.Push(t.Context(), "../tags/v1", change("run", "x"))
	wantError(t, err, permanent, "not a valid name")
	_, err = clone.Push(t.Context(), "main", change(manifest, "v1"))
	wantError(t, err, permanent, "change nothing")
	_, err = clone.Push(t.Context(), "main", Commit{Name: "a\nparent"})
	wantError(t, err, permanent, "author")

	must(clone.Push(t.Context(), "main", change("run", "")))
	want(t, git.Git("diff", "--raw", "main^", "main"), ":100755 100755 "+blob[:7]+" e69de29 M\trun")
	clone = must(remote.Fetch(t.Context(), ""))
	want(t, must(clone.Read(t.Context(), clone.Head(), "run"))["run"] != nil, true) // nil would delete it
}

func TestRandomChangesGiveTheSameTreeAsGit(t *testing.T) {
	ours, _ := newRepository(t)
	theirs, _ := newRepository(t)
	remote, random := must(NewRemote(Config{URL: ours.Dir})), rand.New(rand.NewPCG(1, 2))
	paths := []string{"a/b/c", "a/b.c", "a/b0", "a-b", "a.b/ü x", "a0", manifest}
	for round := range 15 {
		commit, files := change("round", fmt.Sprint(round)), map[string]string{"round": fmt.Sprint(round)}
		for range 4 {
			path, content := paths[random.IntN(len(paths))], [][]byte{nil, nil, {'x'}, {'y'}}[random.IntN(4)]
			commit.Files[path], files[path] = content, string(content)
		}
		must(must(remote.Fetch(t.Context(), "")).Push(t.Context(), "main", commit))
		theirs.Commit("Change", files)
	}
	want(t, ours.Git("log", "--format=%T"), theirs.Git("log", "--format=%T"))
}
