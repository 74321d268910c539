package configs

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/rules"
)

func rollbackSpecDefaults() rules.RollbackSpec {
	return rules.RollbackSpec{TargetChoice: rules.TargetLastPassed, Timeout: minutesToDuration(5), VerifyTimeout: minutesToDuration(10)}
}

func (l *planLoader) loadRollbacks() {
	for _, t := range l.rootTable.TableArray("rollback") {
		t = l.withClusterRollbackDefaults(t)
		file := rollbackSpecDefaults()
		t.Decode(&file)
		addErrorIfListEmpty(t, "strategies")
		durations := map[string]rules.Duration{"timeout": file.Timeout, "verify": file.VerifyTimeout}
		if t.HasKey("takes") {
			durations["takes"] = file.ExpectedDuration
		}
		addErrorIfDurationNotPositive(t, durations)
		if file.RunbookURL != "" && !isHTTPURL(file.RunbookURL) {
			t.AddError("runbook", "runbook must be an http or https address", "")
		}
		l.checkExecutor(t, file.ExecutorName)
		t.AddJoinedErrors(l.checkSpecWithItsExecutor(file))
		l.checkFallbackExecutor(t, file)
		l.limitPlanToEnvironmentOfWorkload(t, file)
		l.checkThen(t, file)
		l.checkControl(t, file)
		l.warnOfIdleControl(t, file)
		file.ControlsBeforeRollback = l.startsControlUnasked(t, file)
		l.checkGitFiles(t, file)
		if file.ExecutorOptions["restore_configmaps"] == true && l.daemonConfig != nil && !l.mayHavePods() {
			t.AddWarning("with", "restore_configmaps has no effect, because Bakewatch only copies the ConfigMaps of workloads that it follows", `add an [events.NAME] with use = "kubernetes"`)
		}
		l.dryRunRollback(t, file)
		for i, earlier := range l.resolvedPlan.Rollbacks {
			if listMatcherCovers(earlier.DeploymentStrategies, file.DeploymentStrategies) {
				t.AddWarning("", fmt.Sprintf("never used, because rollback %d comes first and matches the same strategies", i+1), "put the more specific one first")
				break
			}
		}
		l.resolvedPlan.Rollbacks = append(l.resolvedPlan.Rollbacks, file)
	}
}

// checkExecutor checks the executor and its options in the plan.
func (l *planLoader) checkExecutor(t strict.Table, use string) {
	if use == "" {
		t.AddError("use", "use is required", "set it to an [executor.NAME] of the config file")
		return
	}
	if l.daemonConfig == nil {
		return
	}
	tool, known := l.daemonConfig.Executors[use]
	if !known {
		t.AddError("use", fmt.Sprintf("use: there is no [executor.%s] in the config file", strict.ShortenText(use)),
			strict.DidYouMeanHint(use, slices.Sorted(maps.Keys(l.daemonConfig.Executors))))
		return
	}
	if tool.Kind.NewRollbackOptions == nil {
		if t.HasKey("with") {
			t.AddError("with", fmt.Sprintf("with: executors of kind %q have no options here", tool.Kind.Name), "remove it")
		}
		return
	}
	options, with := tool.Kind.NewRollbackOptions(), t.Subtable("with")
	with.Decode(options)
	with.AddJoinedErrors(options.Check())
}

func (l *planLoader) checkSpecWithItsExecutor(r rules.RollbackSpec) error {
	if l.daemonConfig != nil {
		if checker, ok := l.daemonConfig.Executors[r.ExecutorName].Options.(rules.RollbackSpecChecker); ok {
			return checker.CheckRollbackSpec(r)
		}
	}
	return nil
}

// checkFallbackExecutor checks the executor that is offered if there is no way back. It gets
// no options from the plan.
func (l *planLoader) checkFallbackExecutor(t strict.Table, r rules.RollbackSpec) {
	if l.daemonConfig == nil || !t.HasKey("otherwise") {
		return
	}
	tool, known := l.daemonConfig.Executors[r.ExecutorNameIfRollbackImpossible]
	switch {
	case !known:
		t.AddError("otherwise", fmt.Sprintf("otherwise: there is no [executor.%s] in the config file", strict.ShortenText(r.ExecutorNameIfRollbackImpossible)),
			strict.DidYouMeanHint(r.ExecutorNameIfRollbackImpossible, slices.Sorted(maps.Keys(l.daemonConfig.Executors))))
	case r.ExecutorNameIfRollbackImpossible == r.ExecutorName:
		t.AddError("otherwise", "otherwise must not be the same executor as use", "name one for deployments that can't be rolled back")
	case tool.Kind.NewRollbackOptions != nil && tool.Kind.NewRollbackOptions().Check() != nil:
		t.AddError("otherwise", fmt.Sprintf("otherwise: executors of kind %q need options, which can only be set for use: %s", tool.Kind.Name, tool.Kind.NewRollbackOptions().Check()),
			"name an executor without required options")
	default:
		fallback := rules.RollbackSpec{ExecutorName: r.ExecutorNameIfRollbackImpossible, DeploymentStrategies: r.DeploymentStrategies}
		if err, ok := errors.AsType[*rules.ConfigKeyError](l.checkSpecWithItsExecutor(fallback)); ok {
			t.AddError("otherwise", "otherwise: "+err.Error(), "name an executor that needs nothing from the plan")
		}
	}
}

func (l *planLoader) dryRunRollback(t strict.Table, r rules.RollbackSpec) {
	if l.componentCatalog.DryRunRollback == nil || l.daemonConfig == nil || t.FileErrorCount() > 0 {
		return
	}
	var refusal *rules.ConfigKeyError
	switch err := l.componentCatalog.DryRunRollback(l.daemonConfig.Executors[r.ExecutorName].Options, l.resolvedPlan.Service, r); {
	case errors.As(err, &refusal):
		t.AddError("with", refusal.Err.Error(), refusal.Hint)
	case err != nil:
		t.AddWarning("use", "couldn't confirm that this rollback would work: "+err.Error(), "--offline skips this check")
	}
}
