package configs

import (
	"github.com/bakewatch/bakewatch/rules"
)

// keysNamingMetrics are the keys with which a rule reads series of its own choice.
var keysNamingMetrics = []string{"requests", "histogram", "targets", "expr", "restarts"}

// dropUnwantedGuess leaves a template alone that names its metrics, because the guess would change its [select].
func (l *workloadLoader) dropUnwantedGuess() {
	if l.Metrics.Preset == "" && (l.namesOwnMetrics() || l.rootTable.StringOrEmpty("preset") != "") {
		l.Metrics = WorkloadMetrics{}
	}
}

// addGuessedRules adds rules in shadow mode, which only tell chat. No one has confirmed what the metrics mean:
// payments_total{status="failed"} may count declined cards.
func (l *workloadLoader) addGuessedRules() {
	m := l.Metrics
	if m.Requests == "" || !l.decodedPlanFile.HasImplicitRules || l.rootTable.FileErrorCount() > 0 {
		return
	}
	if m.Errors != "" {
		l.addGuessedRule("error-rate", m.Requests, map[string]any{"requests": m.Requests, "errors": m.Errors, "requests_exclude_errors": m.RequestsExcludeErrors})
	}
	if m.Histogram != "" {
		l.addGuessedRule("latency", m.Histogram, map[string]any{"histogram": m.Histogram})
	}
	l.addGuessedRule(rules.KindWork, m.Requests, map[string]any{"requests": m.Requests})
}

// addGuessedRule names the rule after its metric, so that messages say what was guessed.
func (l *workloadLoader) addGuessedRule(kind, metric string, keys map[string]any) {
	name := "guessed-" + kind
	if long := name + "-of-" + metric; rules.IsValidName(long) {
		name = long
	}
	keys["kind"], keys["mode"] = kind, rules.ModeShadow.String()
	l.addRuleIfItFits(newScratchRule(keys), name, rules.OriginShape)
}
