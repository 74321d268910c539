package rules

import "time"

// TimeToLast outlasts most blips. Trouble that no control confirms must go on for so long.
const TimeToLast = 3 * time.Minute

// IsOwnMeasure reports whether no default rule is of this kind, as for a query, a scan or a check.
func (s RuleSpec) IsOwnMeasure() bool {
	return s.Kind != "error-rate" && s.Kind != "latency" && !s.WatchesLife() && !s.IsSideRule()
}

// HasOwnClock reports whether the rule says when to act. A limit, a margin or a severity only says how bad is too bad.
func (s RuleSpec) HasOwnClock() bool {
	return s.IsOwnMeasure() || s.MaxFor > 0 || s.MinBreachDuration > 0 || s.EvaluationMethod == "threshold"
}

// ActsAtLimit reports whether a limit that is proven broken needn't last.
func (s RuleSettings) ActsAtLimit() bool {
	return s.HasOwnClock() || s.WaitIfUnsure != nil && time.Duration(*s.WaitIfUnsure) < TimeToLast
}
