package nats_test

import (
	"context"
	"io"
	"log/slog"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	client "github.com/nats-io/nats.go"

	"github.com/bakewatch/bakewatch/integrations/nats"
)

const waitTimeout = 3 * time.Minute

func waitUntil(t testing.TB, what string, condition func() bool) {
	t.Helper()
	deadline := time.NewTimer(waitTimeout)
	defer deadline.Stop()
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for !condition() {
		select {
		case <-deadline.C:
			t.Fatalf("timeout while waiting for this: %s", what)
		case <-tick.C:
		}
	}
}

func receiveWithTimeout[T any](t testing.TB, what string, from <-chan T) T {
	t.Helper()
	select {
	case value := <-from:
		return value
	case <-time.After(waitTimeout):
		t.Fatalf("timeout while waiting for %s", what)
		panic("unreachable")
	}
}

// startExternalServer starts a NATS server with JetStream, but without streams.
func startExternalServer(t testing.TB, options server.Options) *server.Server {
	t.Helper()
	options.Host, options.NoSigs, options.NoLog = "127.0.0.1", true, true
	options.JetStream, options.DisableJetStreamBanner = true, true
	if options.Port == 0 {
		options.Port = server.RANDOM_PORT
	}
	if options.StoreDir == "" {
		options.StoreDir = t.TempDir()
	}
	s, err := server.NewServer(&options)
	if err != nil {
		t.Fatal(err)
	}
	go s.Start()
	t.Cleanup(func() { s.Shutdown(); s.WaitForShutdown() })
	if !s.ReadyForConnections(waitTimeout) {
		t.Fatal("the external server didn't start")
	}
	return s
}

func newDiscardLogger() *slog.Logger { return slog.New(slog.DiscardHandler) }

func publishEvent(t testing.TB, conn *nats.Conn, subject string, data []byte, headers client.Header) uint64 {
	t.Helper()
	ack, err := conn.JetStream().PublishMsg(t.Context(), &client.Msg{Subject: subject, Data: data, Header: headers})
	if err != nil {
		t.Fatalf("publish %s: %v", subject, err)
	}
	return ack.Sequence
}

// runLoopUntilTestEnds runs a loop until the test ends or calls stop, which waits for the loop's end.
func runLoopUntilTestEnds(t testing.TB, loop func(context.Context) error) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- loop(ctx) }()
	stop = sync.OnceFunc(func() {
		cancel()
		if err := receiveWithTimeout(t, "the end of the loop", done); err != nil {
			t.Errorf("the loop returned %v", err)
		}
	})
	t.Cleanup(stop)
	return stop
}

// proxyWithDroppableReplies is a TCP proxy that can drop the server's replies.
type proxyWithDroppableReplies struct {
	listener      net.Listener
	serverAddress string

	mu                sync.Mutex
	isDroppingReplies bool
	conns             []net.Conn
}

func startProxyWithDroppableReplies(t testing.TB, to string) *proxyWithDroppableReplies {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0") //nolint:noctx // closed below
	if err != nil {
		t.Fatal(err)
	}
	p := &proxyWithDroppableReplies{listener: listener, serverAddress: to}
	t.Cleanup(p.close)
	go p.acceptAndForwardConns()
	return p
}

func (p *proxyWithDroppableReplies) url() string { return "nats://" + p.listener.Addr().String() }

func (p *proxyWithDroppableReplies) acceptAndForwardConns() {
	for {
		in, err := p.listener.Accept()
		if err != nil {
			return
		}
		out, err := net.Dial("tcp", p.serverAddress) //nolint:noctx // closed with the proxy
		if err != nil {
			_ = in.Close()
			continue
		}
		p.mu.Lock()
		p.conns = append(p.conns, in, out)
		p.mu.Unlock()
		go func() { _, _ = io.Copy(out, in); _ = out.Close() }()
		go func() { _, _ = io.Copy(droppableReplyWriter{p, in}, out); _ = in.Close() }()
	}
}

// startDroppingReplies drops all replies until closeConnsAndStopDropping is called.
func (p *proxyWithDroppableReplies) startDroppingReplies() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.isDroppingReplies = true
}

// close closes all connections and accepts no new ones.
func (p *proxyWithDroppableReplies) close() {
	_ = p.listener.Close()
	p.closeConnsAndStopDropping()
}

func (p *proxyWithDroppableReplies) closeConnsAndStopDropping() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.isDroppingReplies = false
	for _, conn := range p.conns {
		_ = conn.Close()
	}
	p.conns = nil
}

type droppableReplyWriter struct {
	proxy      *proxyWithDroppableReplies
	clientConn net.Conn
}

func (w droppableReplyWriter) Write(b []byte) (int, error) {
	w.proxy.mu.Lock()
	drop := w.proxy.isDroppingReplies
	w.proxy.mu.Unlock()
	if drop {
		return len(b), nil
	}
	return w.clientConn.Write(b)
}

// logLineChannelWriter sends lines to a channel, and drops them if it is full.
type logLineChannelWriter chan<- string

func (l logLineChannelWriter) Write(line []byte) (int, error) {
	select {
	case l <- string(line):
	default:
	}
	return len(line), nil
}
