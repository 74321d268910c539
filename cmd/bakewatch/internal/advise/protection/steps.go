package protection

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// step is a line to write or run. The text says where, and the key names it in a list.
type step struct{ key, text, line string }

const daemonFile = "the config file"

// listSteps returns what the most promising rule lacks for its next level: reporting, asking, or rolling back.
func (f facts) listSteps() []step {
	witnesses, _ := f.listWitnesses()
	switch {
	case len(witnesses) == 0 && slices.ContainsFunc(f.Plan.Rules, countsErrors):
		return []step{{"selectors", "Correct the rule's selectors. To see how", "bakewatch check --live"}}
	case len(witnesses) == 0:
		return []step{{"rule", "To count them, switch on or add a " + f.placeTable("rule") + ", with", `kind = "error-rate"`}}
	}
	spec := slices.MaxFunc(witnesses, func(a, b rules.RuleSpec) int {
		return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(f.decide(a).Power, f.decide(b).Power))
	})
	ruling, ceiling := f.decide(spec), rules.PowerAuto
	for _, l := range ruling.PowerLimits {
		if l.Name == "policy" || l.Name == "not reversible" && authority.RollbackImpossibleReason(f.RulingInput) != "" {
			ceiling = min(ceiling, l.MaxPower)
		}
	}
	switch {
	case ruling.Power >= rules.PowerVeto && f.needsMerge():
		return []step{{"write", "To let Bakewatch merge, add to `with` in " + f.placeTable("rollback"), `write = "merge"`}}
	case ruling.Power >= min(ceiling, rules.PowerVeto):
		return nil
	case f.Daemon.ShadowMode:
		return []step{{"shadow", "At the top of " + daemonFile + ", set", "shadow = false"}}
	case f.isDerived() && f.Plan.TemplateName == "":
		return []step{{"template", "Add a [template.standard] to " + daemonFile + ", and to its [workloads.NAME]", `template = "standard"`}}
	case spec.EnforcementMode == rules.ModeShadow:
		return []step{f.newModeStep(spec, rules.ModeNotify)}
	}
	switch steps := f.listPlanSteps(spec, ceiling); {
	case len(steps) > 0:
		return steps
	case f.RollbacksDisarmedReason != "":
		return []step{{"arm", "When it is safe, run this, with the --service, --owner or --local that disarmed them", "bakewatch arm"}}
	case f.lacksSureTarget() && f.Deployment.FeatureFlag == "" && ruling.FallbackExecutorName == "":
		return []step{f.newTargetStep()}
	}
	return nil
}

func (f facts) newTargetStep() step {
	const noLabel = "The metrics have no version label. Announce with --previous VERSION, which people must confirm, or "
	text := "Let a good version pass first. If none is baking, run"
	if hasVersionLabel(f.Plan) {
		text = "Wait until Prometheus has 5m of a healthy version. Or let one pass its bake, with"
	}
	switch isFirst := f.Deployment.PreviousVersion == ""; {
	case isFirst && f.lacksVersionNames():
		return step{"live", noLabel + "add a command that prints the live version to [executor." + f.findAction().ExecutorName + "]", `live = ["./live.sh"]`}
	case isFirst && f.RollbackTarget.Version == "" && !hasVersionLabel(f.Plan) && !followsCluster(f.Plan):
		text = noLabel + "set live in the executor, or let a good version pass first"
	}
	return step{"announce", text, watcher.AnnounceCommand(f.Deployment.LaneID(), "VERSION")}
}

// listPlanSteps ends with the mode, so that nothing acts before the rest is in place.
func (f facts) listPlanSteps(spec rules.RuleSpec, ceiling rules.Power) (steps []step) {
	shadowed := spec
	shadowed.EnforcementMode = rules.ModeShadow // so the ruling names the authority that matches, not the one that lends voters
	match, asks := f.decide(shadowed), f.decide(spec).Power == rules.PowerAsk
	granted, goal := match.MatchedAuthority.Power, rules.PowerAuto
	if ceiling == rules.PowerAsk || !asks && (granted == rules.PowerAsk || granted < rules.PowerAsk && f.Switches.HasVoters) {
		goal = rules.PowerAsk
	}
	rollback, isPlanned := f.Plan.RollbackForStrategy(f.Deployment.Strategy)
	if !isPlanned {
		steps = f.listRollbackSteps()
	}
	if rollback.IsDeploymentReversible == nil && goal == rules.PowerAuto {
		s := step{"reversible", "If a rollback is safe for your data, add to " + f.placeTable("rollback"), "reversible = true"}
		if f.isDerived() && f.Switches.IsTemplateReversible { // which isn't enough for a StatefulSet
			s.text, s.line = "If a rollback is safe for your data, annotate the workload", `bakewatch.dev/reversible: "true"`
		}
		steps = append(steps, s)
	}
	lacksVoters := goal == rules.PowerAsk && granted != rules.PowerAsk && len(authority.ListPossibleQuorums(f.RulingInput)) == 0
	if goal == rules.PowerAsk && (lacksVoters || granted < goal) && !f.Switches.HasVoters {
		steps = append(steps, step{"group", "Add a [group.oncall] to " + daemonFile + ", with", `people = ["NAME"]`})
	}
	switch line := fmt.Sprintf("decide = %q", goal); {
	case granted >= min(goal, rules.PowerVeto) && !lacksVoters:
	case match.AuthorityIndex < 0:
		steps = append(steps, step{"decide", "Add a last " + f.placeTable("authority") + ", with", line})
	case granted == rules.PowerAsk: // it stays, for the cases of doubt
		steps = append(steps, step{"decide", fmt.Sprintf("To roll back without asking, add an %s before no. %d, with the same conditions and", f.placeTable("authority"), match.AuthorityIndex+1), line})
	default:
		steps = append(steps, step{"decide", fmt.Sprintf("In no. %d of %s, set", match.AuthorityIndex+1, f.placeTable("authority")), line})
	}
	if spec.Severity.MaxPower() < goal {
		steps = append(steps, step{"severity", fmt.Sprintf("In rule %q of %s, set", phrase.Rule(&f.Plan, spec.Name), f.place("rule."+spec.Name+".severity")), `severity = "critical"`})
	}
	if spec.EnforcementMode != rules.ModeEnforce {
		steps = append(steps, f.newModeStep(spec, rules.ModeEnforce))
	}
	return steps
}

func (f facts) listRollbackSteps() (steps []step) {
	name := "NAME"
	switch names := slices.Collect(maps.Keys(f.Daemon.Executors)); {
	case len(names) == 1:
		name = names[0]
	case len(names) == 0:
		steps = []step{{"executor", "Say how to roll back at the top of " + daemonFile + ", such as", `executor.deployer = { use = "exec", command = ["./rollback.sh"] }`}}
	}
	return append(steps, step{"rollback", "Add a " + f.placeTable("rollback") + ", with", fmt.Sprintf("use = %q", name)})
}

func (f facts) newModeStep(spec rules.RuleSpec, mode rules.EnforcementMode) step {
	key, line := "rule."+spec.Name+".mode", fmt.Sprintf("mode = %q", mode)
	switch {
	case cmp.Or(f.Switches.Own[key], f.Switches.Template[key]) == spec.EnforcementMode.String():
		return step{"mode", fmt.Sprintf("In rule %q of %s, set", phrase.Rule(&f.Plan, spec.Name), f.place(key)), line}
	case f.isDerived() && f.Switches.Template["mode"] == mode.String():
		return step{"annotation", "Correct the workload's annotation. To see which", "bakewatch check --explain"}
	}
	return step{"mode", "At the top of " + f.place("") + ", set", line} // a plan's own mode wins over its template's
}

func (f facts) isDerived() bool { return configs.WorkloadNameOf(f.Plan) != "" }

func (f facts) isInherited(key string) bool {
	return f.isDerived() || f.Switches.Own[key] == "" && f.Switches.Template[key] != ""
}

func (f facts) place(key string) string {
	if f.isInherited(key) {
		return "[template." + f.Plan.TemplateName + "] in " + daemonFile
	}
	return f.Plan.File
}

// placeTable leads to the template if the tables are there, because one in the plan would replace them all.
func (f facts) placeTable(key string) string {
	if f.isInherited(key) {
		return "[[template." + f.Plan.TemplateName + "." + key + "]] in " + daemonFile
	}
	return "[[" + key + "]] in " + f.Plan.File
}
