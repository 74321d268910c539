package workload

import "slices"

// IsDefault reports whether a field of a pod template may have this value without a manifest saying so.
func IsDefault(name, value string) bool {
	return value != "" && value == defaultValues[name] || slices.Contains(unhashedFields, name)
}
