package kinds

// UnsupportedRuleKindNames returns nil.
//
// Deprecated: A kind that AllRuleKinds lacks is unknown.
func UnsupportedRuleKindNames() []string { return nil }
