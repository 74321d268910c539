// Package natstest starts a real NATS server, such as a company would run beside Bakewatch.
package natstest

import (
	"testing"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/bakewatch/bakewatch/internal/testkit"
)

// Start runs a server with JetStream on a free port of loopback, until the test ends.
func Start(t *testing.T, options server.Options) *server.Server {
	t.Helper()
	options.Host, options.Port, options.NoSigs, options.NoLog = "127.0.0.1", server.RANDOM_PORT, true, true
	options.JetStream, options.DisableJetStreamBanner, options.SyncAlways = true, true, true
	options.StoreDir = t.TempDir()
	s, err := server.NewServer(&options)
	if err != nil {
		t.Fatal(err)
	}
	go s.Start()
	t.Cleanup(func() { s.Shutdown(); s.WaitForShutdown() })
	if !s.ReadyForConnections(testkit.Patience) {
		t.Fatal("the NATS server doesn't start")
	}
	return s
}
