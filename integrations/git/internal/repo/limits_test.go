package repo

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/go-git/go-git/v5/plumbing"
	"github.com/go-git/go-git/v5/plumbing/format/packfile"
	"github.com/go-git/go-git/v5/storage/memory"

	"github.com/bakewatch/bakewatch/internal/testkit/gittest"
)

func TestLargeFilesAreLeftOutAndNothingIsFetchedTwice(t *testing.T) {
	onEachBackend(t, func(t *testing.T, git *gittest.Repository, remote *Remote) {
		head := git.Commit("Add", map[string]string{"huge": strings.Repeat("x", 3<<20), "fits": strings.Repeat("x", 1<<20)})
		clone := must(remote.Fetch(t.Context(), ""))
		for range 2 {
			files := must(clone.Read(t.Context(), head, "huge", "fits", manifest))
			want(t, fmt.Sprint(len(files), len(files["fits"]), len(files[manifest])), "2 1048576 2")
			git.Handler = http.NotFoundHandler()
		}
		_, err := clone.Read(t.Context(), head, make([]string, 2001)...)
		wantError(t, err, permanent, "limit is 2000")
	})
}

func TestWithoutPartialClonesTheLimitShortensHistory(t *testing.T) {
	for _, setting := range []string{"uploadpack.allowFilter", "uploadpack.allowAnySHA1InWant"} {
		git, remote := newRepository(t)
		git.Git("config", setting, "false")
		git.Commit("Add", map[string]string{"huge": strings.Repeat("x", 3<<20)})
		_, err := remote.Fetch(t.Context(), "")
		wantError(t, err, permanent, "limit of 2 MiB")
		before := git.Commit("Remove", map[string]string{"huge": ""})
		git.Commit("Deploy v2", map[string]string{manifest: "v2"})
		clone := must(remote.Fetch(t.Context(), ""))
		want(t, len(must(clone.Log(t.Context()))), 2)
		want(t, string(must(clone.Read(t.Context(), before, manifest))[manifest]), "v1")
	}
}

// newDeltaPack has ten files of 1,000 bytes, of which nine are deltas.
func newDeltaPack() []byte {
	store := memory.NewStorage()
	var ids []plumbing.Hash
	for i := range 10 {
		blob := &plumbing.MemoryObject{}
		blob.SetType(plumbing.BlobObject)
		fmt.Fprintf(blob, "%s%d", strings.Repeat("abcdefghi", 111), i)
		ids = append(ids, must(store.SetEncodedObject(blob)))
	}
	var pack bytes.Buffer
	must(packfile.NewEncoder(&pack, store, false).Encode(ids, 10))
	return pack.Bytes()
}

func TestDeltasCountWithTheirFullSize(t *testing.T) {
	store := memory.NewStorage()
	_, err := readPack(bytes.NewReader(newDeltaPack()), store, 10_000, false)
	want(t, errors.Is(err, errOverLimit) && len(store.Objects) == 0, true)
	want(t, must(readPack(bytes.NewReader(newDeltaPack()), store, 20_000, false)), 10*(1000+objectOverhead))
}

func FuzzNoAnswerStoresMoreThanTheLimit(f *testing.F) {
	f.Add(append([]byte("0032"+strings.Repeat("1", 40)+" HEAD\n00000008NAK\n"), newDeltaPack()...), uint16(20_000))
	f.Fuzz(func(t *testing.T, answer []byte, limit uint16) {
		stream, store, left := bytes.NewReader(answer), memory.NewStorage(), int64(limit)
		dial := func(context.Context, string) (*connection, error) {
			return &connection{refs: stream, isStream: true, send: func([]byte) (io.Reader, error) { return stream, nil }}, nil
		}
		server{dial, left}.fetch(t.Context(), store, []plumbing.Hash{{1}}, 1, left)
		for _, object := range store.Objects {
			left -= object.Size()
		}
		want(t, left >= 0, true)
	})
}
