package protection

import (
	"errors"
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/livecheck"
	"github.com/bakewatch/bakewatch/rules"
)

// listConditions returns what the outcome depends on and isn't known. Each continues "That depends on".
func (f facts) listConditions(r authority.Ruling) []string {
	conditions := f.listRuleConditions(r)
	if slices.ContainsFunc(f.Plan.Authorities, f.dependsOnEvent) {
		conditions = append(conditions, "the deployer and the labels that the event names")
	}
	if f.withSureTarget().decideOnFailure().Power < rules.PowerAsk {
		return conditions // no target, executor or journal can change that
	}
	if f.targetCondition != "" {
		conditions = append(conditions, f.targetCondition)
	}
	switch name := f.findAction().ExecutorName; {
	case errors.Is(f.executor.err, errNotAsked):
		conditions = append(conditions, "executor "+name+" working")
	case f.executor.err != nil:
		conditions = append(conditions, fmt.Sprintf("executor %s working (%v)", name, f.executor.err))
	case f.executor.obstacle != "" && f.lacksJournal:
		conditions = append(conditions, "the machine that the daemon runs on")
	}
	if f.lacksJournal {
		conditions = append(conditions, "the daemon's state (see bakewatch list --protection)")
	}
	return conditions
}

func (f facts) listRuleConditions(r authority.Ruling) (conditions []string) {
	switch err := f.errorRules[r.DecidingRuleName].err; {
	case errors.Is(err, errNotAsked) && !f.lacksJournal: // the demo simulates them
	case errors.Is(err, errNotAsked):
		conditions = append(conditions, "Prometheus having data for rule "+r.DecidingRuleName)
	case errors.Is(err, livecheck.ErrIdle):
		conditions = append(conditions, "enough requests ("+err.Error()+")")
	case errors.Is(err, livecheck.ErrShortHistory):
		conditions = append(conditions, "something to compare with ("+err.Error()+")")
	case errors.Is(err, livecheck.ErrFailsAlready):
		conditions = append(conditions, "whether the release is the cause ("+err.Error()+")")
	case err != nil: // its text may have the server's address, which isn't for every reader of the dashboard
		conditions = append(conditions, "Prometheus (it gives no usable answer now)")
	}
	for _, spec := range f.Plan.Rules {
		if f.errorRules[spec.Name].obstacle != "" && spec.OnNoData.MaxPower() > r.Power {
			conditions = append(conditions, "on_no_data in rule "+spec.Name)
		}
	}
	if r.DecidingRuleName == "" && slices.ContainsFunc(f.Plan.Rules, countsErrors) {
		conditions = append(conditions, "whether the next version brings the missing series")
	}
	deciding, _ := f.Plan.FindRule(r.DecidingRuleName)
	if needsControl(deciding) {
		conditions = append(conditions, "data for compare_to in rule "+deciding.Name)
	}
	stronger := f.listRules(func(spec rules.RuleSpec) bool {
		return mayCountErrors(spec) && f.decide(spec).Power > f.decide(deciding).Power
	})
	if len(stronger) > 0 {
		conditions = append(conditions, "whether it breaches rule "+rules.JoinOr(f.listNames(stronger)))
	}
	return conditions
}

func (f facts) dependsOnEvent(clause rules.AuthorityClause) bool {
	for name := range clause.Labels {
		if _, isInPlan := f.Plan.Labels[name]; !isInPlan {
			return true
		}
	}
	return len(clause.DeployerNames) > 0
}
