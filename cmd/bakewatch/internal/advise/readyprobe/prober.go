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
type Prober struct {
	limits        limits
	confirmations probe.SharedCalls[string]
	metrics       probe.SharedCalls[ready.Metrics]
	failedShares  probe.SharedCalls[*float64]
}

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
	admit := func() error { return p.limits.admit(r.IsTrusted) }
	start := func(key string, ask func(context.Context) (string, error)) *probe.Call[string] {
		return p.confirmations.StartOrJoin(key, admit, keepFor(ctx, answerLifetime, ask))
	}
	var executor, target *probe.Call[string]
	subject := r.Preview.RollbackSubject
	if rollback, isPlanned := r.Plan.RollbackForStrategy(r.Deployment.Strategy); isPlanned {
		executor = start(fmt.Sprintf("executor %#v", subject), r.withExecutor(rollback, dryRunExecutor))
		if subject.TargetVersion != "" {
			target = start(fmt.Sprintf("target %#v", subject), r.withExecutor(rollback, findTarget))
		}
	}
	live := rules.Deployment{Service: subject.Service, Environment: subject.Environment, Version: r.Preview.LiveLabel}
	readMetrics := func(ctx context.Context) (ready.Metrics, error) { return r.readMetrics(ctx, live), nil }
	metrics := p.metrics.StartOrJoin(fmt.Sprintf("%q %q %q", live.Service, live.Environment, live.Version), admit, keepFor(ctx, answerLifetime, readMetrics))
	var budget *probe.Call[*float64]
	if q, isCounted := servicehealth.NewFailedShareQuery(r.Plan, live.Environment); isCounted && r.Plan.Objective != 0 {
		readShare := func(ctx context.Context) (*float64, error) { return r.readFailedShare(ctx, q) }
		budget = p.failedShares.StartOrJoin(fmt.Sprint(q), admit, keepFor(ctx, failedShareLifetime, readShare))
	}
	channels := map[string]*probe.Call[string]{}
	for _, name := range ready.ListChannels(r.Plan) {
		channels[name] = start("channel "+name, func(ctx context.Context) (string, error) { return r.dryRunChannel(ctx, name) })
	}

	found := ready.Probes{Executor: waitForProbe(ctx, executor), RollbackTarget: waitForProbe(ctx, target), ChannelsByName: map[string]ready.ProbeResult{}}
	for name, call := range channels {
		found.ChannelsByName[name] = waitForProbe(ctx, call)
	}
	read, err := metrics.Wait(ctx, errLate)
	found.Metrics = read
	found.Metrics.Err = err
	if budget != nil {
		found.FailedShare, found.FailedShareErr = budget.Wait(ctx, errLate)
	}
	return found
}

func waitForProbe(ctx context.Context, call *probe.Call[string]) ready.ProbeResult {
	if call == nil {
		return ready.ProbeResult{}
	}
	confirmed, err := call.Wait(ctx, errLate)
	return ready.ProbeResult{Confirmed: confirmed, Err: err}
}

var errRemoved = actions.MarkErrorPermanent(errors.New("it isn't in the config file anymore"))

func (r Request) withExecutor(rollback rules.RollbackSpec, ask func(context.Context, actions.Executor) (string, error)) func(context.Context) (string, error) {
	return func(ctx context.Context) (string, error) {
		factory := r.ExecutorFactories[rollback.ExecutorName]
		if factory == nil {
			return "", errRemoved
		}
		executor, err := factory.NewExecutor(rollback.ExecutorOptions, r.Preview.RollbackSubject)
		if err != nil {
			return "", errors.New(err.Error()) // without its class, because it may only lack what the event will bring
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
