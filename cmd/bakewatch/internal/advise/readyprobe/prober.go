// Package readyprobe asks executors, channels and Prometheus what `ready` must know. It changes nothing, waits for less
// than a second, and asks the same question at most once in 10s, however many requests arrive.
//
// Start reading at Prober.Probe.
package readyprobe

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/probe"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/servicehealth"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/ready"
)

// MaxWait is how long a request waits for answers.
const MaxWait = 800 * time.Millisecond

// Prober is for one configuration. Its zero value is ready to use. It is safe for concurrent use, and must not be copied.
type Prober struct{ calls sharedCalls }

// Request says what to ask about, and whom.
type Request struct {
	Plan       rules.Plan
	Deployment rules.Deployment
	Preview    watcher.WatchPreview
	Now        time.Time
	IsTrusted  bool // others have a smaller rate limit of their own

	Sampler           rules.Sampler
	ExecutorFactories map[string]actions.ExecutorFactory
	Notifiers         map[string]actions.Notifier
}

// Probe asks all at once, and returns after MaxWait at the latest.
func (p *Prober) Probe(ctx context.Context, r Request) ready.Probes {
	r.Plan = r.Plan.WithoutGuesses()
	ctx, cancel := context.WithTimeout(ctx, MaxWait)
	defer cancel()
	start := func(ask func(context.Context) (any, error), key ...any) *sharedCall {
		return p.calls.startOrJoin(ctx, fmt.Sprintf("%#v", key), r.IsTrusted, answerLifetime, ask)
	}
	var executor, target *sharedCall
	subject := r.Preview.RollbackSubject
	if rollback, isPlanned := r.Plan.RollbackForStrategy(r.Deployment.Strategy); isPlanned {
		executor = start(r.withExecutor(rollback, dryRunExecutor), "executor", subject)
		if subject.TargetVersion != "" {
			target = start(r.withExecutor(rollback, findTarget), "target", subject)
		}
	}
	live := rules.Deployment{Service: subject.Service, Environment: subject.Environment, Version: r.Preview.LiveLabel}
	metrics := start(func(ctx context.Context) (any, error) { return r.readMetrics(ctx, live), nil }, "metrics", live.Service, live.Environment, live.Version)
	var budget *sharedCall
	if q, isCounted := servicehealth.NewFailedShareQuery(r.Plan, live.Environment); isCounted && r.Plan.Objective != 0 {
		budget = p.calls.startOrJoin(ctx, fmt.Sprint(q), r.IsTrusted, failedShareLifetime, func(ctx context.Context) (any, error) { return r.readFailedShare(ctx, q) })
	}
	channels := map[string]*sharedCall{}
	for _, name := range ready.ListChannels(r.Plan) {
		channels[name] = start(func(ctx context.Context) (any, error) { return r.dryRunChannel(ctx, name) }, "channel", name)
	}

	found := ready.Probes{Executor: waitForProbe(ctx, executor), RollbackTarget: waitForProbe(ctx, target), ChannelsByName: map[string]ready.ProbeResult{}}
	for name, call := range channels {
		found.ChannelsByName[name] = waitForProbe(ctx, call)
	}
	value, err := metrics.wait(ctx)
	found.Metrics, _ = value.(ready.Metrics)
	found.Metrics.Err = err
	if budget != nil {
		value, found.FailedShareErr = budget.wait(ctx)
		found.FailedShare, _ = value.(*float64)
	}
	return found
}

func waitForProbe(ctx context.Context, call *sharedCall) ready.ProbeResult {
	if call == nil {
		return ready.ProbeResult{}
	}
	value, err := call.wait(ctx)
	confirmed, _ := value.(string)
	return ready.ProbeResult{Confirmed: confirmed, Err: err}
}

var errRemoved = actions.MarkErrorPermanent(errors.New("it isn't in the config file anymore"))

func (r Request) withExecutor(rollback rules.RollbackSpec, ask func(context.Context, actions.Executor) (string, error)) func(context.Context) (any, error) {
	return func(ctx context.Context) (any, error) {
		factory := r.ExecutorFactories[rollback.ExecutorName]
		if factory == nil {
			return nil, errRemoved
		}
		executor, err := factory.NewExecutor(rollback.ExecutorOptions, r.Preview.RollbackSubject)
		if err != nil {
			return nil, errors.New(err.Error()) // without its class, because it may only lack what the event will bring
		}
		return ask(ctx, executor)
	}
}

// dryRunExecutor falls back on asking for the live version, which shows at least that the tool answers.
func dryRunExecutor(ctx context.Context, executor actions.Executor) (string, error) {
	if err := probe.TryRollback(ctx, executor); errors.Is(err, probe.ErrIncomplete) {
		return err.Error(), nil // no reason to stop a release
	} else if !errors.Is(err, actions.ErrNoDryRun) {
		return "its dry run passed", err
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
	return "", ready.ErrExecutorCannotFindTargets
}

func (r Request) dryRunChannel(ctx context.Context, name string) (string, error) {
	notifier := r.Notifiers[name]
	if checker, ok := actions.UnwrapTemplatedNotifier(notifier).(actions.ChannelChecker); ok {
		return checker.CheckChannel(ctx)
	}
	if notifier == nil && name != configs.LogChannelName {
		return "", errRemoved
	}
	return "it needs no connection", nil
}
