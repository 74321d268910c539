package shop

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

// instance is an address of the shop and the process that serves it. A crashed process is
// restarted.
type instance struct {
	listener      *instanceListener
	shopConfig    Config
	shopHasOutage *atomic.Bool
	log           *slog.Logger
	versionName   string

	mu               sync.Mutex         // held while a process is replaced
	stopVersion      context.CancelFunc // stops the current version; nil: none yet
	versionStoppedCh <-chan struct{}    // closed when the current version has stopped
}

// startVersionAndStopPrevious starts a version and stops the previous one, which finishes its requests. The
// returned channel is closed when it has stopped, or nil if there was none.
func (i *instance) startVersionAndStopPrevious(ctx context.Context, v shopVersion) <-chan struct{} {
	ctx, cancel := context.WithCancel(ctx)
	gone := make(chan struct{})
	r := &versionOnInstance{instance: i, version: v}

	i.mu.Lock()
	before, beforeGone := i.stopVersion, i.versionStoppedCh
	i.stopVersion, i.versionStoppedCh = cancel, gone
	first := r.startProcess()
	if before != nil {
		before() // after the start, so that there is always a process
	}
	i.mu.Unlock()

	go func() {
		defer close(gone)
		r.superviseProcess(ctx, first)
	}()
	return beforeGone
}

// versionOnInstance is a version that is live on an instance.
type versionOnInstance struct {
	*instance
	version      shopVersion
	restartCount atomic.Uint64
}

func (r *versionOnInstance) superviseProcess(ctx context.Context, p *simulatedProcess) {
	for p != nil {
		select {
		case <-ctx.Done():
			p.stopGracefully(r.shopConfig.DrainTimeout)
			return
		case <-p.crashedCh:
			p.kill()
			r.log.Debug("instance crashed", "address", r.listener.Addr().String(), "version", r.version.name)
		}
		p = r.restartCrashedProcessAfterDelay(ctx)
	}
}

// restartCrashedProcessAfterDelay returns nil if another version has replaced this one.
func (r *versionOnInstance) restartCrashedProcessAfterDelay(ctx context.Context) *simulatedProcess {
	select {
	case <-ctx.Done():
		return nil
	case <-time.After(r.shopConfig.RestartDelay):
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if ctx.Err() != nil {
		return nil
	}
	r.restartCount.Add(1)
	return r.startProcess()
}

// startProcess needs the instance's lock. It returns nil if the version can't start.
func (r *versionOnInstance) startProcess() *simulatedProcess {
	if r.version.behavior == BehaviorDead {
		return nil
	}
	crashed := make(chan struct{})
	served := &shopHandler{shopVersion: r.version, slowResponseTime: r.shopConfig.SlowResponseTime, shopHasOutage: r.shopHasOutage, crashedCh: crashed}
	served.appLog = r.shopConfig.newAppLogger(r.version.name)
	served.appLog.Info("listening")
	p := &simulatedProcess{listener: newForwardedConnListener(r.listener.Addr()), crashedCh: crashed, acceptingStoppedCh: make(chan struct{})}
	p.httpServer = &http.Server{
		Handler:           served.newMux(r.shopConfig.ServiceName, func() float64 { return float64(r.restartCount.Load()) }),
		ReadHeaderTimeout: 5 * time.Second,
		ErrorLog:          slog.NewLogLogger(r.log.Handler(), slog.LevelDebug),
	}
	p.listener.trackFirstRequestPerConn(p.httpServer)
	go func() {
		defer close(p.acceptingStoppedCh)
		if err := p.httpServer.Serve(p.listener); !errors.Is(err, http.ErrServerClosed) {
			r.log.Error("instance failed", "error", err)
		}
	}()
	r.listener.currentForwardedConnListener.Store(p.listener)
	return p
}

// simulatedProcess runs until a crash or a new version.
type simulatedProcess struct {
	httpServer         *http.Server
	listener           *forwardedConnListener
	crashedCh          <-chan struct{}
	acceptingStoppedCh chan struct{} // closed when it accepts no more connections
}

// kill drops all connections, like a crash.
func (p *simulatedProcess) kill() {
	_ = p.httpServer.Close()
	<-p.acceptingStoppedCh
}

// stopGracefully lets the process finish its requests, for drain at most.
func (p *simulatedProcess) stopGracefully(drain time.Duration) {
	ctx, cancel := context.WithTimeout(context.Background(), drain)
	defer cancel()
	p.listener.refuseConnsAndAwaitFirstRequests(ctx)
	if p.httpServer.Shutdown(ctx) != nil {
		_ = p.httpServer.Close()
	}
	<-p.acceptingStoppedCh
}
