package repotest

import (
	"archive/zip"
	"bytes"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func TestReleasedStoreOpensWhole(t *testing.T) {
	forReleasesWith(t, "store.zip", func(t *testing.T, commit string) {
		expectReleasedContents(t, commit, unpackReleasedStore(t, commit))
	})
}

func unpackReleasedStore(t *testing.T, commit string) (folder string) {
	packed, folder := readReleased(t, commit+"/store.zip"), t.TempDir()
	files, err := zip.NewReader(bytes.NewReader(packed), int64(len(packed)))
	testkit.StopOn(t, err)
	testkit.StopOn(t, os.CopyFS(folder, files))
	return folder
}

func TestReleasedBackupIsRestoredWhole(t *testing.T) {
	forReleasesWith(t, "store.backup", func(t *testing.T, commit string) {
		store := filepath.Join(t.TempDir(), "store")
		runCommand(t, "restore", "--store", store, filepath.Join(repositoryRoot, "testdata/released", commit, "store.backup"))
		expectReleasedContents(t, commit, store)
	})
}

func forReleasesWith(t *testing.T, file string, test func(t *testing.T, commit string)) {
	t.Parallel()
	for name := range releasedSums {
		if commit, has := strings.CutSuffix(name, "/"+file); has {
			t.Run(commit, func(t *testing.T) {
				t.Parallel()
				test(t, commit)
			})
		}
	}
}

func expectReleasedContents(t *testing.T, commit, store string) {
	t.Helper()
	runCommand(t, "journal", "verify", "--authority", store)

	conn, err := nats.StartOrConnectAndEnsureStreams(t.Context(), nats.Config{StoreDir: store})
	testkit.StopOn(t, err)
	defer func() { testkit.StopOn(t, conn.Close(context.Background())) }()
	journal, err := conn.Journal(t.Context())
	testkit.StopOn(t, err)
	var entries []watcher.Entry
	_, err = journal.Verify(t.Context(), func(e watcher.Entry) { entries = append(entries, e) })
	testkit.StopOn(t, err)
	expectRecordedFold(t, entries, commit+"/folded.jsonl.gz")
	expectPassedVersionCanBeUndone(t, entries)

	for _, line := range readReleasedLines(t, commit+"/stored.txt") {
		name, subject, _ := strings.Cut(line, " ")
		stream, err := conn.JetStream().Stream(t.Context(), name)
		testkit.StopOn(t, err)
		if _, err := stream.GetLastMsgForSubject(t.Context(), subject); err != nil {
			t.Errorf("%s: %v", line, err)
		}
	}
}

// expectPassedVersionCanBeUndone looks for a pass in a released journal that an order could have undone right after it.
func expectPassedVersionCanBeUndone(t *testing.T, entries []watcher.Entry) {
	t.Helper()
	byLane, plans, offers := map[rules.LaneID][]watcher.Entry{}, map[rules.LaneID]*rules.Plan{}, []watcher.RollbackOffer{}
	for _, e := range entries {
		byLane[e.Lane] = append(byLane[e.Lane], e)
		if e.Kind == watcher.EntryWatchOpened {
			plans[e.Lane] = e.Plan
		}
		if e.Outcome != watcher.OutcomePassed {
			continue
		}
		lane := watcher.RebuildLane(e.Lane, byLane[e.Lane])
		if past, err := lane.FindWatchToReopen(); err == nil {
			lane.Ledger.Ended = lane.RecallWatch(past, byLane[e.Lane])
			offers = append(offers, lane.OfferRollback(past, watcher.LaneInput{Now: e.At, PlanToReopen: plans[e.Lane]}))
		}
	}
	if !slices.ContainsFunc(offers, func(o watcher.RollbackOffer) bool { return o.IsOpen() && !strings.Contains(o.Doubt, "journal") }) {
		t.Errorf("no passed version can be undone: %+v", offers)
	}
}
