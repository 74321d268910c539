package journalfeed_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/client/journalfeed"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func TestPagesAndTheExportHaveEachOwnEntryOnce(t *testing.T) {
	conn, err := nats.StartOrConnectAndEnsureStreams(t.Context(), nats.Config{StoreDir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(context.WithoutCancel(t.Context()))
	journal, err := conn.Journal(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	feed := journalfeed.Feed{Conn: conn, Journal: journal, IsShown: func(e watcher.Entry) bool { return e.Text == "own" }}
	var want []uint64
	last := watcher.Entry{
		SchemaVersion: watcher.EntrySchemaVersion, Kind: watcher.EntryNoted, NoteTopic: watcher.NoteTopicOutdatedEvent, At: time.Now(),
		Lane: rules.LaneID{Environment: "production", Service: "checkout"},
	}
	for i := range 180 {
		next := last
		next.PreviousLaneEntryHash = last.Hash
		next.Text = []string{"own", "foreign", "own"}[i%3]
		if last, err = journal.AppendIfLaneUnchanged(t.Context(), next); err != nil {
			t.Fatal(err)
		}
		if last.Text == "own" {
			want = append(want, last.Seq)
		}
	}

	var paged []uint64
	pages := 0
	for from := uint64(0); from <= last.Seq; pages++ {
		page, err := feed.ReadPage(t.Context(), from, time.Now().Add(-time.Hour))
		if err != nil {
			t.Fatal(err)
		}
		for _, line := range page.Entries {
			paged = append(paged, line.Seq)
		}
		from = page.Next
	}
	if !slices.Equal(paged, want) || pages < 2 {
		t.Errorf("%d pages have %v", pages, paged)
	}
	if page, err := feed.ReadPage(t.Context(), 0, time.Time{}); err != nil || len(page.Entries) > 0 || page.Next != last.Seq+1 {
		t.Errorf("without a start: %+v, %v", page, err)
	}

	var exported []uint64
	end, err := feed.ReadAll(t.Context(), func(e watcher.Entry) { exported = append(exported, e.Seq) })
	if err != nil || !end.IsIntact || !slices.Equal(exported, want) {
		t.Errorf("the export has %v: %+v, %v", exported, end, err)
	}
	last.PreviousLaneEntryHash = "forged"
	if _, err := journal.AppendIfLaneUnchanged(t.Context(), last); err != nil {
		t.Fatal(err)
	}
	if end, err := feed.ReadAll(t.Context(), func(watcher.Entry) {}); err != nil || end.IsIntact {
		t.Errorf("with a wrong hash: %+v, %v", end, err)
	}
}
