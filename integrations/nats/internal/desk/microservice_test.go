package desk

import (
	"errors"
	"net"
	"testing"
	"time"

	natsserver "github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
)

func startServer(t *testing.T, port int) *natsserver.Server {
	t.Helper()
	s, err := natsserver.NewServer(&natsserver.Options{Host: "127.0.0.1", Port: port, NoSigs: true, NoLog: true})
	if err != nil {
		t.Fatal(err)
	}
	s.Start()
	t.Cleanup(s.Shutdown)
	if !s.ReadyForConnections(time.Minute) {
		t.Fatal("the server didn't start")
	}
	return s
}

func TestAServiceThatStopsDuringAnOutageTakesNoRequestsAfterIt(t *testing.T) {
	first := startServer(t, natsserver.RANDOM_PORT)
	address, _ := first.Addr().(*net.TCPAddr)
	nc, err := nats.Connect(first.ClientURL(), nats.MaxReconnects(-1), nats.ReconnectWait(10*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	changes := nc.StatusChanged(nats.RECONNECTING, nats.CONNECTED)
	service, err := startMicroService(nc, microConfig{
		Name:      "test",
		Endpoints: []microEndpoint{{Name: "list", Subject: "list", QueueGroup: "q", Handle: func(*nats.Msg) error { return nil }}},
		Guard:     func(handle nats.MsgHandler) nats.MsgHandler { return handle },
	})
	if err != nil {
		t.Fatal(err)
	}

	first.Shutdown()
	<-changes
	if err := service.Stop(); err != nil {
		t.Fatal(err)
	}
	startServer(t, address.Port)
	<-changes

	if _, err := nc.Request("list", nil, 10*time.Second); !errors.Is(err, nats.ErrNoResponders) {
		t.Errorf("the server still sends it requests: %v", err)
	}
}
