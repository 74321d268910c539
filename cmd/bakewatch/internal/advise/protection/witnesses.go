package protection

import (
	"encoding/json"
	"slices"

	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/errorrate"
)

func countsErrors(spec rules.RuleSpec) bool { return spec.Kind == errorrate.NewRuleKind().Name }

// mayCountErrors reports whether only the plan's author knows what the rule measures.
func mayCountErrors(spec rules.RuleSpec) bool {
	return spec.Kind == "query" || spec.Kind == rules.KindAlerts && spec.Origin == ""
}

func readsRequests(spec rules.RuleSpec) bool {
	return countsErrors(spec) || spec.Kind == "latency" || spec.Kind == rules.KindWork
}

func (f facts) listRules(keep func(rules.RuleSpec) bool) []rules.RuleSpec {
	return slices.DeleteFunc(slices.Clone(f.Plan.Rules), func(spec rules.RuleSpec) bool { return !keep(spec) })
}

// listWitnesses returns the rules that a total failure would breach. Unless they count failed requests, that isn't sure.
func (f facts) listWitnesses() (specs []rules.RuleSpec, isSure bool) {
	specs = f.listRules(func(spec rules.RuleSpec) bool { return countsErrors(spec) && f.errorRules[spec.Name].obstacle == "" })
	switch {
	case len(specs) > 0:
		return specs, true
	case slices.ContainsFunc(f.Plan.Rules, readsRequests):
		return f.listRules(mayCountErrors), false
	}
	return f.Plan.Rules, false // a service without requests fails in other ways
}

// needsControl reports whether an error rule has neither a limit nor the time before the deployment to hold a version against.
func needsControl(spec rules.RuleSpec) bool {
	var options errorrate.Options
	hasLimit := json.Unmarshal(spec.Options, &options) == nil && !options.MaxErrorRatio.IsZero()
	return countsErrors(spec) && !hasLimit && spec.ControlGroups != nil && !slices.Contains(spec.ControlGroups, rules.ControlBeforeDeployment)
}

func (f facts) listNames(specs []rules.RuleSpec) (names []string) {
	for _, spec := range specs {
		names = append(names, phrase.Rule(&f.Plan, spec.Name))
	}
	return names
}

// findingsByKind are what a rule finds that has its kind's name.
var findingsByKind = map[string]string{
	"error-rate": "errors", "latency": "slow requests", "security-scan": "vulnerabilities", rules.KindInstances: "crashes", rules.KindPods: "failing pods",
	rules.KindWork: "lost throughput", rules.KindResources: "leaks",
}

func listFindings(specs []rules.RuleSpec) (findings []string) {
	for _, spec := range specs {
		finding := findingsByKind[spec.Kind]
		if finding == "" || spec.Name != spec.Kind {
			finding = "a breach of rule " + spec.Name
		}
		findings = append(findings, finding)
	}
	return findings
}
