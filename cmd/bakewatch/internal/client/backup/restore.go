package backup

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	client "github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/watcher"
)

// Restore fills a store that has no journal and no facts. After an error, it removes what it has made.
func Restore(ctx context.Context, name string, to Store) (r Report, err error) {
	err = withFile(name, func(m manifest) error { return r.restore(ctx, m, to) })
	return r, err
}

func (r *Report) restore(ctx context.Context, m manifest, to Store) error {
	if len(m.Damage) > 0 && m.DisarmFile == nil { // the daemon may not see this damage for itself
		m.DisarmFile = new("restored from a damaged store")
	}
	if !to.NATS.IsEmbedded() {
		return m.withDisarmFile(to.DisarmFile, func() error { return r.restoreStreams(ctx, m, to.NATS, nil) })
	}
	return r.restoreFolder(ctx, m, to)
}

func (r *Report) restoreFolder(ctx context.Context, m manifest, to Store) error {
	dir := to.NATS.StoreDir
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	data := filepath.Join(dir, dataFolder)
	if _, err := os.Lstat(data); err == nil {
		return fmt.Errorf("store %s has data, which restore never overwrites; stop the daemon and move the store away", dir)
	}
	unlock, err := nats.LockStoreToRead(dir) // a daemon may still run on files that were deleted
	if err != nil {
		return err
	}
	defer unlock()
	return withScratch(dir, func(scratch nats.Config) error {
		if err := r.restoreStreams(ctx, m, scratch, nil); err != nil {
			return err
		}
		return m.withDisarmFile(to.DisarmFile, func() error { return moveIntoPlace(filepath.Join(scratch.StoreDir, dataFolder), data) })
	})
}

// withDisarmFile writes the file first, so that a crash can't leave the data without it.
func (m *manifest) withDisarmFile(name string, restore func() error) error {
	switch {
	case m.DisarmFile == nil || !isMissing(name):
		return restore()
	case name == "":
		return errors.New("the backup needs a disarm file, which belongs beside the config file; name that with --config")
	}
	err := cmp.Or(os.WriteFile(name, []byte(*m.DisarmFile), 0o600), syncFile(name))
	if err == nil {
		err = restore()
	}
	if err != nil {
		_ = os.Remove(name)
	}
	return err
}

func (r *Report) restoreStreams(ctx context.Context, m manifest, cfg nats.Config, each func(watcher.Entry)) error {
	r.At = m.At
	return withConn(ctx, cfg, func(conn *nats.Conn) error {
		if err := checkUnused(ctx, conn.JetStream()); err != nil {
			return err
		}
		created, err := r.uploadAll(ctx, m, conn, cfg)
		if err == nil && len(m.Damage) == 0 {
			err = conn.AcceptOlderFacts(ctx)
		}
		if err == nil {
			err = r.verify(ctx, conn, m.Damage, each)
		}
		if err == nil {
			return nil
		}
		if here := conn.RawConn().ConnectedServerVersion(); here != m.Server && len(created) > 0 {
			err = fmt.Errorf("%w; the backup is from NATS %.20q, so upgrade this one (%s) if it is older", err, m.Server, here)
		}
		for _, name := range created {
			if left := conn.JetStream().DeleteStream(context.WithoutCancel(ctx), name); left != nil && !errors.Is(left, jetstream.ErrStreamNotFound) {
				err = errors.Join(err, fmt.Errorf("delete stream %s before you try again: %w", name, left))
			}
		}
		return err
	})
}

func checkUnused(ctx context.Context, js jetstream.JetStream) error {
	for _, name := range []string{nats.JournalStreamName, nats.FactStreamName} {
		switch _, err := js.Stream(ctx, name); {
		case err == nil:
			return fmt.Errorf("stream %s exists, which restore never overwrites; stop all daemons, back up what is there, and delete %s and %s",
				name, nats.JournalStreamName, nats.FactStreamName)
		case !errors.Is(err, jetstream.ErrStreamNotFound):
			return fmt.Errorf("look for stream %s: %w", name, err)
		}
	}
	return nil
}

// eventSubjects find the streams that stay if they have survived, because their events are newer than the backup's.
var eventSubjects = map[string]string{nats.DefaultDeploymentStreamName: "deployments.>", nats.DeadLetterStreamName: "bakewatch.dead.>"}

func (r *Report) uploadAll(ctx context.Context, m manifest, conn *nats.Conn, cfg nats.Config) (created []string, _ error) {
	for _, s := range m.Snapshots {
		if subject, mayStay := eventSubjects[s.Stream]; mayStay {
			if name, err := conn.JetStream().StreamNameBySubject(ctx, subject); err == nil {
				r.KeptStreams = append(r.KeptStreams, name)
				continue
			}
		}
		if err := s.adaptTo(cfg); err != nil {
			return created, err
		}
		isCreated, err := s.upload(ctx, conn.JetStream())
		if isCreated {
			created = append(created, s.Stream)
		}
		if err == nil && s.Stream == nats.FactStreamName {
			err = m.completeFacts(ctx, conn)
		}
		if err != nil {
			return created, fmt.Errorf("restore stream %s: %w", s.Stream, err)
		}
	}
	return created, nil
}

func (s snapshot) adaptTo(cfg nats.Config) error {
	if cfg.IsEmbedded() {
		cfg.ReplicasOfNewStreams = 1
		delete(s.Config, "placement")
		delete(s.Config, "max_bytes") // no key could raise it
	}
	if cfg.ReplicasOfNewStreams > 0 {
		s.Config["num_replicas"] = json.RawMessage(strconv.Itoa(cfg.ReplicasOfNewStreams))
	}
	if cfg.MaxStreamBytes == 0 {
		return nil
	}
	var state jetstream.StreamState
	if json.Unmarshal(s.State, &state) != nil {
		return errDamagedFile
	}
	if state.Bytes >= uint64(cfg.MaxStreamBytes) { // the server would drop the oldest messages
		return fmt.Errorf("stream %s has %d bytes; set max_bytes in [nats] to more than that", s.Stream, state.Bytes)
	}
	s.Config["max_bytes"] = strconv.AppendInt(nil, cfg.MaxStreamBytes, 10)
	if s.Stream != nats.DeadLetterStreamName {
		s.Config["discard"] = json.RawMessage(`"new"`)
	}
	return nil
}

// completeFacts adds the late facts and the mark of a restore, so that the journal is never there without it.
// It ends all leases, because that of an embedded NATS would last for days.
func (m *manifest) completeFacts(ctx context.Context, conn *nats.Conn) error {
	for _, fact := range m.LateFacts {
		if !strings.HasPrefix(fact.Subject, factPrefix) {
			return errDamagedFile
		}
		if _, err := conn.JetStream().PublishMsg(ctx, &client.Msg{Subject: fact.Subject, Header: fact.Header, Data: fact.Data}); err != nil {
			return err
		}
	}
	if err := conn.MarkRestored(ctx, m.At); err != nil {
		return err
	}
	facts, err := conn.FactStore(ctx)
	if err != nil {
		return err
	}
	leases, err := facts.ListFactsOfKind(ctx, nats.FactKindLease)
	for _, lease := range leases {
		err = errors.Join(err, facts.Delete(ctx, lease.Kind, lease.Key))
	}
	return err
}
