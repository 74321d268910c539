package configs

import (
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/rules"
)

// maxReadyEnvironments is for each of waves and elsewhere.
const maxReadyEnvironments = 200

// checkWaves checks waves, soak and elsewhere. An environment is in one wave only, so a list of waves has no cycle.
func (d *DaemonConfig) checkWaves(t strict.Table, s ReadyKeys) {
	for key, names := range map[string][]string{"waves": slices.Concat(s.Waves...), "elsewhere": s.Elsewhere} {
		if len(names) > maxReadyEnvironments {
			t.AddError(key, fmt.Sprintf("%s: at most %d environments are allowed, not %d", key, maxReadyEnvironments, len(names)), "name only the early ones")
			continue
		}
		for i, name := range names {
			switch subject := fmt.Sprintf("%s: %q", key, strict.ShortenText(name)); {
			case !rules.IsValidName(name):
				t.AddError(key, subject+" is not a valid name", validNameHint)
			case slices.Contains(names[:i], name):
				t.AddError(key, subject+" is listed twice", "name each environment once")
			case d != nil && len(d.KnownEnvironments) > 0 && !slices.Contains(d.KnownEnvironments, name):
				t.AddError(key, subject+" is not among the environments of the config file", strict.DidYouMeanHint(name, d.KnownEnvironments))
			}
		}
	}
	if s.SoakDuration != 0 && !t.HasKey("waves") {
		t.AddError("soak", "soak has no meaning without waves", `add waves = [["staging"]]`)
	}
}

// waveWarnings are about a service's plans and policies together. They are no errors, because a mistake in one file
// must not take the plan of another out of force.
func (d *DaemonConfig) waveWarnings(locations map[string]Problem, plans []rules.Plan) (problems Problems) {
	plansByService := map[string][]*rules.Plan{}
	for i, p := range plans {
		plansByService[p.Service] = append(plansByService[p.Service], &plans[i])
	}
	for _, p := range plans {
		if problem, isLoaded := locations[p.File]; isLoaded {
			if problem.Message, problem.Hint = d.findWaveMistake(p, plansByService[p.Service]); problem.Message != "" {
				problem.IsWarning = true
				problems = append(problems, problem)
			}
		}
	}
	return problems
}

func (d *DaemonConfig) findWaveMistake(p rules.Plan, ofService []*rules.Plan) (message, hint string) {
	if p.Ready != nil && len(p.Ready.Elsewhere) == 1 && slices.Equal(p.Ready.Elsewhere, p.CoveredEnvironments) {
		return "elsewhere names only the plan's own environment, so it never blocks", "name other environments, or remove it to mean all"
	}
	isFree := map[string]bool{}
	for _, spec := range p.ListReadySpecs() {
		for _, name := range append(slices.Concat(spec.Waves...), spec.Elsewhere...) {
			if len(d.KnownEnvironments) == 0 && !slices.ContainsFunc(ofService, func(o *rules.Plan) bool { return slices.Contains(o.CoveredEnvironments, name) }) {
				return fmt.Sprintf("releases depend on the environment %q, which no plan of %s names", name, p.Service), "correct it, or list all environments at the top of the config file"
			}
			if stuck := findWaveCycle(name, ofService, isFree); stuck != "" {
				return fmt.Sprintf("the waves of %s form a cycle, so %s waits for itself", p.Service, stuck), "use the same order in all its plans and policies"
			}
		}
	}
	return "", ""
}

// findWaveCycle returns an environment that waits for itself, or "". isFree is false for those on the way to this one.
func findWaveCycle(name string, plans []*rules.Plan, isFree map[string]bool) string {
	i := slices.IndexFunc(plans, func(p *rules.Plan) bool { return p.CoversEnvironment(name) })
	if free, isSeen := isFree[name]; free || i < 0 {
		return ""
	} else if isSeen {
		return name
	}
	isFree[name] = false
	plan := *plans[i]
	plan.PowerLimitPolicies = slices.DeleteFunc(slices.Clone(plan.PowerLimitPolicies), func(p rules.PowerLimitPolicy) bool { return !p.AppliesInEnvironment(name) })
	for _, spec := range plan.ListReadySpecs() {
		for _, earlier := range spec.EnvironmentsBefore(name) {
			if stuck := findWaveCycle(earlier, plans, isFree); stuck != "" {
				return stuck
			}
		}
	}
	isFree[name] = true
	return ""
}

func namesOtherEnvironments(p rules.Plan) bool {
	return slices.ContainsFunc(p.ListReadySpecs(), func(s rules.ReadySpec) bool { return len(s.Waves)+len(s.Elsewhere) > 0 })
}

func (e *planExplainer) explainWaves(s rules.ReadySpec) {
	for i, wave := range s.Waves {
		e.writeLine("    Wave %d is %s.", i+1, rules.JoinAnd(wave))
	}
	if s.SoakDuration > 0 {
		e.writeLine("    After a version has passed in a wave, it must stay live there for %s.", s.SoakDuration)
	}
	if len(s.Elsewhere) > 0 {
		e.writeLine("    Only a rollback in %s can block elsewhere.", rules.JoinOr(s.Elsewhere))
	}
}
