package shop

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

// Config configures a Shop. Zero values mean the default.
type Config struct {
	ServiceName      string        // in metrics and rollback requests; default: shop
	InstanceCount    int           // 1 to 16; default: 3
	SlowResponseTime time.Duration // default: 400ms
	RestartDelay     time.Duration // after a crash; default: 200ms
	DrainTimeout     time.Duration // for the requests of a replaced process; default: 1s
	Logger           *slog.Logger  // default: none
	// OnLogLine gets what the instances log. It may be nil.
	OnLogLine func(version, line string)
}

func (c *Config) applyDefaultsAndValidate() error {
	c.ServiceName = cmp.Or(c.ServiceName, "shop")
	c.InstanceCount = cmp.Or(c.InstanceCount, 3)
	c.SlowResponseTime = cmp.Or(c.SlowResponseTime, 400*time.Millisecond)
	c.RestartDelay = cmp.Or(c.RestartDelay, 200*time.Millisecond)
	c.DrainTimeout = cmp.Or(c.DrainTimeout, time.Second)
	c.Logger = cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	if c.InstanceCount < 1 || c.InstanceCount > 16 {
		return fmt.Errorf("shop: InstanceCount is %d, but must be 1 to 16", c.InstanceCount)
	}
	return nil
}

type shopVersion struct {
	name                   string
	behavior               VersionBehavior
	vulnerabilityScannedAt time.Time
}

// Shop is a service with several instances. Its methods are safe for concurrent use.
type Shop struct {
	config              Config
	ctx                 context.Context //nolint:containedctx // the life of the shop, which outlives each call
	instances           []*instance
	rollbackAPIListener net.Listener
	completedRollbacks  completedRollbacks
	goroutinesWaitGroup sync.WaitGroup
	hasOutage           atomic.Bool // all versions fail
	hasSale             atomic.Bool
	control             atomic.Pointer[instance] // nil: none runs

	deployMu sync.Mutex // one deployment at a time

	mu             sync.Mutex
	versionsByName map[string]shopVersion
	liveVersion    string
}

// OpenShopWithoutVersion opens free ports on 127.0.0.1. Call Deploy next. The shop closes when ctx ends; see
// WaitUntilStopped.
func OpenShopWithoutVersion(ctx context.Context, config Config) (*Shop, error) {
	if err := config.applyDefaultsAndValidate(); err != nil {
		return nil, err
	}
	s := &Shop{config: config, ctx: ctx, versionsByName: map[string]shopVersion{}, completedRollbacks: completedRollbacks{idempotencyKeys: map[string]struct{}{}}}
	listeners, err := openLocalListeners(ctx, config.InstanceCount+1)
	if err != nil {
		return nil, err
	}
	s.rollbackAPIListener = listeners[0]
	for _, listener := range listeners[1:] {
		s.instances = append(s.instances, s.openInstance(listener))
	}
	s.goroutinesWaitGroup.Go(s.serveRollbackAPI)
	s.goroutinesWaitGroup.Go(s.waitForContextEndAndClose)
	return s, nil
}

func (s *Shop) openInstance(listener net.Listener) *instance {
	i := &instance{listener: &instanceListener{Listener: listener}, shopConfig: s.config, shopHasOutage: &s.hasOutage, log: s.config.Logger}
	s.goroutinesWaitGroup.Go(i.listener.acceptAndHandOverConns)
	return i
}

// openLocalListeners opens n listeners, or none.
func openLocalListeners(ctx context.Context, n int) ([]net.Listener, error) {
	var config net.ListenConfig
	listeners := make([]net.Listener, 0, n)
	for range n {
		listener, err := config.Listen(ctx, "tcp", "127.0.0.1:0")
		if err != nil {
			for _, open := range listeners {
				err = errors.Join(err, open.Close())
			}
			return nil, fmt.Errorf("shop: %w", err)
		}
		listeners = append(listeners, listener)
	}
	return listeners, nil
}

func (s *Shop) waitForContextEndAndClose() {
	<-s.ctx.Done()
	s.deployMu.Lock() // no more deployments
	defer s.deployMu.Unlock()
	s.StopControl()
	for _, i := range s.instances {
		_ = i.listener.Close()
		if i.versionStoppedCh != nil {
			<-i.versionStoppedCh
		}
	}
}

// WaitUntilStopped returns when the context has ended and all instances have stopped.
func (s *Shop) WaitUntilStopped() { s.goroutinesWaitGroup.Wait() }

// Deploy deploys a new version to all instances. They keep their addresses, but their metrics start
// at zero.
func (s *Shop) Deploy(name string, behavior VersionBehavior) error {
	return s.DeployCanary(name, behavior, s.config.InstanceCount)
}

// DeployCanary deploys a new version to some instances.
func (s *Shop) DeployCanary(name string, behavior VersionBehavior, places int) error {
	if name == "" {
		return errors.New("shop: a version needs a name")
	}
	if _, err := ParseBehavior(string(behavior)); err != nil && behavior != BehaviorUncached && behavior != BehaviorCoupons {
		return fmt.Errorf("shop: %w", err)
	}
	if places < 1 || places > s.config.InstanceCount {
		return fmt.Errorf("shop: can't deploy to %d of %d instances", places, s.config.InstanceCount)
	}
	s.mu.Lock()
	s.versionsByName[name] = shopVersion{name: name, behavior: behavior, vulnerabilityScannedAt: time.Now()}
	s.mu.Unlock()
	return s.replaceVersionOnInstances(name, s.instances[:places], true)
}

// SwitchAllToKnownVersion makes a known version live on all instances. Those that run it already continue.
func (s *Shop) SwitchAllToKnownVersion(name string) error {
	return s.replaceVersionOnInstances(name, s.instances, false)
}

// replaceVersionOnInstances deploys a version. With anew, instances that run it already are restarted.
func (s *Shop) replaceVersionOnInstances(name string, places []*instance, anew bool) error {
	s.deployMu.Lock()
	defer s.deployMu.Unlock()
	v, err := s.findVersionToStart(name)
	if err != nil {
		return err
	}
	var before []<-chan struct{}
	for _, i := range places {
		if i.versionName == name && !anew {
			continue
		}
		i.versionName = name
		if gone := i.startVersionAndStopPrevious(s.ctx, v); gone != nil {
			before = append(before, gone)
		}
	}
	for _, gone := range before {
		<-gone
	}
	s.mu.Lock()
	s.liveVersion = name
	s.mu.Unlock()
	return nil
}

func (s *Shop) findVersionToStart(name string) (shopVersion, error) {
	if err := s.ctx.Err(); err != nil {
		return shopVersion{}, fmt.Errorf("shop: closed: %w", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	v, known := s.versionsByName[name]
	if !known {
		return shopVersion{}, fmt.Errorf("shop: unknown version %q", name)
	}
	return v, nil
}

// SetSale gives 8% of the generated requests a coupon, or ends that.
func (s *Shop) SetSale(sale bool) { s.hasSale.Store(sale) }

// SetOutage makes every version fail like BehaviorErrors, or ends that.
func (s *Shop) SetOutage(outage bool) { s.hasOutage.Store(outage) }

// LiveVersion returns the version that was deployed last, or "" before the first deployment.
func (s *Shop) LiveVersion() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.liveVersion
}

// InstanceAddresses returns the host:port of every instance. Only a control's comes and goes. Metrics are at
// /metrics.
func (s *Shop) InstanceAddresses() []string {
	targets := make([]string, 0, len(s.instances)+1)
	for _, instance := range s.instances {
		targets = append(targets, instance.listener.Addr().String())
	}
	if control := s.control.Load(); control != nil {
		targets = append(targets, control.listener.Addr().String())
	}
	return targets
}

// RollbackAPIURL returns the URL of the rollback API: POST /rollback, GET /live.
func (s *Shop) RollbackAPIURL() string { return "http://" + s.rollbackAPIListener.Addr().String() }

func (s *Shop) serveRollbackAPI() {
	server := &http.Server{
		Handler: s.newRollbackAPIHandler(), ReadHeaderTimeout: 5 * time.Second,
		ErrorLog: slog.NewLogLogger(s.config.Logger.Handler(), slog.LevelDebug),
	}
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		<-s.ctx.Done()
		ctx, cancel := context.WithTimeout(context.Background(), s.config.DrainTimeout)
		defer cancel()
		if server.Shutdown(ctx) != nil {
			_ = server.Close()
		}
	}()
	if err := server.Serve(s.rollbackAPIListener); !errors.Is(err, http.ErrServerClosed) {
		s.config.Logger.Error("rollback API failed", "error", err)
	}
	<-stopped
}
