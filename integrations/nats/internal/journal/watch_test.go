package journal

import (
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/bakewatch/bakewatch/integrations/nats/internal/link"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func TestHistoryOfEntryIsItsWatchWithoutVerdicts(t *testing.T) {
	ctx := t.Context()
	conn, err := link.Open(ctx, link.Config{StoreDir: t.TempDir(), IsScratch: true, Timeout: 2 * time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close(ctx) }()
	if err := conn.EnsureStreams(ctx); err != nil {
		t.Fatal(err)
	}
	j, err := Open(ctx, conn)
	if err != nil {
		t.Fatal(err)
	}
	run := 0
	rapid.Check(t, func(t *rapid.T) {
		run++
		var entries []watcher.Entry
		var lastSeqs, watchSeqs [2]uint64
		for _, kind := range rapid.SliceOfN(rapid.SampledFrom(append(watcher.AllEntryKinds(), watcher.EntryWatchOpened, watcher.EntryNoted)), 4, 16).Draw(t, "kinds") {
			lane := rapid.IntRange(0, 1).Draw(t, "lane")
			e := watcher.Entry{Lane: rules.LaneID{Service: fmt.Sprint("s", run), Environment: fmt.Sprint("e", lane)}, Kind: kind, Seq: lastSeqs[lane]}
			if kind != watcher.EntryWatchOpened && kind != watcher.EntryCandidatePrepared {
				e.WatchSeq = watchSeqs[lane]
			}
			if e, err = j.AppendIfLaneUnchanged(ctx, e); err != nil {
				t.Fatal(err)
			}
			if entries, lastSeqs[lane] = append(entries, e), e.Seq; kind == watcher.EntryWatchOpened {
				watchSeqs[lane] = e.Seq
			}
		}
		e := entries[len(entries)-1-rapid.IntRange(0, 3).Draw(t, "later entries")]
		want, wantErr := j.ReadWatch(ctx, e.Lane, e.WatchSeq, e.Seq)
		want = slices.DeleteFunc(want, func(other watcher.Entry) bool { return other.Kind == watcher.EntryVerdicts && other.Seq != e.Seq })
		if got, err := ReadHistory(ctx, j, e); err != nil || wantErr != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("got %v, %v\nwant %v, %v", got, err, want, wantErr)
		}
	})
}
