package scaffold

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/survey"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eventsource"
	"github.com/bakewatch/bakewatch/rules/promql"
)

const (
	blackboxKind = "blackbox"
	// exampleProbes selects nothing until the user has chosen a target.
	exampleProbes = `probe_success{instance="TARGET"}`
)

func newBlackboxSetting(selector string) setting {
	return setting{key: blackboxKind, value: quoteTOML(selector)}
}

// withSureProbes leaves the choice to the team if the daemon's file puts the plan into another environment than its labels do.
func (f Folder) withSureProbes(service survey.Service) survey.Service {
	b, c := service.Blackbox, service.Candidates[0]
	if !c.IsOnlyProbed() && eventsource.FindTestEnvironment(f.chooseEnvironment(service)) != c.FindTestWord() {
		service.Blackbox = survey.Blackbox{Unmatched: slices.Concat(b.Own, b.Unmatched)}
	}
	return service
}

// renderProbeRule is for requests without a status. They look fine whatever users get, so they must not outvote a probe.
func renderProbeRule(service survey.Service) string {
	c := service.Candidates[0]
	seesErrors := c.HasPreset() || c.Guess.Errors != "" || c.Front != nil
	if seesErrors || c.Guess.Requests == "" || service.Blackbox.Selector == "" {
		return ""
	}
	return renderRule(blackboxKind, setting{"severity", quoteTOML(rules.SeverityCritical.String()), "only a probe sees failures, so it needs no second signal"})
}

// offerProbes returns comments that must come before the plan's rules.
func offerProbes(b survey.Blackbox) string {
	if b.Selector != "" || len(b.Unmatched) == 0 {
		return ""
	}
	return fmt.Sprintf("\n# The blackbox exporter probes %s. If one is this service, uncomment this line and name it:\n# %s\n", joinTargets(b.Unmatched), newBlackboxSetting(exampleProbes))
}

func joinTargets(probes []survey.Probe) string {
	targets := make([]string, len(probes))
	for i, p := range probes {
		targets[i] = p.String()
	}
	return joinFirst(slices.Compact(targets))
}

// adviseUnmatchedProbes returns no line if there are none.
func adviseUnmatchedProbes(probes []survey.Probe) []string {
	if len(probes) == 0 {
		return nil
	}
	return []string{
		"no service surely matches the probes of " + joinTargets(probes),
		fmt.Sprintf("for a service that has only a probe, run bakewatch init NAME if its URL has that name, or write a plan with preset = %q and %s", survey.BlackboxPreset, newBlackboxSetting(exampleProbes)),
	}
}

// adviseBlackbox returns a line for a plan without the rule, if the service's probes are known.
func adviseBlackbox(p existingPlan, service survey.Service) []string {
	word := service.Candidates[0].FindTestWord()
	coversOthers := slices.ContainsFunc(p.CoveredEnvironments, func(name string) bool { return eventsource.FindTestEnvironment(name) != word })
	if service.Blackbox.Selector == "" || coversOthers || slices.ContainsFunc(p.Rules, isBlackboxRule) {
		return nil
	}
	return []string{fmt.Sprintf("the blackbox exporter probes it. To judge that, set %s at the top", newBlackboxSetting(service.Blackbox.Selector))}
}

func isBlackboxRule(r rules.RuleSpec) bool { return r.Kind == blackboxKind }

func (p existingPlan) seesOnlyProbes() bool {
	return !slices.ContainsFunc(p.Rules, func(r rules.RuleSpec) bool { return !isBlackboxRule(r) && r.Kind != rules.KindPods && !r.IsSideRule() }) && len(p.probes) > 0
}

// parseProbeMatchers returns those of each of the plan's rules blackbox. It drops a matcher that needs an event's values.
func parseProbeMatchers(plan rules.Plan) (all [][]*labels.Matcher) {
	for _, r := range plan.Rules {
		var options struct{ Probes string }
		_ = json.Unmarshal(r.Options, &options) // the loader has encoded them
		selector, err := promql.ParseSelector(options.Probes)
		if !isBlackboxRule(r) || err != nil {
			continue
		}
		matchers := selector.Matchers()
		if len(matchers) == 0 {
			for name, value := range plan.SeriesSelection.LabelMatchers {
				matchers = append(matchers, labels.MustNewMatcher(labels.MatchEqual, name, value))
			}
		}
		for i, m := range matchers {
			matchers[i], _ = promql.BindMatcherPlaceholders(m, map[string]string{"service": plan.Service})
		}
		all = append(all, slices.DeleteFunc(matchers, func(m *labels.Matcher) bool { return m == nil }))
	}
	return all
}

func (p existingPlan) readsProbe(probe survey.Probe) bool {
	return slices.ContainsFunc(p.probes, func(matchers []*labels.Matcher) bool {
		return len(matchers) > 0 && !slices.ContainsFunc(matchers, func(m *labels.Matcher) bool { return !m.Matches(probe.Labels[m.Name]) })
	})
}

// listUnreadProbes leaves out those that the team has given to a plan.
func (e existingPlans) listUnreadProbes(probes []survey.Probe) []survey.Probe {
	return slices.DeleteFunc(slices.Clone(probes), func(probe survey.Probe) bool {
		return slices.ContainsFunc(e.plans, func(p existingPlan) bool { return p.readsProbe(probe) })
	})
}
