package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/client/remote"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/internal/releaserow"
	"github.com/bakewatch/bakewatch/watcher"
)

// connectOverHTTP returns a client without dead letters, which need NATS.
func connectOverHTTP(ctx context.Context, to connectionOptions) (*daemonClient, error) {
	client, err := remote.Connect(ctx, to.http)
	if err != nil {
		return nil, err
	}
	localName, _ := resolvePersonName("") // counts only with believe_local
	onOutage := func(err error) { fmt.Fprintf(to.notices, "Trying again: %s\n", err) }
	return &daemonClient{
		desk: client, httpCaller: client.Caller, askReady: client.AskReady, reportEvidence: client.ReportEvidence,
		publishEvent: func(ctx context.Context, _ string, event []byte) (string, error) { return client.Announce(ctx, event) },
		followJournalSince: func(ctx context.Context, since time.Time, each func(watcher.Entry) error) error {
			return client.FollowJournal(ctx, since, remote.Reader{ClaimedName: localName, OnEntry: each, OnOutage: onOutage})
		},
		readAndVerifyJournal: func(ctx context.Context, each func(watcher.Entry)) (found nats.JournalVerificationReport, _ error) {
			isIntact, err := client.ReadJournal(ctx, remote.Reader{ClaimedName: localName, OnEntry: func(e watcher.Entry) error { each(e); return nil }})
			if err == nil && !isIntact {
				found.Violations = []nats.IntegrityViolation{{Description: "the daemon has found changed or missing entries"}}
			}
			return found, err
		},
		listReleaseRows: func(ctx context.Context, q releaserow.Query) (releaserow.Page, error) {
			return client.ListReleaseRows(ctx, q, remote.Reader{ClaimedName: localName})
		},
		fetchClientSignatureRequirements: func(context.Context) (nats.ClientSignatureRequirements, error) {
			return nats.ClientSignatureRequirements{}, nil // the daemon signs for a token
		},
		close: func() {},
	}, nil
}

// resolveConnection chooses between HTTP and NATS, for a command that can use both.
func (p *Program) resolveConnection() (connectionOptions, error) {
	if !p.usesHTTP() {
		return p.resolveConnectionAndExecutors()
	}
	flags := p.connectionFlagValues
	if p.signingKeyFile != "" && p.signingKeyFile != p.Getenv(signingKeyFileEnvVar) {
		return connectionOptions{}, newUsageError("--key signs only on NATS; with a URL, use a token or a login")
	}
	cfg, err := remote.LoadConfig(remote.Flags{URL: flags.http.URL, TokenFile: flags.tokenFile, CAFile: flags.natsTLS.CAFile}, p.Getenv)
	if err != nil {
		return connectionOptions{}, &exitError{exitCode: exitCodeUsage, err: err}
	}
	cfg.Partition = flags.partition
	return connectionOptions{http: cfg, notices: p.stderr}, nil
}

// usesHTTP lets $BAKEWATCH_URL replace no other way that may work, so that setting it moves no command to another daemon.
func (p *Program) usesHTTP() bool {
	flags := p.connectionFlagValues
	switch {
	case flags.http.URL != "":
		return true
	case p.Getenv("BAKEWATCH_URL") == "", flags.natsURL+flags.storeDir+flags.daemonConfigFile != "":
		return false
	}
	other := p.describeOtherConnection()
	if other != "" {
		p.printNoteOnce("$BAKEWATCH_URL is ignored, because " + other + ". To use it, add --url \"$BAKEWATCH_URL\".")
	}
	return other == ""
}

// describeOtherConnection returns "" if neither the environment nor this folder leads to a NATS.
func (p *Program) describeOtherConnection() string {
	for _, name := range []string{"BAKEWATCH_STORE", "NATS_URL"} {
		if p.Getenv(name) != "" {
			return "$" + name + " is set"
		}
	}
	storeDir := defaultStoreDir
	if daemon := loadOnlyNATSSection(DefaultDaemonConfigFile); daemon != nil {
		if !daemon.NATS.IsEmbedded() {
			return DefaultDaemonConfigFile + " names a NATS"
		}
		storeDir = daemon.NATS.StoreDir
	}
	if fileExists(storeDir) {
		return "there is a store in " + storeDir
	}
	return ""
}

func (p *Program) printNoteOnce(note string) {
	if note != p.lastNote {
		fmt.Fprintln(p.stderr, toPrintableLine(note))
	}
	p.lastNote = note
}

// noteOnlyPartition keeps a list or an order from seeming to cover all partitions, as it does over NATS.
func (p *Program) noteOnlyPartition() {
	if name := p.httpCaller.Partition; name != "" && p.connectionFlagValues.partition == "" {
		p.printNoteOnce("This covers only the partition " + name + ". Each partition has its own URL.")
	}
}

var errNeedsNATS = &exitError{
	exitCode: exitCodeUsage, err: errors.New("this command needs the daemon's store or its NATS, and doesn't work with a URL"),
	hint: "run it on the daemon's machine or in its pod, or use --config, --store or --nats",
}

// hintOfHTTPError returns "" unless the HTTP client knows better than the command what to do.
func hintOfHTTPError(err error) string {
	if failure, ok := errors.AsType[*remote.Error](err); ok {
		return failure.Hint
	}
	return ""
}
