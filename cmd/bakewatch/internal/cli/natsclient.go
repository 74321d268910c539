package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	client "github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/client/journalfeed"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/client/past"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/nats/signing"
	"github.com/bakewatch/bakewatch/internal/releaserow"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func (to connectionOptions) natsConfig() nats.Config {
	return nats.Config{
		StoreDir: to.storeDir, ExternalServerURLs: to.natsURL, CredsFile: to.natsCredsFile, NKeyFile: to.natsNKeyFile, Login: to.natsLogin, TLS: to.natsTLS,
		JetStreamDomain: to.natsDomain, ReplicasOfNewStreams: to.natsReplicas, MaxStreamBytes: int64(to.natsMaxBytes),
	}
}

// withLoginFromEnv takes secrets from variables, because other users can read flags.
func (to connectionOptions) withLoginFromEnv(Getenv func(string) string) connectionOptions {
	switch {
	case to.natsCredsFile+to.natsNKeyFile != "", strings.Contains(to.natsURL, "@"):
	case Getenv("NATS_USER") != "":
		to.natsLogin.User, to.natsLogin.PasswordEnv = Getenv("NATS_USER"), "NATS_PASSWORD"
	case Getenv("NATS_TOKEN") != "":
		to.natsLogin.TokenEnv = "NATS_TOKEN"
	}
	return to
}

func connectToNATS(ctx context.Context, to connectionOptions, hasPrivateInbox bool) (*nats.Conn, error) {
	cfg := to.natsConfig()
	if to.storeDir != "" {
		local, err := nats.ConfigForDaemonUsingStoreDir(to.storeDir)
		if err != nil {
			return nil, err
		}
		cfg = local
	}
	cfg.Timeout, cfg.Partition, cfg.HasPrivateInbox = daemonRequestTimeout, to.partition, hasPrivateInbox
	return nats.StartOrConnectWithoutStreamCheck(ctx, cfg)
}

func connectToDaemon(ctx context.Context, to connectionOptions) (*daemonClient, error) {
	if to.http.URL != "" {
		return connectOverHTTP(ctx, to)
	}
	conn, err := connectToNATS(ctx, to, false)
	if err != nil {
		return nil, err
	}
	desk := conn.NewDeskRouter(to.signingKey, to.signedClusterName)
	var listReleaseRows past.ListFunc
	if lister, hasRows := desk.(releaserow.Lister); hasRows {
		listReleaseRows = lister.ListReleaseRows
	}
	return &daemonClient{
		desk:                 desk,
		listReleaseRows:      listReleaseRows,
		deadLetters:          conn,
		publishEvent:         newPublishEventFunc(conn, to.signingKey),
		followJournalSince:   newFollowJournalSinceFunc(conn),
		readAndVerifyJournal: newReadAndVerifyJournalFunc(conn),
		fetchClientSignatureRequirements: func(ctx context.Context) (nats.ClientSignatureRequirements, error) {
			return nats.FetchClientSignatureRequirements(ctx, conn.RawConn())
		},
		askReady: func(ctx context.Context, d rules.Deployment, failsOpen bool) (watcher.ReadyAnswer, error) {
			return conn.AskReady(ctx, to.signingKey, d, failsOpen)
		},
		reportEvidence: func(ctx context.Context, d rules.Deployment) (watcher.EvidenceReceipt, error) {
			return conn.ReportEvidence(ctx, to.signingKey, d)
		},
		close: func() { conn.RawConn().Close() },
	}, nil
}

func newPublishEventFunc(conn *nats.Conn, key *signing.PrivateKey) publishEventFunc {
	return func(ctx context.Context, subject string, event []byte) (string, error) {
		msg := &client.Msg{Subject: subject, Data: event}
		if key != nil {
			headers, err := key.Sign(signing.SignedContent{Subject: subject, Body: event}, time.Now())
			if err != nil {
				return "", err
			}
			msg.Header = headers
		}
		_, err := conn.JetStream().PublishMsg(ctx, msg)
		refusal, isRefused := errors.AsType[*jetstream.APIError](err)
		switch {
		case isRefused:
			return "", fmt.Errorf("announce on %s: %s", subject, refusal.Description)
		case errors.Is(err, jetstream.ErrNoStreamResponse):
			return "", &exitError{
				exitCode: exitCodeFailed, err: fmt.Errorf("announce on %s: the event wasn't stored, because no stream has this subject", subject),
				hint: "check that this is the daemon's NATS, and start the daemon once",
			}
		case err != nil:
			return "", fmt.Errorf("announce on %s: %w", subject, err)
		}
		return "", nil
	}
}

func newReadAndVerifyJournalFunc(conn *nats.Conn) readAndVerifyJournalFunc {
	return func(ctx context.Context, each func(watcher.Entry)) (nats.JournalVerificationReport, error) {
		journal, err := conn.Journal(ctx)
		if err != nil {
			return nats.JournalVerificationReport{}, err
		}
		return journal.Verify(ctx, each)
	}
}

func newFollowJournalSinceFunc(conn *nats.Conn) followJournalSinceFunc {
	return func(ctx context.Context, since time.Time, each func(watcher.Entry) error) error {
		journal, err := conn.Journal(ctx)
		if err != nil {
			return err
		}
		from := uint64(0) // only new entries
		if !since.IsZero() {
			if from, err = journalfeed.FindFirstSeqSince(ctx, conn, since); err != nil {
				return err
			}
		}
		return journal.FollowEntries(ctx, from, each)
	}
}
