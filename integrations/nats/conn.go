package nats

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// Conn is a connection to NATS, including the embedded server if there is one.
type Conn struct {
	cfg            Config
	log            *slog.Logger
	embeddedServer *embeddedServer // nil: external
	nc             *nats.Conn
	js             jetstream.JetStream
	closedCh       chan struct{}
	shutdownOnce   sync.Once
	instanceID     string // random, so that it differs after a restart
}

// StartOrConnectAndEnsureStreams starts the embedded server or connects to the external one. Then it checks the
// streams, and creates them if the configuration allows it. The error is a
// *StoreLockedError if another process uses the store directory.
func StartOrConnectAndEnsureStreams(ctx context.Context, cfg Config) (*Conn, error) {
	cfg.HasPrivateInbox = true
	c, err := StartOrConnectWithoutStreamCheck(ctx, cfg)
	if err != nil {
		return nil, err
	}
	if err := c.EnsureStreamsOrOnlyCheck(ctx); err != nil {
		c.shutdown()
		return nil, err
	}
	return c, nil
}

// StartOrConnectWithoutStreamCheck is like StartOrConnectAndEnsureStreams, but doesn't check or create streams.
func StartOrConnectWithoutStreamCheck(ctx context.Context, cfg Config) (*Conn, error) {
	if err := cfg.applyDefaultsAndValidate(); err != nil {
		return nil, err
	}
	c := &Conn{cfg: cfg, log: cfg.Log, closedCh: make(chan struct{}), instanceID: rand.Text()}
	if err := c.startServerIfEmbeddedAndConnect(ctx); err != nil {
		c.shutdown()
		return nil, err
	}
	return c, nil
}

func (c *Conn) startServerIfEmbeddedAndConnect(ctx context.Context) (err error) {
	options := c.commonClientOptions()
	if c.cfg.HasPrivateInbox { // the client's own tokens are a sequence, so they can be guessed
		options = append(options, nats.CustomInboxPrefix(privateInboxPrefix+rand.Text()))
	}
	if c.cfg.IsEmbedded() {
		if c.embeddedServer, err = lockStoreAndStartEmbeddedServer(ctx, c.cfg); err != nil {
			return err
		}
		options = append(options, c.embeddedServer.clientOptions()...)
	} else {
		serverOptions, err := externalClientOptions(c.cfg)
		if err != nil {
			return err
		}
		options = append(options, serverOptions...)
	}
	if c.nc, err = nats.Connect(c.cfg.ExternalServerURLs, options...); err != nil {
		return fmt.Errorf("connect to NATS at %s: %w", c.displayAddress(), err)
	}
	if c.js, err = jetstream.New(c.nc, jetstream.WithDefaultTimeout(c.cfg.Timeout)); err != nil {
		return fmt.Errorf("create the JetStream client: %w", err)
	}
	return nil
}

// commonClientOptions returns the options for both kinds of server. The reconnect buffer is off,
// because it could send a write minutes after the caller gave up.
func (c *Conn) commonClientOptions() []nats.Option {
	return []nats.Option{
		nats.Name("bakewatch " + c.cfg.ReplicaName),
		nats.Timeout(c.cfg.Timeout),
		nats.MaxReconnects(-1),
		nats.ReconnectWait(250 * time.Millisecond),
		nats.ReconnectJitter(250*time.Millisecond, 250*time.Millisecond),
		nats.ReconnectBufSize(-1),
		nats.PingInterval(10 * time.Second),
		nats.MaxPingsOutstanding(2),
		nats.DisconnectErrHandler(func(_ *nats.Conn, err error) {
			if err != nil {
				c.log.Warn("NATS connection lost", slog.Any("error", err))
			}
		}),
		nats.ReconnectHandler(func(nc *nats.Conn) {
			c.log.Info("NATS connection restored", slog.String("url", nc.ConnectedUrlRedacted()))
		}),
		nats.ErrorHandler(func(_ *nats.Conn, _ *nats.Subscription, err error) {
			c.log.Warn("NATS client error", slog.Any("error", err))
		}),
		nats.ClosedHandler(func(*nats.Conn) { close(c.closedCh) }),
	}
}

func externalClientOptions(cfg Config) ([]nats.Option, error) {
	var options []nats.Option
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
	if c.cfg.IsEmbedded() {
		return "store " + c.cfg.StoreDir
	}
	return redactURLs(c.cfg.ExternalServerURLs)
}

// RawConn returns the NATS connection, for requests and subjects without a stream.
func (c *Conn) RawConn() *nats.Conn { return c.nc }

// JetStream returns the connection's JetStream.
func (c *Conn) JetStream() jetstream.JetStream { return c.js }

// CheckReady returns an error if the connection is down or the embedded server can't write.
func (c *Conn) CheckReady() error {
	if err := c.CheckEmbeddedStore(); err != nil {
		return err
	}
	if status := c.nc.Status(); status != nats.CONNECTED {
		return fmt.Errorf("NATS at %s is not connected: %s", c.displayAddress(), status)
	}
	return nil
}

// Close drains the connection and stops the embedded server, which writes its data to disk.
// The context limits the draining, but not the server's shutdown.
func (c *Conn) Close(ctx context.Context) error {
	var errs []error
	err := c.nc.Drain()
	// While disconnected there is nothing to drain, because nothing is buffered.
	if err != nil && !errors.Is(err, nats.ErrConnectionClosed) && !errors.Is(err, nats.ErrConnectionReconnecting) {
		errs = append(errs, fmt.Errorf("drain NATS: %w", err))
		c.nc.Close()
	}
	select {
	case <-c.closedCh:
	case <-ctx.Done():
		errs = append(errs, fmt.Errorf("drain NATS: %w", context.Cause(ctx)))
	}
	c.shutdown()
	return errors.Join(errs...)
}

// shutdown runs only once: later, another process may use the store.
func (c *Conn) shutdown() {
	c.shutdownOnce.Do(func() {
		if c.nc != nil {
			c.nc.Close()
		}
		if c.embeddedServer != nil {
			c.embeddedServer.stopAndUnlockStore()
		}
	})
}
