package cli

import (
	"bytes"
	"context"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/year"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/watcher"
)

func TestCommandsSayTheSameFromRowsAsFromTheJournal(t *testing.T) {
	t.Parallel()
	folder, now := t.TempDir(), time.Now()
	if err := (year.Fleet{Services: 6, Deployments: 160, Seed: 1, EndsAt: now}).WriteStore(t.Context(), folder); err != nil {
		t.Fatal(err)
	}
	log := &testkit.Output{}
	var daemon sync.WaitGroup
	daemon.Go(func() {
		Run(t.Context(), []string{"run", "--config", filepath.Join(folder, year.ConfigFile)}, nil, log, log)
	})
	t.Cleanup(daemon.Wait)
	testkit.ExpectWithin(t, testkit.Patience, "the rows are built", func() bool { return strings.Contains(log.String(), "built the rows") })
	address := regexp.MustCompile(`127\.0\.0\.1:\d+`).FindString(regexp.MustCompile(`bakewatch is running.*`).FindString(log.String()))

	for _, connection := range []string{"--config=" + filepath.Join(folder, year.ConfigFile), "--url=http://" + address} {
		var journalReads int
		run := func(args ...string) string {
			t.Helper()
			var stdout, stderr bytes.Buffer
			p := NewProgram(strings.NewReader(""), &stdout, &stderr)
			p.now, p.Getenv = func() time.Time { return now }, func(name string) string { return map[string]string{"USER": "ana"}[name] }
			p.connectToDaemon = countJournalReads(p.connectToDaemon, &journalReads)
			if code := p.Run(t.Context(), append(args, connection)); code != 0 {
				t.Fatalf("%s %s: exit %d: %s", args, connection, code, &stderr)
			}
			return stdout.String()
		}
		testkit.ExpectWithin(t, testkit.Patience, "the rows are served", func() bool { // a moment after they are built
			journalReads = 0
			run("rules", "pay-api")
			return journalReads == 0
		})
		for _, command := range []string{ // not of production, whose open watches go on
			"report --since 365d -e staging --format json", "report --since 90d -e staging --owner pay --format html",
			"report --since 200d -e staging -s shop-api --format csv", "report pay-api-1.1.0", "rules pay-api",
		} {
			journalReads = 0
			got, want := run(strings.Fields(command)...), run(strings.Fields(command+" --from-journal")...)
			if got != want || journalReads != 1 {
				t.Errorf("%s %s read the journal %d times, and said\n%s\ninstead of\n%s", command, connection, journalReads, got, want)
			}
		}
		for _, first := range []string{"1", "pay-api-1.1.0-staging"} {
			if shown := run("show", first); !strings.Contains(shown, "1.1.0") {
				t.Errorf("show %s %s: %s", first, connection, shown)
			}
		}
	}
}

func countJournalReads(connect connectFunc, count *int) connectFunc {
	return func(ctx context.Context, to connectionOptions) (*daemonClient, error) {
		client, err := connect(ctx, to)
		if err != nil {
			return nil, err
		}
		read := client.readAndVerifyJournal
		client.readAndVerifyJournal = func(ctx context.Context, each func(watcher.Entry)) (nats.JournalVerificationReport, error) {
			*count++
			return read(ctx, each)
		}
		return client, nil
	}
}
