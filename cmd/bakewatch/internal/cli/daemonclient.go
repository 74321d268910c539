package cli

import (
	"cmp"
	"context"
	"io"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/client/past"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/client/remote"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/nats/signing"
	"github.com/bakewatch/bakewatch/integrations/web"
	"github.com/bakewatch/bakewatch/internal/login"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// daemonClient is the connection to a running daemon.
type daemonClient struct {
	desk                             watcher.Desk
	deadLetters                      deadLetterClient
	publishEvent                     publishEventFunc
	askReady                         func(_ context.Context, _ rules.Deployment, failsOpen bool) (watcher.ReadyAnswer, error)
	reportEvidence                   func(context.Context, rules.Deployment) (watcher.EvidenceReceipt, error)
	followJournalSince               followJournalSinceFunc
	readAndVerifyJournal             readAndVerifyJournalFunc
	listReleaseRows                  past.ListFunc // nil in a partition
	fetchClientSignatureRequirements func(context.Context) (nats.ClientSignatureRequirements, error)
	httpCaller                       web.Caller // zero over NATS
	close                            func()
}

// publishEventFunc publishes an event and returns once NATS has stored it. Over HTTP, the daemon may add a warning.
type publishEventFunc func(ctx context.Context, subject string, event []byte) (warning string, err error)

// followJournalSinceFunc calls each for the journal's entries since a time, and for new ones until the
// context ends. With the zero time, it only reports new ones.
type followJournalSinceFunc func(ctx context.Context, since time.Time, each func(watcher.Entry) error) error

// readAndVerifyJournalFunc checks the hash chain of every lane, and calls each for every entry.
type readAndVerifyJournalFunc func(ctx context.Context, each func(watcher.Entry)) (nats.JournalVerificationReport, error)

type connectFunc func(ctx context.Context, to connectionOptions) (*daemonClient, error)

// connectionOptions says how to reach the daemon: an external NATS has a URL, and the embedded one is
// found through the daemon's store. If http has a URL, NATS isn't used.
type connectionOptions struct {
	http      remote.Config
	tokenFile string
	notices   io.Writer // where tail says that it tries again

	natsURL          string
	natsCredsFile    string
	natsNKeyFile     string
	natsLogin        login.NATSLogin
	natsDomain       string
	natsMaxBytes     int
	natsTLS          nats.TLSFiles
	natsReplicas     int // of new streams; 0: unknown
	storeDir         string
	partition        string // empty: all, if there are any
	daemonConfigFile string // has all of the above

	signedClusterName  string              // part of what is signed; empty: the daemon is asked for it
	signingKey         *signing.PrivateKey // nil: requests aren't signed
	rollbackDisarmFile string              // disarms the daemon on this machine while it exists; empty: unknown
}

// daemonRequestTimeout is for one request to the daemon.
const daemonRequestTimeout = 10 * time.Second

// addNATSFlags is for commands that need the store or NATS. They take --url only to say so.
func (p *Program) addNATSFlags(cmd *cobra.Command) *cobra.Command {
	p.addConnectionFlags(cmd)
	cmd.Flags().Lookup("url").Hidden = true
	cmd.Flags().Lookup("token-file").Hidden = true
	cmd.Flags().Lookup("tls-ca").Usage = "CA certificates for --nats"
	return cmd
}

func (p *Program) addConnectionFlags(cmd *cobra.Command) *cobra.Command {
	flags := cmd.Flags()
	flags.StringVar(&p.connectionFlagValues.http.URL, "url", "", "HTTP address of the daemon (default $BAKEWATCH_URL)")
	flags.StringVar(&p.connectionFlagValues.tokenFile, "token-file", "", "file with the token for --url (default $BAKEWATCH_TOKEN_FILE); or set $BAKEWATCH_TOKEN, or $BAKEWATCH_USER and $BAKEWATCH_PASSWORD")
	flags.StringVar(&p.connectionFlagValues.natsURL, "nats", "", "URL of the daemon's external NATS (default $NATS_URL)")
	flags.StringVar(&p.connectionFlagValues.natsCredsFile, "creds", "", "credentials file for --nats; or set $NATS_USER and $NATS_PASSWORD, or $NATS_TOKEN")
	flags.StringVar(&p.connectionFlagValues.natsDomain, "js-domain", "", "JetStream domain for --nats")
	flags.StringVar(&p.connectionFlagValues.natsNKeyFile, "nkey", "", "nkey seed file for --nats")
	flags.StringVar(&p.connectionFlagValues.natsTLS.CAFile, "tls-ca", "", "CA certificates for --url (default $BAKEWATCH_TLS_CA) or --nats")
	flags.StringVar(&p.connectionFlagValues.storeDir, "store", "", "store folder of a daemon with embedded NATS (default $BAKEWATCH_STORE, or "+defaultStoreDir+")")
	flags.StringVarP(&p.connectionFlagValues.daemonConfigFile, "config", "c", "", "the config file, which says how to reach it (default "+DefaultDaemonConfigFile+", if it exists here)")
	cmd.MarkFlagsMutuallyExclusive("url", "nats", "store", "config")
	flags.StringVar(&p.connectionFlagValues.partition, "cluster", "", "talk only to this partition (default: that of the config file, or all)")
	cmd.MarkFlagsMutuallyExclusive("creds", "nkey")
	return cmd
}

var defaultStoreDir = filepath.Join("data", "nats")

// resolveConnectionAndExecutors finds the daemon's NATS by flags, $BAKEWATCH_STORE, $NATS_URL, the daemon's file in this
// folder or the default store, in this order.
func (p *Program) resolveConnectionAndExecutors() (connectionOptions, error) {
	to := p.connectionFlagValues
	switch {
	case to.http.URL != "":
		return to, errNeedsNATS
	case to.daemonConfigFile != "":
		return p.readConnectionAndExecutors(to.daemonConfigFile)
	case to.natsURL != "":
		return to.withLoginFromEnv(p.Getenv), nil
	case to.storeDir != "":
	case p.Getenv("BAKEWATCH_STORE") != "":
		to.storeDir = p.Getenv("BAKEWATCH_STORE")
	case p.Getenv("NATS_URL") != "":
		to.natsURL = p.Getenv("NATS_URL")
		return to.withLoginFromEnv(p.Getenv), nil
	case fileExists(DefaultDaemonConfigFile):
		return p.readConnectionAndExecutors(DefaultDaemonConfigFile)
	case p.Getenv("BAKEWATCH_URL") != "" && !fileExists(defaultStoreDir):
		return to, errNeedsNATS
	default:
		to.storeDir = defaultStoreDir
	}
	to.storeDir = filepath.Clean(to.storeDir)
	to.rollbackDisarmFile = filepath.Join(to.storeDir, "disarm")
	return to, nil
}

type daemonCommandFunc func(ctx context.Context, daemon *daemonClient, args []string) error

// toCobraRunFuncWithDaemon runs a command with a connection to the daemon.
func (p *Program) toCobraRunFuncWithDaemon(do daemonCommandFunc) func(*cobra.Command, []string) error {
	return p.toCobraRunFunc(func(cmd *cobra.Command, args []string) error {
		return p.withDaemonClient(cmd.Context(), func(daemon *daemonClient) error { return do(cmd.Context(), daemon, args) })
	})
}

func (p *Program) resolveConnectionAndSigningKey() (connectionOptions, error) {
	to, err := p.resolveConnection()
	if err == nil && to.http.URL == "" {
		err = p.loadSigningKey()
	}
	to.signingKey, to.partition = p.signingKey, cmp.Or(p.connectionFlagValues.partition, to.partition)
	return to, err
}

// toCobraRunFuncWithNATS is toCobraRunFuncWithDaemon for commands that don't work over HTTP.
func (p *Program) toCobraRunFuncWithNATS(do daemonCommandFunc) func(*cobra.Command, []string) error {
	return p.toCobraRunFunc(func(cmd *cobra.Command, args []string) error {
		return p.withNATSClient(cmd.Context(), func(daemon *daemonClient) error { return do(cmd.Context(), daemon, args) })
	})
}

// withNATSClient is withDaemonClient for commands that don't work over HTTP.
func (p *Program) withNATSClient(ctx context.Context, do func(*daemonClient) error) error {
	if p.usesHTTP() {
		return errNeedsNATS
	}
	return p.withDaemonClient(ctx, do)
}

func (p *Program) withDaemonClient(ctx context.Context, do func(*daemonClient) error) error {
	to, err := p.resolveConnectionAndSigningKey()
	if err != nil {
		return err
	}
	dialing, cancel := context.WithTimeout(ctx, daemonRequestTimeout)
	defer cancel()
	daemon, err := p.connectToDaemon(dialing, to)
	if err != nil {
		return &exitError{exitCode: exitCodeFailed, err: err, hint: to.hintAfterFailedConnection() + p.suggestConnections(to)}
	}
	defer daemon.close()
	p.httpCaller = daemon.httpCaller
	return noteOlderDaemon(ctx, daemon.desk, do(daemon))
}

// hasHTTPAddressForNATS is no error by itself, because the NATS client ignores such a scheme.
func (to connectionOptions) hasHTTPAddressForNATS() bool {
	return strings.HasPrefix(to.natsURL, "http://") || strings.HasPrefix(to.natsURL, "https://")
}

func (to connectionOptions) hintAfterFailedConnection() string {
	if to.http.URL != "" {
		return remote.HintAboutOutage
	}
	if to.hasHTTPAddressForNATS() {
		return "this looks like the daemon's HTTP address: give it with --url or $BAKEWATCH_URL, and a token with $BAKEWATCH_TOKEN"
	}
	if to.natsURL != "" {
		return "check that this NATS is running, and that --creds, --nkey, $NATS_PASSWORD or $NATS_TOKEN is right"
	}
	return "check that the daemon runs on this machine with its store in " + to.storeDir +
		", or name its address with --url, its file with --config, its store with --store or its external NATS with --nats"
}

func withDaemonRequestTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, daemonRequestTimeout, slowDaemonError{})
}

// slowDaemonError counts as an outage, so that wait keeps its grace.
type slowDaemonError struct{}

func (slowDaemonError) Error() string {
	return "the daemon didn't answer within " + daemonRequestTimeout.String()
}

func (slowDaemonError) Unwrap() error { return context.DeadlineExceeded }
