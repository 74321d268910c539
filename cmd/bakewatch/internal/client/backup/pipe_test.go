package backup

import (
	"bytes"
	"crypto/rand"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/integrations/nats"
)

func TestPipesWorkWhereOnlyTheStoreCanBeWritten(t *testing.T) {
	ctx, from, to := t.Context(), newEmbedded(t), newEmbedded(t)
	fill(t, from)
	t.Setenv("TMPDIR", filepath.Join(t.TempDir(), "missing"))
	var pipe bytes.Buffer
	must(SaveTo(ctx, from, &pipe, time.Now()))
	for want, input := range map[string]io.Reader{
		"is empty": strings.NewReader(""), "isn't a file from": rand.Reader, "cut short": bytes.NewReader(pipe.Bytes()[:pipe.Len()-1]),
	} {
		_, err := RestoreFrom(ctx, input, to)
		expectError(t, err, want)
	}
	if r := must(RestoreFrom(ctx, &pipe, to)); r.LastSeq != 3 || len(r.Violations) > 0 {
		t.Errorf("restored %+v", r)
	}
	for _, s := range []Store{from, to} {
		if left := must(filepath.Glob(filepath.Join(s.NATS.StoreDir, ".bakewatch-*"))); len(left) > 0 {
			t.Errorf("left %q", left)
		}
	}
	facts := must(open(t, to).JetStream().Stream(ctx, nats.FactStreamName))
	if _, err := facts.GetLastMsgForSubject(ctx, factPrefix+"store.restored"); err != nil {
		t.Errorf("the store doesn't know that it was restored: %v", err)
	}
}

func TestStoreThatIsDeletedUnderADaemonIsNeitherWholeNorFree(t *testing.T) {
	t.Parallel()
	s := newEmbedded(t)
	fill(t, s)
	file, _ := save(t, s)
	check(os.Rename(filepath.Join(s.NATS.StoreDir, dataFolder), filepath.Join(t.TempDir(), "away")))
	_, err := VerifyStore(t.Context(), s.NATS.StoreDir, nil)
	expectError(t, err, "are gone")
	_, err = Restore(t.Context(), file, s)
	expectError(t, err, "is in use")
}
