package shop

import (
	"context"
	"net"
	"net/http"
	"sync"
)

// forwardedConnListener is the net.Listener of one process. It tracks connections without a request,
// because http.Server.Shutdown drops them. A process that is replaced must serve them first.
type forwardedConnListener struct {
	address          net.Addr
	forwardedConnsCh chan net.Conn
	closedCh         chan struct{}
	closeOnce        sync.Once

	mu                   sync.Mutex
	isRefusingConns      bool
	connsWithoutRequest  map[net.Conn]struct{}
	allConnsHadRequestCh chan struct{} // closed when draining, and every connection had a request
}

func newForwardedConnListener(address net.Addr) *forwardedConnListener {
	return &forwardedConnListener{
		address: address, forwardedConnsCh: make(chan net.Conn), closedCh: make(chan struct{}),
		connsWithoutRequest: map[net.Conn]struct{}{}, allConnsHadRequestCh: make(chan struct{}),
	}
}

// offerConn returns false if the process is stopping or has stopped.
func (f *forwardedConnListener) offerConn(conn net.Conn) bool {
	f.mu.Lock()
	if f.isRefusingConns {
		f.mu.Unlock()
		return false
	}
	f.connsWithoutRequest[conn] = struct{}{}
	f.mu.Unlock()
	select {
	case f.forwardedConnsCh <- conn:
		return true
	case <-f.closedCh:
		f.markConnUsed(conn)
		return false
	}
}

// refuseConnsAndAwaitFirstRequests accepts no more connections, and waits until every connection
// had a request or ctx ends.
func (f *forwardedConnListener) refuseConnsAndAwaitFirstRequests(ctx context.Context) {
	f.mu.Lock()
	f.isRefusingConns = true
	f.signalIfAllConnsHadRequest()
	f.mu.Unlock()
	select {
	case <-f.allConnsHadRequestCh:
	case <-f.closedCh:
	case <-ctx.Done():
	}
}

// markConnUsed records that a connection had a request or was closed.
func (f *forwardedConnListener) markConnUsed(conn net.Conn) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if _, fresh := f.connsWithoutRequest[conn]; fresh {
		delete(f.connsWithoutRequest, conn)
		f.signalIfAllConnsHadRequest()
	}
}

// signalIfAllConnsHadRequest needs the lock.
func (f *forwardedConnListener) signalIfAllConnsHadRequest() {
	if f.isRefusingConns && len(f.connsWithoutRequest) == 0 {
		close(f.allConnsHadRequestCh)
	}
}

// trackFirstRequestPerConn makes the server call markConnUsed.
func (f *forwardedConnListener) trackFirstRequestPerConn(server *http.Server) {
	type key struct{}
	server.ConnContext = func(ctx context.Context, conn net.Conn) context.Context { return context.WithValue(ctx, key{}, conn) }
	server.ConnState = func(conn net.Conn, state http.ConnState) {
		if state == http.StateClosed {
			f.markConnUsed(conn)
		}
	}
	next := server.Handler
	server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if conn, ok := r.Context().Value(key{}).(net.Conn); ok {
			f.markConnUsed(conn)
		}
		next.ServeHTTP(w, r)
	})
}

func (f *forwardedConnListener) Accept() (net.Conn, error) {
	select {
	case conn := <-f.forwardedConnsCh:
		return conn, nil
	case <-f.closedCh:
		return nil, net.ErrClosed
	}
}

func (f *forwardedConnListener) Close() error {
	f.closeOnce.Do(func() { close(f.closedCh) })
	return nil
}

func (f *forwardedConnListener) Addr() net.Addr { return f.address }
