package cli

import (
	"bytes"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/integrations/nats"
)

func TestBackupGoesThroughPipesWithoutItsReport(t *testing.T) {
	t.Parallel()
	store := t.TempDir()
	conn, err := nats.StartOrConnectAndEnsureStreams(t.Context(), nats.Config{StoreDir: store, IsScratch: true})
	if err != nil {
		t.Fatal(err)
	}
	_ = conn.Close(t.Context())
	run := func(input string, args ...string) (stdout, stderr string) {
		var out, errs bytes.Buffer
		if code := Run(t.Context(), args, strings.NewReader(input), &out, &errs); code != 0 {
			t.Fatalf("%q: exit %d: %s", args, code, &errs)
		}
		return out.String(), errs.String()
	}
	saved, report := run("", "backup", "-", "--store", store, "--output", "json")
	run(saved, "journal", "verify", "-")
	restored, _ := run(saved, "restore", "-", "--store", t.TempDir())
	if !strings.Contains(report, `"entries"`) || !strings.Contains(restored, "need a person") {
		t.Errorf("backup said %q, and restore %q", report, restored)
	}
}
