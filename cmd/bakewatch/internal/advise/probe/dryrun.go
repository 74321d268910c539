package probe

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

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

// ErrIncomplete means that a rollback would work, but leave something undone.
var ErrIncomplete = errors.New("its dry run passed, with limits")

type caveatLister interface {
	RollbackCaveats(context.Context) []string
}

// TryRollback returns actions.ErrNoDryRun if the executor has none.
func TryRollback(ctx context.Context, executor actions.Executor) error {
	checker, ok := executor.(actions.RollbackChecker)
	if !ok {
		return actions.ErrNoDryRun
	}
	err := checker.CheckRollback(ctx)
	if lister, ok := executor.(caveatLister); ok && err == nil {
		if caveats := lister.RollbackCaveats(ctx); len(caveats) > 0 {
			return fmt.Errorf("%w. %s", ErrIncomplete, strings.TrimSuffix(strings.Join(caveats, " "), "."))
		}
	}
	return err
}
