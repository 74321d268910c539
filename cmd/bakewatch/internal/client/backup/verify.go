package backup

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/presence"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/watcher"
)

// Report says what a backup or a store holds.
type Report struct {
	nats.JournalVerificationReport
	At          time.Time `json:"at"`                     // when the backup began
	KeptStreams []string  `json:"kept_streams,omitempty"` // that Restore found, and left as they were
}

var missingFacts = nats.IntegrityViolation{Description: "the stream " + nats.FactStreamName + " is missing", IsLoss: true}

// VerifyStore checks a stopped or copied store. The error is a *nats.StoreLockedError if a daemon runs there.
func VerifyStore(ctx context.Context, dir string, each func(watcher.Entry)) (r Report, err error) {
	err = withCopy(ctx, dir, "", func(conn *nats.Conn, damage []nats.IntegrityViolation) error {
		return r.verify(ctx, conn, damage, each)
	})
	if _, isRunning := errors.AsType[*nats.StoreLockedError](err); isRunning {
		return r, cmp.Or(presence.CheckFiles(dir), err) // the daemon would still answer from memory
	}
	return r, err
}

// VerifyFile checks a backup by restoring it to a temporary folder.
func VerifyFile(ctx context.Context, name string, each func(watcher.Entry)) (r Report, err error) {
	err = withScratch("", func(scratch nats.Config) error { return r.verifyFile(ctx, name, scratch, each) })
	return r, err
}

func (r *Report) verifyFile(ctx context.Context, name string, scratch nats.Config, each func(watcher.Entry)) error {
	return withFile(name, func(m manifest) error { return r.restoreStreams(ctx, m, scratch, each) })
}

func (r *Report) verify(ctx context.Context, conn *nats.Conn, known []nats.IntegrityViolation, each func(watcher.Entry)) error {
	journal, err := conn.Journal(ctx)
	if err != nil {
		return err
	}
	r.JournalVerificationReport, err = journal.Verify(ctx, each)
	isKnown := func(v nats.IntegrityViolation) bool { return slices.Contains(known, v) }
	r.Violations = slices.Concat(known, slices.DeleteFunc(r.Violations, isKnown))
	return err
}
