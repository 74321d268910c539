package scaffold

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/survey"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/rules"
)

// This file is about plans that select an application's own job, and also read the proxy in front of it.

// renderFrontRules returns the rules that the proxy's plan would have, under other names and without [select].
func (f Folder) renderFrontRules(service survey.Service) (text string, _ error) {
	c := service.Candidates[0]
	if c.Front == nil {
		return "", nil
	}
	specs, err := f.loadRulesOf(c.Front)
	if err != nil {
		return "", fmt.Errorf("the rules for its proxy can't be written: %w", err)
	}
	if c.Guess.Requests == "" { // these default rules would take the proxy's requests for the job's
		text += renderRule(rules.KindWork, setting{"enabled", "false", "proxy-work stands for it"})
		text += renderRule(rules.KindResources, setting{"enabled", "false", "it would watch the proxy's process"})
	}
	text += "\n# The proxy's rules count all versions together.\n"
	match := mergeMatch(c.Front, service.Name, f.Daemon.PlanDefaults.SeriesSelection.LabelMatchers)
	narrow := func(selector string) string { return survey.AddMatchers(c.Front.Route.Narrow(selector), match) }
	for _, spec := range specs {
		if spec.Kind == latencyKind && !c.Front.HasHistogram { // a listed rule without data keeps a version from passing
			continue
		}
		settings := []setting{{key: "name", value: quoteTOML("proxy-" + spec.Name)}, {key: "select", value: quoteTOML(string(rules.IgnorePlanSeriesSelection))}}
		text += renderRule(spec.Kind, append(settings, listSelectorSettings(spec, narrow)...)...)
	}
	return text, nil
}

// loadRulesOf asks the loader, which reads only files, because only it knows all keys of a preset.
func (f Folder) loadRulesOf(front *survey.Candidate) ([]rules.RuleSpec, error) {
	folder, err := os.MkdirTemp("", "bakewatch-init")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.RemoveAll(folder) }()
	source := setting{key: "implicit_rules", value: "false"}
	if front.HasPreset() {
		source = setting{key: "preset", value: quoteTOML(front.Preset.Name)}
	}
	settings := []setting{{key: "service", value: `"proxy"`}, {key: "owner", value: `"init"`}, source}
	path := filepath.Join(folder, "proxy.toml")
	if err := CreateFile(path, formatSettings(settings)+renderRules(front)); err != nil {
		return nil, err
	}
	plans, problems := configs.LoadAndCheckPlanFiles([]string{path}, nil, f.Catalog)
	if len(plans) == 0 {
		return nil, problems
	}
	return plans[0].Rules, nil
}

// listSelectorSettings returns the rule's narrowed selectors, and their unit.
func listSelectorSettings(spec rules.RuleSpec, narrow func(string) string) (settings []setting) {
	var o struct {
		Requests, Errors, Histogram, Healthy, Unavailable, Unit string

		GRPCErrors   string `json:"grpc_errors"`
		CallerErrors string `json:"caller_errors"`
	}
	_ = json.Unmarshal(spec.Options, &o) // the loader has encoded them
	for _, s := range []struct{ key, selector string }{
		{"requests", o.Requests},
		{"errors", o.Errors},
		{"grpc_errors", o.GRPCErrors},
		{"caller_errors", o.CallerErrors},
		{"histogram", o.Histogram},
		{"healthy", o.Healthy},
		{"unavailable", o.Unavailable},
	} {
		if s.selector != "" {
			settings = append(settings, setting{key: s.key, value: quoteTOML(narrow(s.selector))})
		}
	}
	if o.Unit != "" {
		settings = append(settings, setting{key: "unit", value: quoteTOML(o.Unit)})
	}
	return settings
}

// selectOwnTargets names the job beside a proxy. Otherwise the service's own counters of failures would be looked for among the proxy's.
func selectOwnTargets(c *survey.Candidate) string {
	if c.Front == nil {
		return "up"
	}
	return survey.AddMatchers("up", c.Match)
}

func summarizeFront(front *survey.Candidate) string {
	return "behind " + cmp.Or(front.Preset.Name, front.Proxy) + ", " + describeTraffic(front)
}
