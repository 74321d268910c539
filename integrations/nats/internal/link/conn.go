// Package link connects to NATS, and checks or creates Bakewatch's streams. Every other job starts from its Conn.
package link

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/integrations/nats/internal/embedded"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/flow"
	"github.com/bakewatch/bakewatch/internal/outage"
)

// Conn is a connection to NATS, including the embedded server if there is one.
type Conn struct {
	Config
	Server         *embedded.Server // nil: external
	NATS           *nats.Conn
	JS             jetstream.JetStream
	InstanceID     string // random, so that it differs after a restart
	Flow           flow.Monitor
	lackedSubjects []string // of EventSubjects: those that the stream lacked at the start
	lastRefusal    atomic.Pointer[timedRefusal]
	outage         *outage.Tracker
	quietTimer     *time.Timer // ends an outage
	isDisconnected atomic.Bool
	closedCh       chan struct{}
	shutdownOnce   sync.Once
}

// Open starts the embedded server or connects to the external one. It doesn't look at the streams.
func Open(ctx context.Context, cfg Config) (*Conn, error) {
	if err := cfg.applyDefaultsAndValidate(); err != nil {
		return nil, err
	}
	c := &Conn{Config: cfg, closedCh: make(chan struct{}), InstanceID: rand.Text()}
	c.trackOutages()
	if err := c.startServerIfEmbeddedAndConnect(ctx); err != nil {
		c.Shutdown()
		return nil, err
	}
	return c, nil
}

func (c *Conn) startServerIfEmbeddedAndConnect(ctx context.Context) (err error) {
	options := c.commonClientOptions()
	if c.HasPrivateInbox { // the client's own tokens are a sequence, so they can be guessed
		options = append(options, nats.CustomInboxPrefix(privateInboxPrefix+rand.Text()))
		options = append(options, nats.IgnoreAuthErrorAbort()) // a daemon waits until its user is let in again
	}
	if c.IsEmbedded() {
		if c.Server, err = embedded.Start(ctx, embedded.Config{StoreDir: c.StoreDir, ListenAddress: c.ListenAddress, IsScratch: c.IsScratch, Log: c.Log}); err != nil {
			return err
		}
		options = append(options, c.Server.ClientOptions()...)
	} else {
		serverOptions, err := externalClientOptions(c.Config)
		if err != nil {
			return err
		}
		options = append(options, serverOptions...)
	}
	if c.NATS, err = nats.Connect(c.ExternalServerURLs, options...); errors.Is(err, nats.ErrAuthorization) {
		return fmt.Errorf("connect to NATS at %s: %w; check the user, password, token or key", c.displayAddress(), err)
	} else if err != nil {
		return fmt.Errorf("connect to NATS at %s: %w", c.displayAddress(), err)
	}
	if timeout := jetstream.WithDefaultTimeout(c.Timeout); c.JetStreamDomain == "" {
		c.JS, err = jetstream.New(c.NATS, timeout)
	} else {
		c.JS, err = jetstream.NewWithDomain(c.NATS, c.JetStreamDomain, timeout)
	}
	if err != nil {
		return fmt.Errorf("create the JetStream client: %w", err)
	}
	return nil
}

// commonClientOptions returns the options for both kinds of server. The reconnect buffer is off,
// because it could send a write minutes after the caller gave up.
func (c *Conn) commonClientOptions() []nats.Option {
	return []nats.Option{
		nats.Name("bakewatch " + c.ReplicaName),
		nats.Timeout(c.Timeout),
		nats.MaxReconnects(-1),
		nats.ReconnectWait(250 * time.Millisecond),
		nats.ReconnectJitter(250*time.Millisecond, 250*time.Millisecond),
		nats.ReconnectBufSize(-1),
		nats.PingInterval(10 * time.Second),
		nats.MaxPingsOutstanding(2),
		nats.DisconnectErrHandler(c.recordDisconnect),
		nats.ReconnectHandler(c.recordReconnect),
		nats.ErrorHandler(c.recordClientError),
		nats.ClosedHandler(func(*nats.Conn) { close(c.closedCh) }),
	}
}

func externalClientOptions(cfg Config) ([]nats.Option, error) {
	options, err := LoginOptions(cfg.Login)
	if err != nil {
		return nil, err
	}
	if cfg.CredsFile != "" {
		options = append(options, credentialsOption(cfg.CredsFile))
	}
	if cfg.NKeyFile != "" {
		option, err := nkeyOption(cfg.NKeyFile)
		if err != nil {
			return nil, fmt.Errorf("nkey file %s: %w", cfg.NKeyFile, err)
		}
		options = append(options, option)
	}
	if cfg.TLS.CAFile != "" || cfg.TLS.CertFile != "" {
		options = append(options, tlsOption(cfg))
	}
	return options, nil
}

// displayAddress returns the server's address without passwords, for errors and logs.
func (c *Conn) displayAddress() string {
	if c.IsEmbedded() {
		return "store " + c.StoreDir
	}
	return redactURLs(c.ExternalServerURLs)
}

// CheckReady returns an error if the connection is down or the embedded server can't write.
func (c *Conn) CheckReady() error {
	if err := c.Server.Check(); err != nil {
		return err
	}
	if status := c.NATS.Status(); status != nats.CONNECTED {
		return fmt.Errorf("NATS at %s is not connected: %s", c.displayAddress(), status)
	}
	return nil
}

// Close drains the connection and stops the embedded server, which writes its data to disk.
// The context limits the draining, but not the server's shutdown.
func (c *Conn) Close(ctx context.Context) error {
	var errs []error
	err := c.NATS.Drain()
	// While disconnected there is nothing to drain, because nothing is buffered.
	if err != nil && !errors.Is(err, nats.ErrConnectionClosed) && !errors.Is(err, nats.ErrConnectionReconnecting) {
		errs = append(errs, fmt.Errorf("drain NATS: %w", err))
		c.NATS.Close()
	}
	select {
	case <-c.closedCh:
	case <-ctx.Done():
		errs = append(errs, fmt.Errorf("drain NATS: %w", context.Cause(ctx)))
	}
	c.Shutdown()
	return errors.Join(errs...)
}

// Shutdown runs only once: later, another process may use the store.
func (c *Conn) Shutdown() {
	c.shutdownOnce.Do(func() {
		c.quietTimer.Stop()
		if c.NATS != nil {
			c.NATS.Close()
		}
		if c.Server != nil {
			c.Server.Close()
		}
	})
}

// redactURLs removes the passwords from comma-separated URLs.
func redactURLs(urls string) string {
	parts := strings.Split(urls, ",")
	for i, part := range parts {
		u, err := url.Parse(strings.TrimSpace(part))
		if err != nil {
			parts[i] = "(invalid URL)"
			continue
		}
		if u.User != nil {
			u.User = url.User("xxxxx") // a user name without a password can be a token
		}
		parts[i] = u.String()
	}
	return strings.Join(parts, ",")
}
