package probe

import (
	"context"
	"errors"
	"slices"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/kinds"
)

// BuildRule builds one rule of the plan, without its reference services.
func BuildRule(plan rules.Plan, spec rules.RuleSpec) (rules.Rule, error) {
	spec.ReferenceServices = nil
	plan.Rules = []rules.RuleSpec{spec}
	built, err := kinds.BuildRules(plan)
	if err != nil {
		return nil, err
	}
	return built[0], nil
}

// FailedFor reports whether a query failed for one of the reasons.
func FailedFor(err error, reasons ...rules.QueryErrorReason) bool {
	failed, is := errors.AsType[*rules.QueryError](err)
	return is && slices.Contains(reasons, failed.Reason)
}

// TryRollback returns actions.ErrNoDryRun if the executor has none.
func TryRollback(ctx context.Context, executor actions.Executor) error {
	if checker, ok := executor.(actions.RollbackChecker); ok {
		return checker.CheckRollback(ctx)
	}
	return actions.ErrNoDryRun
}
