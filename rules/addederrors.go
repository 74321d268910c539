package rules

// IsAddedErrorRule reports whether this is the preset's error-rate in a plan whose own rules replace the preset's.
// The plan worked without it, so it may speak against a version, but must change nothing else.
func (s RuleSpec) IsAddedErrorRule() bool { return s.Kind == "error-rate" && s.Origin == OriginAdded }
