package shop

import (
	"errors"
	"net"
	"sync/atomic"
)

// instanceListener keeps an instance's port open while processes come and go, like a load balancer.
// Without a process, connections are reset.
type instanceListener struct {
	net.Listener
	currentForwardedConnListener atomic.Pointer[forwardedConnListener]
}

// acceptAndHandOverConns passes connections to the current process until the listener is closed.
func (d *instanceListener) acceptAndHandOverConns() {
	for {
		conn, err := d.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err == nil && !d.tryHandOverConnToProcess(conn) {
			closeConnWithReset(conn)
		}
	}
}

// tryHandOverConnToProcess returns false if there is no process. If the process is just being replaced, it
// tries the next one.
func (d *instanceListener) tryHandOverConnToProcess(conn net.Conn) bool {
	for tried := (*forwardedConnListener)(nil); ; {
		f := d.currentForwardedConnListener.Load()
		if f == nil || f == tried {
			return false
		}
		if f.offerConn(conn) {
			return true
		}
		tried = f
	}
}

func closeConnWithReset(conn net.Conn) {
	if tcp, ok := conn.(*net.TCPConn); ok {
		_ = tcp.SetLinger(0) // resets the connection when it is closed
	}
	_ = conn.Close()
}
