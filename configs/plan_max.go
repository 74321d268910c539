package configs

import (
	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/errorrate"
	"github.com/bakewatch/bakewatch/rules/latency"
)

// resolveMax gives max_decides to a rule that limits errors or latency. The for and min_requests of its test move to where
// older builds ignore them, so that those can continue its watch.
func (l *planLoader) resolveMax(t strict.Table, spec *rules.RuleSpec, options rules.ComponentOptions) {
	var minRequests *int
	switch o := options.(type) {
	case *errorrate.Options:
		minRequests = &o.MinRequests
	case *latency.Options:
		minRequests = &o.MinRequests
	default:
		return
	}
	spec.MaxDecides = l.decodedPlanFile.MaxDecides && t.HasKey("max")
	switch {
	case t.HasKey("judge"), *minRequests < 0:
	case spec.MaxDecides:
		spec.MaxFor, spec.MinBreachDuration = spec.MinBreachDuration, 0
		spec.MaxMinRequests, *minRequests = *minRequests, 0
	default:
		rejectKeyOfMax(t, "for", spec.MinBreachDuration > 0)
		rejectKeyOfMax(t, "min_requests", *minRequests > 0)
	}
}

// rejectKeyOfMax names both ways to use the key, and what the second one costs.
func rejectKeyOfMax(t strict.Table, key string, isSet bool) {
	const orThreshold = `With judge = "threshold" it works too, but then the rule compares nothing, judges no routes, and acts without proof`
	switch {
	case !isSet:
	case t.HasKey("max"):
		t.AddError(key, key+" needs max_decides in a statistical test", `set edition = "`+string(latestEdition)+`" or max_decides = true. `+orThreshold)
	default:
		t.AddError(key, key+" is about a limit, and the rule has none", "set max, or remove "+key)
	}
}

// resolveOldScan stores ask_without_old_scan only where it has an effect.
func resolveOldScan(written, t strict.Table, spec *rules.RuleSpec) {
	if spec.Kind != string(inScanRule) {
		rejectKeys(written, []string{"ask_without_old_scan"}, `is only for rules of kind "security-scan"`, "remove it")
	}
	spec.AsksWithoutOldScan = spec.AsksWithoutOldScan && t.Values()["new_only"] == true
}
