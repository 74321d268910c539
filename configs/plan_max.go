package configs

import (
	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/errorrate"
	"github.com/bakewatch/bakewatch/rules/latency"
)

// resolveMax is for a rule on errors or latency. The for and min_requests of a test belong to its max.
func resolveMax(t strict.Table, spec *rules.RuleSpec, options rules.ComponentOptions) {
	var minRequests *int
	switch o := options.(type) {
	case *errorrate.Options:
		minRequests = &o.MinRequests
	case *latency.Options:
		minRequests = &o.MinRequests
	default:
		return
	}
	spec.MaxDecides = t.HasKey("max")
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

func rejectKeyOfMax(t strict.Table, key string, isSet bool) {
	if isSet {
		t.AddError(key, key+" is about a limit, and the rule has none", "set max, or remove "+key)
	}
}
