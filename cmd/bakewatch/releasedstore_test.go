package main

import (
	"archive/zip"
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/watcher"
)

func TestReleasedStoreOpensWhole(t *testing.T) {
	forReleasesWith(t, "store.zip", func(t *testing.T, commit string) {
		packed, store := readReleased(t, commit+"/store.zip"), t.TempDir()
		files, err := zip.NewReader(bytes.NewReader(packed), int64(len(packed)))
		stopOn(t, err)
		stopOn(t, os.CopyFS(store, files))
		expectReleasedContents(t, commit, store)
	})
}

func TestReleasedBackupIsRestoredWhole(t *testing.T) {
	forReleasesWith(t, "store.backup", func(t *testing.T, commit string) {
		store := filepath.Join(t.TempDir(), "store")
		newCLITest(t).runAndExpectExitCode(0, "restore", "--store", store, filepath.Join(repositoryRoot, "testdata/released", commit, "store.backup"))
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
	newCLITest(t).runAndExpectExitCode(0, "journal", "verify", "--authority", store)

	conn, err := nats.StartOrConnectAndEnsureStreams(t.Context(), nats.Config{StoreDir: store})
	stopOn(t, err)
	defer func() { stopOn(t, conn.Close(context.Background())) }()
	journal, err := conn.Journal(t.Context())
	stopOn(t, err)
	var entries []watcher.Entry
	_, err = journal.Verify(t.Context(), func(e watcher.Entry) { entries = append(entries, e) })
	stopOn(t, err)
	expectRecordedFold(t, entries, commit+"/folded.jsonl.gz")
	expectPassedVersionCanBeUndone(t, entries)

	for _, line := range readReleasedLines(t, commit+"/stored.txt") {
		name, subject, _ := strings.Cut(line, " ")
		stream, err := conn.JetStream().Stream(t.Context(), name)
		stopOn(t, err)
		if _, err := stream.GetLastMsgForSubject(t.Context(), subject); err != nil {
			t.Errorf("%s: %v", line, err)
		}
	}
}
