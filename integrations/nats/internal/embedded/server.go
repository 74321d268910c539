// Package embedded runs a NATS server in this process, on a store directory that it locks. Start reading at Start.
package embedded

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/gofrs/flock"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/bakewatch/bakewatch/integrations/nats/internal/store"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/storefiles"
)

// MaxPayload is the size limit for messages, in bytes.
const MaxPayload = 8 << 20

// Config is the server's part of link.Config.
type Config struct {
	StoreDir, ListenAddress string
	IsScratch               bool
	Log                     *slog.Logger
}

// natsServer is a server.Server. Go compiles that type's generic parts again in each package that can reach it
// through a field or a method, so Server holds only this interface.
type natsServer interface {
	InProcessConn() (net.Conn, error)
	ReadyForConnections(wait time.Duration) bool
	Running() bool
	JetStreamEnabled() bool
	ShutdownJetStream() error
	Shutdown()
	WaitForShutdown()
}

// Server is a NATS server in this process. It locks its store directory.
type Server struct {
	server         atomic.Pointer[natsServer] // replaced after a disk error
	host           string
	port           int
	publicLoginKey string
	serverLoginKey nkeys.KeyPair
	cfg            Config
	storeLock      *flock.Flock
	log            *serverLog
	outage         atomic.Pointer[error] // nil unless the store is closed because of a disk error
}

// Start locks the store, mends its files, and waits until the server is ready.
func Start(ctx context.Context, cfg Config) (_ *Server, err error) {
	if err := os.MkdirAll(cfg.StoreDir, 0o700); err != nil {
		return nil, fmt.Errorf("create the store directory: %w", err)
	}
	e := &Server{cfg: cfg, log: &serverLog{log: cfg.Log.With(slog.String("part", "nats-server"))}}
	if e.storeLock, err = lockStore(cfg.StoreDir, time.Now()); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			e.Close()
		}
	}()
	if err := store.CheckFormatFile(cfg.StoreDir); err != nil {
		return nil, err
	}
	lastURL, _, _ := Find(cfg.StoreDir) // only Close clears it
	if err := storefiles.Mend(cfg.StoreDir, lastURL != ""); err != nil {
		return nil, err
	}
	if e.serverLoginKey, err = loadOrCreateServerLoginKey(cfg.StoreDir); err != nil {
		return nil, err
	}
	e.publicLoginKey, err = e.serverLoginKey.PublicKey()
	if err != nil {
		return nil, fmt.Errorf("read the store's key: %w", err)
	}
	e.host, e.port, err = cfg.parseListenAddress()
	if err != nil {
		return nil, err
	}
	return e, e.start(ctx)
}

func (e *Server) start(ctx context.Context) error {
	s, err := server.NewServer(newServerOptions(e))
	if err != nil {
		return fmt.Errorf("configure embedded NATS: %w", err)
	}
	if err := storefiles.MarkStarting(e.cfg.StoreDir); err != nil {
		return err
	}
	s.SetLoggerV2(e.log, false, false, false)
	e.server.Store(new(natsServer(s)))
	go s.Start()
	if err := e.waitUntilReady(ctx); err != nil {
		return err
	}
	if address, ok := s.Addr().(*net.TCPAddr); ok {
		e.port = address.Port // so that clients find the next server too
	}
	return errors.Join(writeAddressFile(e.cfg.StoreDir, s.ClientURL()), storefiles.MarkStarted(e.cfg.StoreDir))
}

func (e *Server) current() natsServer { return *e.server.Load() }

func (e *Server) stop() {
	s := e.current()
	s.Shutdown()
	s.WaitForShutdown()
}

// InProcessConn implements nats.InProcessConnProvider.
func (e *Server) InProcessConn() (net.Conn, error) { return e.current().InProcessConn() }

// newServerOptions is no method, for the same reason as natsServer.
func newServerOptions(e *Server) *server.Options {
	return &server.Options{
		ServerName: "bakewatch",
		Host:       e.host,
		Port:       cmp.Or(e.port, server.RANDOM_PORT),
		Nkeys:      []*server.NkeyUser{{Nkey: e.publicLoginKey}},
		JetStream:  true,
		StoreDir:   e.cfg.StoreDir,
		// By default, the server syncs every 2 minutes and can lose acknowledged writes.
		SyncAlways: !e.cfg.IsScratch,
		DontListen: e.cfg.IsScratch,
		MaxPayload: MaxPayload,
		NoSigs:     true,

		// By default, the limit is a share of the space that is free at the start, however much is freed later.
		JetStreamMaxStore: 1 << 60,

		DisableJetStreamBanner: true,
	}
}

// waitUntilReady waits until the server accepts connections. Reading a large store can take
// long, so only the context limits the wait.
func (e *Server) waitUntilReady(ctx context.Context) error {
	for !e.current().ReadyForConnections(100 * time.Millisecond) {
		if err := e.log.fatalError(); err != nil {
			return err
		}
		if ctx.Err() != nil {
			return fmt.Errorf("embedded NATS did not start: %w", context.Cause(ctx))
		}
	}
	return e.checkHealth()
}

// checkHealth returns an error if the server has stopped or can't write.
func (e *Server) checkHealth() error {
	if err := e.log.fatalError(); err != nil {
		return err
	}
	if !e.current().Running() {
		return errors.New("embedded NATS has stopped")
	}
	if !e.current().JetStreamEnabled() {
		return errors.New("embedded NATS has disabled JetStream; see its errors in the log")
	}
	return nil
}

// ClientOptions returns the options to connect without a socket.
func (e *Server) ClientOptions() []nats.Option {
	return []nats.Option{nats.InProcessServer(e), nats.Nkey(e.publicLoginKey, e.serverLoginKey.Sign)}
}

// Close shuts the server down and unlocks the store. The server may not have started.
func (e *Server) Close() {
	if e.server.Load() != nil {
		e.stop()
		if err := writeAddressFile(e.cfg.StoreDir, ""); err != nil {
			e.log.log.Warn("can't clear the address file", slog.Any("error", err))
		}
	}
	if err := e.storeLock.Close(); err != nil {
		e.log.log.Warn("can't unlock the store", slog.Any("error", err))
	}
}

func (c Config) parseListenAddress() (host string, port int, err error) {
	host, text, err := net.SplitHostPort(c.ListenAddress)
	if err != nil {
		return "", 0, fmt.Errorf("nats: listen address %q: %w", c.ListenAddress, err)
	}
	port, err = strconv.Atoi(text)
	if err != nil || port < 0 || port > 65535 {
		return "", 0, fmt.Errorf("nats: listen address %q: %q is not a port (0 to 65535)", c.ListenAddress, text)
	}
	return host, port, nil
}
