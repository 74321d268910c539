package protection

import (
	"fmt"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/internal/judge"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// facts are all that a forecast depends on.
type facts struct {
	authority.RulingInput
	Daemon   *configs.DaemonConfig
	Switches configs.PlanSwitches

	errorRules      map[string]check // by name
	executor        check
	targetCondition string // empty: the target is known
	unconfirmedJobs string // a sentence; empty: its releases are confirmed
	lacksJournal    bool
}

var outcomes = map[rules.Power]string{
	rules.PowerNone: "would only be recorded", rules.PowerNotify: "would only be reported", rules.PowerAsk: "would be rolled back if people agree",
	rules.PowerVeto: "would be rolled back unless people object", rules.PowerAuto: "would be rolled back",
}

// describe puts the forecast into words.
func (f facts) describe() watcher.Protection {
	ruling := f.decideOnFailure()
	p := watcher.Protection{Power: ruling.Power, Outcome: f.describeOutcome(ruling), DependsOn: rules.JoinAnd(f.listConditions(ruling))}
	reasons := slices.Concat(f.listObstacles(), f.listLimits(ruling), f.describeOtherRules(ruling))
	switch later := f.withSureTarget().decideOnFailure(); {
	case f.executor.obstacle != "" && ruling.Power >= rules.PowerAsk:
		p.Power, p.Outcome = rules.PowerNotify, "would stay live, because its rollback would fail"
	case f.executor.obstacle == "" && f.lacksJournal && later.Power > ruling.Power:
		p.Outcome += ", for now"
		reasons = slices.Insert(reasons, 0, "Once a good version has passed its bake, a bad one "+f.describeOutcome(later)+".")
	}
	if witnesses, isSure := f.listWitnesses(); !isSure && len(witnesses) > 0 {
		strongest := slices.DeleteFunc(slices.Clone(witnesses), func(spec rules.RuleSpec) bool { return f.decide(spec).Power < ruling.Power })
		p.Outcome += " (noticed only if it breaches rule " + rules.JoinOr(f.listNames(strongest)) + ")"
	}
	if p.Power >= rules.PowerAsk && ruling.FallbackExecutorName == "" && f.RollbackTarget.Version != assumedVersion {
		p.Target = f.RollbackTarget.Version
	}
	if steps := f.listSteps(); len(steps) > 0 {
		p.NextStep, p.Line = steps[0].text, steps[0].line
		var keys []string
		for _, s := range steps {
			keys = append(keys, s.key)
		}
		if len(keys) > 1 {
			reasons = append(reasons, "Still to set: "+strings.Join(keys, ", ")+".")
		}
	}
	p.Reason = strings.Join(reasons, " ")
	return p
}

// decideOnFailure returns the ruling on a total failure.
func (f facts) decideOnFailure() authority.Ruling {
	witnesses, _ := f.listWitnesses()
	ruling := f.decide(witnesses...)
	if f.Switches.LacksConfirmingChannel && (ruling.Power == rules.PowerVeto || ruling.ActionOnVoteTimeout() == rules.RollBackOnVoteTimeout) {
		f.NotificationUndeliveredReason = "No channel confirms delivery, so no countdown begins."
		return f.decide(witnesses...)
	}
	return ruling
}

// decide returns the ruling on a breach of these rules.
func (f facts) decide(specs ...rules.RuleSpec) authority.Ruling {
	f.Plan.Rules, f.Evaluations = specs, judge.AssumeBreaches(specs)
	if f.unconfirmedJobs != "" {
		for i := range f.Evaluations {
			guard.Doubt{Name: guard.UnknownVersion, Reason: "A job may have deployed nothing."}.Limit(&f.Evaluations[i])
		}
	}
	return authority.DecideRulingOnBreaches(f.RulingInput)
}

// findAction returns the rollback or the fallback that would run. It is zero if there is neither.
func (f facts) findAction() rules.RollbackSpec {
	rollback, _ := f.Plan.RollbackForStrategy(f.Deployment.Strategy)
	if authority.RollbackImpossibleReason(f.RulingInput) != "" {
		return rules.RollbackSpec{ExecutorName: rollback.ExecutorNameIfRollbackImpossible}
	}
	return rollback
}

func (f facts) describeOutcome(r authority.Ruling) string {
	text := outcomes[r.Power]
	switch {
	case r.DecidingRuleName == "":
		return "would stay live, because no rule counts its failed requests"
	case r.Power < rules.PowerAsk:
		return text
	case r.FallbackExecutorName != "":
		return "would stay live, and " + r.FallbackExecutorName + " would run if people agree"
	case r.Power == rules.PowerAsk && r.ActionOnVoteTimeout() == rules.RollBackOnVoteTimeout:
		text = outcomes[rules.PowerVeto]
	}
	if f.needsMerge() {
		text += ", but only once you merge its pull request"
	}
	if rollback, _ := f.Plan.RollbackForStrategy(f.Deployment.Strategy); len(rollback.DeploymentStrategies)+len(r.MatchedAuthority.DeploymentStrategies) > 0 {
		text += fmt.Sprintf(" (strategy %s)", f.Deployment.Strategy)
	}
	return text
}

func (f facts) listObstacles() (sentences []string) {
	for _, spec := range f.Plan.Rules {
		if obstacle := f.errorRules[spec.Name].obstacle; obstacle != "" {
			sentences = append(sentences, fmt.Sprintf("Rule %s can't work: %s.", phrase.Rule(&f.Plan, spec.Name), obstacle))
		}
	}
	if f.unconfirmedJobs != "" {
		sentences = append(sentences, f.unconfirmedJobs+" So none passes, or becomes a rollback target.")
	}
	if obstacle := f.executor.obstacle; obstacle != "" {
		sentences = append(sentences, fmt.Sprintf("Executor %s can't work: %s.", f.findAction().ExecutorName, strings.TrimSuffix(obstacle, ".")))
	}
	return sentences
}

// listLimits names what holds the ruling back. Steps say the rest.
func (f facts) listLimits(r authority.Ruling) (sentences []string) {
	_, hasWayBack := f.Plan.RollbackForStrategy(f.Deployment.Strategy)
	for _, l := range r.PowerLimits {
		switch {
		case l.Name == "no way back", l.Name == "not reversible" && authority.RollbackImpossibleReason(f.RulingInput) == "":
		case isAboutTarget(l) && !hasWayBack: // none is looked for
		case l.Name == "evidence":
			sentences = append(sentences, "Rule "+r.DecidingRuleName+" asks at most.", l.Reason)
		case l.IsSafetyGuard:
			sentences = append(sentences, l.Reason)
		}
	}
	return sentences
}

// describeOtherRules names the critical rules that the plan gives another power.
func (f facts) describeOtherRules(r authority.Ruling) (sentences []string) {
	powers := map[string]rules.Power{}
	for _, spec := range f.Plan.Rules {
		powers[spec.Name] = f.decide(spec).Power
	}
	for power := rules.PowerNone; power <= rules.PowerAuto; power++ {
		others := f.listRules(func(spec rules.RuleSpec) bool {
			return powers[spec.Name] == power && rank(spec) == rules.PowerAuto && f.errorRules[spec.Name].obstacle == ""
		})
		if len(others) > 0 && power != powers[r.DecidingRuleName] && f.executor.obstacle == "" {
			sentences = append(sentences, fmt.Sprintf("For %s, %s.", rules.JoinOr(listFindings(others)), effects[power]))
		}
	}
	return sentences
}

var effects = map[rules.Power]string{
	rules.PowerNone: "Bakewatch only keeps a record", rules.PowerNotify: "Bakewatch only notifies you", rules.PowerAsk: "a rollback needs approval",
	rules.PowerVeto: "a countdown to a rollback may start", rules.PowerAuto: "Bakewatch may roll back by itself",
}

// rank returns the most that a rule may do in any mode.
func rank(spec rules.RuleSpec) rules.Power {
	return min(spec.Severity.MaxPower(), judge.AssumeBreaches([]rules.RuleSpec{spec})[0].MaxPower)
}

func (f facts) needsMerge() bool {
	rollback, _ := f.Plan.RollbackForStrategy(f.Deployment.Strategy)
	write := rollback.ExecutorOptions["write"]
	return f.Daemon.Executors[rollback.ExecutorName].Kind.Name == "git" && write != "merge" && write != "push"
}

// newRelease returns a rolling deployment, unless the lane is a flag's or the plan can only roll back other strategies.
func newRelease(plan rules.Plan, id rules.LaneID) rules.Deployment {
	d := rules.Deployment{Service: id.Service, Environment: id.Environment, FeatureFlag: id.FeatureFlag, Version: nextVersion, Step: rules.DeploymentFinished, Strategy: rules.StrategyRolling}
	if _, isPlanned := plan.RollbackForStrategy(d.Strategy); id.FeatureFlag != "" {
		d.Strategy = rules.StrategyFeatureToggle
	} else if !isPlanned && len(plan.Rollbacks) > 0 {
		d.Strategy = plan.Rollbacks[0].DeploymentStrategies[0]
	}
	return d
}

// ListLanes returns a lane for each environment that the plan names, or else the daemon's file, or else for production.
func ListLanes(plan rules.Plan, d *configs.DaemonConfig) (ids []rules.LaneID) {
	choices := [][]string{plan.CoveredEnvironments, d.KnownEnvironments, {"production"}}
	for _, name := range choices[slices.IndexFunc(choices, func(names []string) bool { return len(names) > 0 })] {
		ids = append(ids, rules.LaneID{Service: plan.Service, Environment: name})
	}
	return ids
}
