package freeport_test

import (
	"net"
	"testing"

	"github.com/bakewatch/bakewatch/integrations/freeport"
)

func TestReservedPortGoesOnlyToServerThatNamesIt(t *testing.T) {
	listenAndClose := func(address string) string {
		listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		defer listener.Close()
		return listener.Addr().String()
	}
	reserved := map[string]bool{}
	for range 100 {
		address, err := freeport.Reserve(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		reserved[address.String()] = true
	}
	for range 2000 { // without the reservation, about 30 of these get such a port
		if address := listenAndClose("127.0.0.1:0"); reserved[address] {
			t.Fatalf("%s was given away", address)
		}
	}
	for address := range reserved {
		listenAndClose(address)
	}
}
