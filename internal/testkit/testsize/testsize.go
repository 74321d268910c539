// Package testsize lets a long test be quick in CI, and thorough before a release (make test-full).
package testsize

import "os"

const fullEnvVar = "BAKEWATCH_TEST_FULL"

// IsFull reports whether tests run at their full size.
func IsFull() bool { return os.Getenv(fullEnvVar) != "" }

// Choose returns the size for this run, such as a number of seeds.
func Choose[Size any](quick, full Size) Size {
	if IsFull() {
		return full
	}
	return quick
}
