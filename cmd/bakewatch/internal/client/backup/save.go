package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/internal/userfile"
)

const factPrefix = "bakewatch.fact."

// Save writes a new file, which gets its name only after a trial restore. Damage to the store is in the report.
func Save(ctx context.Context, from Store, name string, now time.Time) (r Report, err error) {
	if _, err := os.Lstat(name); err == nil {
		return r, fmt.Errorf("%s exists, and a backup never replaces a file; choose another name", name)
	}
	return withDraft(ctx, from, filepath.Dir(name), now, func(draft string) error { return moveIntoPlace(draft, name) })
}

// withDraft passes on a temporary backup that has stood a trial restore.
func withDraft(ctx context.Context, from Store, scratchParent string, now time.Time, use func(draft string) error) (r Report, err error) {
	m := manifest{At: now.UTC().Truncate(time.Second)}
	if !isMissing(from.DisarmFile) {
		text, _ := userfile.ReadText(from.DisarmFile, 1<<20) // it disarms even if it can't be read
		m.DisarmFile = new(string(text))
	}
	err = withScratch(scratchParent, func(scratch nats.Config) error {
		draft := filepath.Join(scratch.StoreDir, "backup")
		err := createFile(draft, func(file io.Writer) error {
			return writeFile(file, func(to io.Writer) (manifest, error) {
				err := m.addStore(ctx, from.NATS, scratch.StoreDir, to)
				return m, err
			})
		})
		if err != nil {
			return err
		}
		if err := r.verifyFile(ctx, draft, scratch, nil); err != nil {
			return fmt.Errorf("try the backup: %w", err)
		}
		return use(draft)
	})
	return r, err
}

func (m *manifest) addStore(ctx context.Context, cfg nats.Config, scratchParent string, to io.Writer) error {
	if cfg.IsEmbedded() {
		err := withCopy(ctx, cfg.StoreDir, scratchParent, func(conn *nats.Conn, damage []nats.IntegrityViolation) error {
			var r Report
			if err := r.verify(ctx, conn, damage, nil); err != nil {
				return err
			}
			m.Damage = slices.DeleteFunc(r.Violations, func(v nats.IntegrityViolation) bool { return v.Seq > 0 })
			return m.addStreams(ctx, conn, to)
		})
		if _, isRunning := errors.AsType[*nats.StoreLockedError](err); !isRunning {
			return err
		}
		if cfg, err = nats.ConfigForDaemonUsingStoreDir(cfg.StoreDir); err != nil {
			return err
		}
	}
	return withConn(ctx, cfg, func(conn *nats.Conn) error { return m.addStreams(ctx, conn, to) })
}

func (m *manifest) addStreams(ctx context.Context, conn *nats.Conn, to io.Writer) error {
	m.Server = conn.RawConn().ConnectedServerVersion()
	for _, name := range streamNames {
		switch err := m.addStream(ctx, conn, name, to); {
		case err == nil:
		case name == nats.JournalStreamName || !errors.Is(err, jetstream.ErrStreamNotFound):
			return fmt.Errorf("back up stream %s: %w", name, err)
		case name == nats.FactStreamName:
			m.Damage = append(m.Damage, missingFacts)
		}
	}
	return nil
}

func (m *manifest) addStream(ctx context.Context, conn *nats.Conn, name string, to io.Writer) error {
	stream, err := conn.JetStream().Stream(ctx, name) // a cluster doesn't answer for the snapshot of a missing stream
	if err != nil {
		return err
	}
	s, err := download(ctx, conn.JetStream(), name, to)
	if m.Snapshots = append(m.Snapshots, s); err == nil && name == nats.FactStreamName {
		m.LateFacts, err = readLateFacts(ctx, stream, s)
	}
	return err
}

// readLateFacts returns what has changed since the snapshot began. That may have neither the old value nor the new one.
func readLateFacts(ctx context.Context, facts jetstream.Stream, s snapshot) ([]jetstream.RawStreamMsg, error) {
	ctx, cancel := context.WithTimeout(ctx, replyTimeout)
	defer cancel()
	var state jetstream.StreamState
	if err := json.Unmarshal(s.State, &state); err != nil {
		return nil, err
	}
	late := map[string]jetstream.RawStreamMsg{}
	for seq := state.LastSeq; ; {
		fact, err := facts.GetMsg(ctx, seq+1, jetstream.WithGetMsgSubject(factPrefix+">"))
		if errors.Is(err, jetstream.ErrMsgNotFound) {
			return slices.Collect(maps.Values(late)), nil
		}
		if err != nil {
			return nil, err
		}
		maps.DeleteFunc(fact.Header, func(key string, _ []string) bool { return strings.HasPrefix(key, "Nats-Expected-") })
		late[fact.Subject], seq = *fact, fact.Sequence
	}
}
