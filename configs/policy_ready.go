package configs

import (
	"slices"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/rules"
)

// policyTOMLSection has the keys of a [[policy]].
type policyTOMLSection struct {
	rules.PowerLimitPolicy
	ReadySection policyReadyTOMLSection `toml:"ready" doc:"What a release needs, whatever its plan says. All that it names blocks, and no one can override that."`
}

// policyReadyTOMLSection has the keys of [policy.ready].
type policyReadyTOMLSection struct {
	ReadyKeys
	AllowsFailOpen *bool `toml:"fail_open" doc:"With false, no deployment may go ahead without an answer. Default: true."`
}

// loadPolicyReadySection returns nil if the policy demands nothing of releases.
func (d *DaemonConfig) loadPolicyReadySection(policy strict.Table, keys policyReadyTOMLSection) *rules.ReadyPolicy {
	if !policy.HasKey("ready") {
		return nil
	}
	t, section := policy.Subtable("ready"), readyTOMLSection{ReadyKeys: keys.ReadyKeys}
	d.checkReadySection(t, section)
	spec, _ := section.toSpec(readyTOMLSection{})
	warnIfBlockHasNothingToCheck(t, section, spec)
	for _, c := range conditionsConfiguredBy(spec) {
		if !slices.Contains(spec.BlockingConditions, c) {
			spec.BlockingConditions = append(spec.BlockingConditions, c)
		}
	}
	if len(t.Keys()) == 0 {
		policy.AddError("ready", "ready demands nothing", `add a key such as block = ["rollback"], or remove it`)
	}
	return &rules.ReadyPolicy{ReadySpec: spec, ForbidsFailOpen: keys.AllowsFailOpen != nil && !*keys.AllowsFailOpen}
}
