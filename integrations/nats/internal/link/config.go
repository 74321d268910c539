package link

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/integrations/nats/internal/wire"
	"github.com/bakewatch/bakewatch/internal/login"
)

// Defaults of a Config.
const (
	DefaultListenAddress = "127.0.0.1:0"
	DefaultTimeout       = 10 * time.Second
)

// Config says which NATS to use. Set either StoreDir (embedded) or ExternalServerURLs (external).
type Config struct {
	// ReplicaName names this process in connections and in the lease; default: host and pid.
	ReplicaName string
	// Partition names the daemon's partition, or the one that a command talks to. Empty: there are no partitions.
	Partition string

	// StoreDir is the directory of the embedded server. It is created if necessary. Only
	// one process can use it at a time.
	StoreDir string
	// ListenAddress is where the embedded server accepts connections from commands on
	// this machine; default: any free port on 127.0.0.1.
	ListenAddress string
	// IsScratch is for a temporary store. Its server opens no port, and doesn't wait for the disk.
	IsScratch bool

	// ExternalServerURLs are the URLs of an external NATS, separated by commas.
	ExternalServerURLs string
	CredsFile          string
	NKeyFile           string
	TLS                TLSFiles
	Login              login.NATSLogin
	JetStreamDomain    string
	// HasPrivateInbox receives replies where pipelines and people can't read them. It needs the daemon's
	// permissions. Set it if you read facts, which hold keys. StartOrConnectAndEnsureStreams always sets it.
	HasPrivateInbox bool

	// ExistingEventStream is an existing stream of deployment events, which Bakewatch never
	// changes; default: Bakewatch's own stream DEPLOYMENTS.
	ExistingEventStream string
	// EventSubjects are the subjects of deployment events; default: DefaultEventSubjects.
	EventSubjects []string
	// CreateStreams creates and updates the streams on an external NATS. On the
	// embedded one, this always happens.
	CreateStreams bool
	// ReplicasOfNewStreams is the number of replicas of new streams; default 1.
	ReplicasOfNewStreams int
	// MaxStreamBytes limits each new stream, and raises lower limits of existing ones; default: no limit.
	MaxStreamBytes int64
	// Retention is how long the journal keeps an entry at least; default: JournalMaxAge. Connecting never shortens that.
	Retention time.Duration

	// Timeout limits connecting and each request; default 10s.
	Timeout time.Duration
	Log     *slog.Logger
}

// TLSFiles are PEM files for a TLS connection. All are optional.
type TLSFiles struct {
	CAFile   string `toml:"ca_file" json:"ca_file,omitempty" doc:"Certificate authorities to trust."`
	CertFile string `toml:"cert_file" json:"cert_file,omitempty" doc:"Client certificate."`
	KeyFile  string `toml:"key_file" json:"key_file,omitempty" doc:"Key of the client certificate."`
}

// IsEmbedded reports whether the server runs in this process.
func (c Config) IsEmbedded() bool { return c.StoreDir != "" }

func (c *Config) applyDefaultsAndValidate() error {
	var errs []error
	switch {
	case c.StoreDir == "" && c.ExternalServerURLs == "":
		errs = append(errs, errors.New("nats: set a store directory (embedded server) or a URL (external server)"))
	case c.StoreDir != "" && c.ExternalServerURLs != "":
		errs = append(errs, errors.New("nats: set a store directory (embedded server) or a URL (external server), not both"))
	}
	if c.CredsFile != "" && c.NKeyFile != "" {
		errs = append(errs, errors.New("nats: set a credentials file or an nkey file, not both"))
	}
	if (c.TLS.CertFile == "") != (c.TLS.KeyFile == "") {
		errs = append(errs, errors.New("nats: a TLS certificate needs its key file, and a key its certificate file"))
	}
	if c.ExistingEventStream != "" && isReservedStream(c.ExistingEventStream) {
		errs = append(errs, fmt.Errorf("nats: stream %q can't be used for deployment events, because Bakewatch keeps its own data there", c.ExistingEventStream))
	}
	if c.Partition != "" && !wire.IsToken(c.Partition) {
		errs = append(errs, fmt.Errorf("nats: %q is not the name of a partition; use letters, digits, - and _", c.Partition))
	}
	if strings.ContainsAny(c.JetStreamDomain, ".*> \t\r\n") {
		errs = append(errs, fmt.Errorf("nats: %q is not a JetStream domain; write one word, without dots or wildcards", c.JetStreamDomain))
	}
	if c.ReplicaName == "" {
		c.ReplicaName = defaultReplicaName()
	}
	c.ListenAddress = cmp.Or(c.ListenAddress, DefaultListenAddress)
	if len(c.EventSubjects) == 0 {
		c.EventSubjects = DefaultEventSubjects()
	}
	c.ReplicasOfNewStreams = cmp.Or(c.ReplicasOfNewStreams, 1)
	c.Timeout = cmp.Or(c.Timeout, DefaultTimeout)
	c.Log = cmp.Or(c.Log, slog.New(slog.DiscardHandler))
	return errors.Join(errs...)
}

func defaultReplicaName() string {
	host, err := os.Hostname()
	if err != nil {
		host = "unknown"
	}
	return host + "/" + strconv.Itoa(os.Getpid())
}
