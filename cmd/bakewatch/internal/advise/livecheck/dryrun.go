package livecheck

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/probe"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/internal/proposal"
	"github.com/bakewatch/bakewatch/rules"
)

const dryRunTimeout = 15 * time.Second

const dryRunPassedText = "its dry run passed"

func (c *Checker) checkExecutors(ctx context.Context, plan rules.Plan) (findings []Finding) {
	if c.FindExecutorFactory == nil {
		return nil
	}
	subject := actions.RollbackSubject{Service: plan.Service, Environment: "production"} // the default of events
	if len(plan.CoveredEnvironments) > 0 {
		subject.Environment = plan.CoveredEnvironments[0]
	}
	for i, rollback := range plan.Rollbacks {
		if subject.DeploymentStrategy = ""; len(rollback.DeploymentStrategies) == 1 {
			subject.DeploymentStrategy = string(rollback.DeploymentStrategies[0])
		}
		findings = append(findings, c.checkExecutor(ctx, fmt.Sprintf("rollback.%d.use", i), rollback.ExecutorName, rollback.ExecutorOptions, subject, nil))
		if rollback.StartsControl {
			findings = append(findings, c.checkControl(ctx, fmt.Sprintf("rollback.%d.control", i), plan, rollback, subject))
		}
		if then := rollback.Then; then != nil {
			first, _ := c.newExecutor(rollback.ExecutorName, rollback.ExecutorOptions, subject) // its error was reported above
			sources, _ := first.(proposal.SourceFinder)
			findings = append(findings, c.checkExecutor(ctx, fmt.Sprintf("rollback.%d.then.use", i), then.ExecutorName, then.ExecutorOptions, subject, sources))
		}
		if name := rollback.ExecutorNameIfRollbackImpossible; name != "" {
			findings = append(findings, c.checkExecutor(ctx, fmt.Sprintf("rollback.%d.otherwise", i), name, nil, subject, nil))
		}
	}
	return findings
}

func (c *Checker) checkExecutor(ctx context.Context, key, name string, with map[string]any, subject actions.RollbackSubject, sources proposal.SourceFinder) Finding {
	if !c.isExecutorAway(name) {
		ctx, cancel := context.WithTimeout(ctx, dryRunTimeout)
		defer cancel()
		if confirmed, err := c.dryRunExecutor(ctx, name, with, subject, sources); ctx.Err() == nil {
			return describeExecutorDryRun(key, name, confirmed, err)
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.timeoutsByExecutor == nil {
			c.timeoutsByExecutor = map[string]time.Time{}
		}
		c.timeoutsByExecutor[name] = c.Now()
	}
	return describeDryRun("executor", key, name, "", fmt.Errorf("it didn't answer within %s", dryRunTimeout))
}

func (c *Checker) isExecutorAway(name string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.Now().Sub(c.timeoutsByExecutor[name]) < sharedAnswerLifetime
}

func (c *Checker) newExecutor(name string, with map[string]any, subject actions.RollbackSubject) (actions.Executor, error) {
	factory, err := c.FindExecutorFactory(name)
	if err != nil {
		return nil, err
	}
	executor, err := factory.NewExecutor(with, subject)
	if err != nil {
		return nil, errors.New(err.Error()) // it may only lack what an event brings, so no key is to blame
	}
	return executor, nil
}

// dryRunExecutor falls back on asking for the live version, which shows at least that the tool answers.
func (c *Checker) dryRunExecutor(ctx context.Context, name string, with map[string]any, subject actions.RollbackSubject, sources proposal.SourceFinder) (confirmed string, err error) {
	executor, err := c.newExecutor(name, with, subject)
	if err != nil {
		return "", err
	}
	if proposer, ok := executor.(proposal.Proposer); ok {
		return dryRunProposer(ctx, proposer, sources)
	}
	if err = probe.TryRollback(ctx, executor); !errors.Is(err, actions.ErrNoDryRun) {
		return dryRunPassedText, err
	}
	if subject.DeploymentStrategy == string(rules.StrategyFeatureToggle) {
		return "", err // only an event names the flag
	}
	switch version, errLive := executor.LiveVersion(ctx); {
	case errors.Is(errLive, actions.ErrLiveVersionNotConfigured):
		return "", err
	case errLive != nil:
		return "", errors.New("asking for the live version failed: " + errLive.Error())
	default:
		return "", fmt.Errorf("%w. It says that %s is live", err, formatWord(version))
	}
}

func (c *Checker) checkChannels(ctx context.Context, plan rules.Plan) (findings []Finding) {
	if c.FindNotifier == nil {
		return nil
	}
	keysByChannel := map[string]string{}
	for _, names := range plan.PagingChannelsByGroup {
		for _, name := range names {
			keysByChannel[name] = "authority"
		}
	}
	n := plan.NotificationChannels
	for audience, names := range [][]string{n.StakeholderChannels, n.ChatChannels, n.PagingChannels} {
		for i, name := range names {
			keysByChannel[name] = fmt.Sprintf("notify.%s.%d", []string{"stakeholders", "chat", "page"}[audience], i)
		}
	}
	delete(keysByChannel, configs.LogChannelName)
	for _, name := range slices.Sorted(maps.Keys(keysByChannel)) {
		confirmed, err := c.askOnceForAllPlans("channel."+name, func() (string, error) { return c.dryRunChannel(ctx, name) })
		f := describeDryRun("channel", keysByChannel[name], name, confirmed, err)
		if f.Level == LevelNote {
			f.Hint = "only a message proves that it arrives: bakewatch notify test " + name
		}
		findings = append(findings, f)
	}
	return findings
}

func (c *Checker) dryRunChannel(ctx context.Context, name string) (confirmed string, err error) {
	notifier, err := c.FindNotifier(name)
	if err != nil {
		return "", err
	}
	checker, ok := actions.UnwrapTemplatedNotifier(notifier).(actions.ChannelChecker)
	if !ok {
		return "", actions.ErrNoDryRun
	}
	ctx, cancel := context.WithTimeout(ctx, dryRunTimeout)
	defer cancel()
	return checker.CheckChannel(ctx)
}

// describeExecutorDryRun gives a gist to all but a plain pass. Through Git, for example, a rollback may wait for people.
func describeExecutorDryRun(key, name, confirmed string, err error) Finding {
	f := describeDryRun("executor", key, name, confirmed, err)
	switch {
	case errors.Is(err, actions.ErrNoDryRun):
		return f.withGist("Executor %s was not tried", name)
	case err == nil && confirmed != dryRunPassedText:
		return f.withGist("Executor %s: %s", name, confirmed)
	}
	return f
}

// describeDryRun has an error only for a refusal. Other failures may pass, or be due to this machine.
func describeDryRun(kind, key, name, confirmed string, err error) Finding {
	refusal, isKeyWrong := errors.AsType[*rules.ConfigKeyError](err)
	switch {
	case err == nil:
		return newFinding(LevelNote, kind, key, "%s %s: %s", kind, name, confirmed)
	case errors.Is(err, actions.ErrNoDryRun):
		return newFinding(LevelNote, kind, key, "%s %s was not tried: %v", kind, name, err)
	case errors.Is(err, probe.ErrIncomplete):
		return newFinding(LevelWarning, kind, key, "%s %s: %v", kind, name, err)
	case isKeyWrong && kind == "executor":
		return newFinding(LevelError, kind, key, "%s %s would fail: %v", kind, name, refusal.Err).withHint("%s", refusal.Hint)
	case actions.ClassifyError(err) == actions.ErrorClassPermanent:
		return newFinding(LevelError, kind, key, "%s %s would fail: %v", kind, name, err)
	}
	return newFinding(LevelWarning, kind, key, "couldn't confirm that %s %s would work: %v", kind, name, err)
}

func dryRunProposer(ctx context.Context, proposer proposal.Proposer, sources proposal.SourceFinder) (confirmed string, _ error) {
	confirmed, err := proposer.CheckProposal(ctx, sources)
	checker, seesGates := proposer.(proposal.GateChecker)
	if err != nil || !seesGates {
		return confirmed, err
	}
	gate, err := checker.FindStuckGate(ctx, sources)
	if gate != "" {
		return confirmed, fmt.Errorf("%w: %s", probe.ErrIncomplete, gate)
	}
	return confirmed, err
}
