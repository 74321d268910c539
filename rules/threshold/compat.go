package threshold

// CommonUnsupportedOptions returns "bake", and more.
//
// Deprecated: A key that a kind's options lack is unknown.
func CommonUnsupportedOptions(more ...string) []string { return append([]string{"bake"}, more...) }
