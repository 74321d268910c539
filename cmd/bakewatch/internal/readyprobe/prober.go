// Package readyprobe asks executors, channels and Prometheus what `ready` must know. It changes nothing, waits for less
// than a second, and asks the same question at most once in 10s, however many requests arrive.
//
// Start reading at Prober.Start.
package readyprobe

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop"
	"github.com/bakewatch/bakewatch/watcher/ready"
)

// MaxWait is how long a request waits for answers.
const MaxWait = 800 * time.Millisecond

// Prober is for one configuration. It is safe for concurrent use, and must not be copied.
type Prober struct {
	Sampler           loop.Sampler
	Now               func() time.Time
	ExecutorFactories map[string]actions.ExecutorFactory
	Notifiers         map[string]actions.Notifier

	calls sharedCalls
}

// Request says what to ask about.
type Request struct {
	Plan       rules.Plan
	Deployment rules.Deployment
	Preview    watcher.WatchPreview
	IsTrusted  bool // others have a smaller rate limit of their own
}

// Start asks all at once. The returned function waits for the answers until MaxWait after the start.
func (p *Prober) Start(r Request) (wait func(context.Context) ready.Probes) {
	deadline, subject := time.Now().Add(MaxWait), r.Preview.RollbackSubject
	start := func(ask func(context.Context) (any, error), key ...any) *sharedCall {
		return p.calls.startOrJoin(fmt.Sprintf("%#v", key), r.IsTrusted, ask)
	}
	var executor, target *sharedCall
	if rollback, isPlanned := r.Plan.RollbackForStrategy(r.Deployment.Strategy); isPlanned {
		executor = start(p.withExecutor(rollback, subject, dryRunExecutor), "executor", r.Plan.Hash, subject)
		if subject.TargetVersion != "" {
			target = start(p.withExecutor(rollback, subject, findTarget), "target", r.Plan.Hash, subject)
		}
	}
	live := rules.Deployment{Service: subject.Service, Environment: subject.Environment, Version: r.Preview.LiveLabel}
	metrics := start(func(ctx context.Context) (any, error) { return p.readMetrics(ctx, r.Plan, live), nil }, "metrics", r.Plan.Hash, live.Environment, live.Version)
	channels := map[string]*sharedCall{}
	for _, name := range ready.ListChannels(r.Plan) {
		channels[name] = start(func(ctx context.Context) (any, error) { return p.dryRunChannel(ctx, name) }, "channel", name)
	}
	return func(ctx context.Context) ready.Probes {
		ctx, cancel := context.WithDeadline(ctx, deadline)
		defer cancel()
		found := ready.Probes{Executor: waitForProbe(ctx, executor), RollbackTarget: waitForProbe(ctx, target), ChannelsByName: map[string]ready.ProbeResult{}}
		for name, call := range channels {
			found.ChannelsByName[name] = waitForProbe(ctx, call)
		}
		value, err := metrics.wait(ctx)
		found.Metrics, _ = value.(ready.Metrics)
		found.Metrics.Err = err
		return found
	}
}

func waitForProbe(ctx context.Context, call *sharedCall) ready.ProbeResult {
	if call == nil {
		return ready.ProbeResult{}
	}
	value, err := call.wait(ctx)
	confirmed, _ := value.(string)
	return ready.ProbeResult{Confirmed: confirmed, Err: err}
}

var errRemoved = actions.MarkErrorPermanent(errors.New("it isn't in the daemon's file anymore"))

func (p *Prober) withExecutor(rollback rules.RollbackSpec, subject actions.RollbackSubject, ask func(context.Context, actions.Executor) (string, error)) func(context.Context) (any, error) {
	return func(ctx context.Context) (any, error) {
		factory := p.ExecutorFactories[rollback.ExecutorName]
		if factory == nil {
			return nil, errRemoved
		}
		executor, err := factory.NewExecutor(rollback.ExecutorOptions, subject)
		if err != nil {
			return nil, errors.New(err.Error()) // without its class, because it may only lack what the event will bring
		}
		return ask(ctx, executor)
	}
}

// dryRunExecutor falls back on asking for the live version, which shows at least that the tool answers.
func dryRunExecutor(ctx context.Context, executor actions.Executor) (string, error) {
	if checker, ok := executor.(actions.RollbackChecker); ok {
		if err := checker.CheckRollback(ctx); !errors.Is(err, actions.ErrNoDryRun) {
			return "its dry run passed", err
		}
	}
	version, err := executor.LiveVersion(ctx)
	if errors.Is(err, actions.ErrLiveVersionNotConfigured) {
		return "", errors.New("it has no dry run, and can't tell which version is live")
	}
	return "it answers that " + version + " is live", err
}

func findTarget(ctx context.Context, executor actions.Executor) (string, error) {
	if checker, ok := executor.(actions.TargetChecker); ok {
		return checker.CheckTargetExists(ctx)
	}
	return "", errors.New("this kind of executor can't tell what still exists")
}

func (p *Prober) dryRunChannel(ctx context.Context, name string) (string, error) {
	notifier := p.Notifiers[name]
	if checker, ok := actions.UnwrapTemplatedNotifier(notifier).(actions.ChannelChecker); ok {
		return checker.CheckChannel(ctx)
	}
	if notifier == nil && name != configs.LogChannelName {
		return "", errRemoved
	}
	return "it needs no connection", nil
}
