package rules

import "time"

// TimeToLast outlasts most blips. Trouble that no control confirms must go on for so long.
const TimeToLast = 3 * time.Minute

// JudgesRequests reports whether it is about their errors or durations. A control can answer only for such a rule.
func (s RuleSpec) JudgesRequests() bool { return s.Kind == "error-rate" || s.Kind == "latency" }

// IsOwnMeasure reports whether no default rule is of this kind, as for a query, a scan or a check.
func (s RuleSpec) IsOwnMeasure() bool {
	return !s.JudgesRequests() && !s.WatchesLife() && !s.IsSideRule()
}

// HasOwnClock reports whether the rule says when to act. A limit, a margin or a severity only says how bad is too bad.
func (s RuleSpec) HasOwnClock() bool {
	isStatic := s.EvaluationMethod == "threshold" && s.JudgesRequests() // other kinds have no choice
	return s.IsOwnMeasure() || s.MaxFor > 0 || s.MinBreachDuration > 0 || isStatic
}

// ActsAtLimit reports whether a limit that is proven broken needn't last.
func (s RuleSettings) ActsAtLimit() bool {
	return s.HasOwnClock() || s.WaitIfUnsure != nil && time.Duration(*s.WaitIfUnsure) < TimeToLast
}
