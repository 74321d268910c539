// Package freeport finds a port for a server whose address must be known before it listens.
package freeport

import (
	"context"
	"errors"
	"fmt"
	"net"
)

// Reserve returns a free address on 127.0.0.1. It leaves a closed connection there (TIME_WAIT), so for a minute
// Linux doesn't hand the port out as a free one. A server can still listen on it with SO_REUSEADDR, which Go sets.
func Reserve(ctx context.Context) (*net.TCPAddr, error) {
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return nil, fmt.Errorf("find a free port: %w", err)
	}
	if err := errors.Join(connectAndHangUp(ctx, listener), listener.Close()); err != nil {
		return nil, fmt.Errorf("reserve %s: %w", listener.Addr(), err)
	}
	return net.ResolveTCPAddr("tcp", listener.Addr().String())
}

func connectAndHangUp(ctx context.Context, listener net.Listener) error {
	client, err := new(net.Dialer).DialContext(ctx, "tcp", listener.Addr().String())
	if err != nil {
		return err
	}
	server, err := listener.Accept()
	if err == nil {
		err = server.Close() // the side that closes first keeps its port
	}
	return errors.Join(err, client.Close())
}
