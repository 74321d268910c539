package configs

import (
	"slices"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/internal/judge/read"
	"github.com/bakewatch/bakewatch/rules"
)

const exceptionsRuleName, retriesRuleName = "exceptions", read.RetriesRuleName

// addSecondErrorRules judges the failures that the preset's counter of errors misses.
func (l *planLoader) addSecondErrorRules() {
	own := l.ownPreset()
	if other, exists := l.instrumentationPresets[own.Errors.ExceptionsPreset]; exists {
		l.repeatErrorRule(exceptionsRuleName, other.errorRateKey("errors"), other.errorRateKey("requests"))
	}
	if own.Errors.Retries != "" {
		l.repeatErrorRule(retriesRuleName, own.Errors.Retries, own.errorRateKey("requests"))
	}
}

// repeatErrorRule repeats the preset's error-rate on a second counter. Adding them up would count other errors twice, or break a limit.
// It has no max, because a service may always have had more than that.
func (l *planLoader) repeatErrorRule(name, errors, requests string) {
	if !l.decodedPlanFile.HasImplicitRules || l.rootTable.FileErrorCount() > 0 || l.fileHasRuleEvenIfInvalid(name) {
		return
	}
	tables := l.rootTable.TableArray("rule")
	i := slices.IndexFunc(tables, func(t strict.Table) bool {
		return t.StringOrEmpty("kind") == "error-rate" && !t.HasKey("errors") && !isSwitchedOff(t)
	})
	if i < 0 {
		return
	}
	first, isOn := l.resolvedPlan.FindRule(nameOfRuleTable(tables[i]))
	if !isOn {
		return
	}
	keys := map[string]any{"errors": errors, "requests": requests, "mode": first.EnforcementMode.String()}
	for _, key := range []string{"kind", "severity", "warm_up", "worse_by", "select"} {
		if value, isSet := tables[i].Values()[key]; isSet {
			keys[key] = value
		}
	}
	l.addRuleIfItFits(l.daemonConfig.applyOverrides(newScratchRule(keys), name, first.Kind), name, rules.OriginExceptions)
}
