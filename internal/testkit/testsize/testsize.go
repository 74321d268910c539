// Package testsize lets a test be quick every day, and thorough in CI and before a release.
//
// By default, tests that repeat themselves run a part of their seeds and cases (repeats.go). They run all of them with
// the build tag long, in make test-repeats and in CI. Before a release, make test-full adds more seeds (Choose).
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
