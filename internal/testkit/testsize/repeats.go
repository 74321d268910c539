package testsize

import (
	"flag"
	"maps"
	"os"
	"slices"
	"testing"

	_ "pgregory.net/rapid" // defines its flag before init sets it
)

const (
	repeatsEnvVar = "BAKEWATCH_TEST_REPEATS"
	// A broken idea fails for most seeds, but cases differ by design. So more of those run.
	seedsPerEverydaySeed = 6
	casesPerEverydayCase = 4
	everydayRapidChecks  = "20"
)

func init() { //nolint:gochecknoinits // it saves each package a TestMain
	if isEveryday() && os.Getenv("RAPID_CHECKS") == "" {
		_ = flag.Lookup("rapid.checks").Value.Set(everydayRapidChecks)
	}
}

func isEveryday() bool { return !hasLongTag && !IsFull() && os.Getenv(repeatsEnvVar) == "" }

// Seeds returns how many of so many random runs to make. It is at least 1.
func Seeds[N ~int | ~uint64](all N) N {
	if isEveryday() {
		return (all + seedsPerEverydaySeed - 1) / seedsPerEverydaySeed
	}
	return all
}

// List returns the variants of one behavior to run. Every day, those are the first and every fourth after it.
func List[T any](all []T) []T {
	if !isEveryday() {
		return all
	}
	var some []T
	for group := range slices.Chunk(all, casesPerEverydayCase) {
		some = append(some, group[0])
	}
	return some
}

// Cases is List for a table. It goes by the order of the names, so that each run has the same cases.
func Cases[T any](all map[string]T) map[string]T {
	some := map[string]T{}
	for _, name := range List(slices.Sorted(maps.Keys(all))) {
		some[name] = all[name]
	}
	return some
}

// SkipRepeat is for a test that repeats an everyday test with much more data.
func SkipRepeat(t *testing.T) {
	t.Helper()
	if isEveryday() {
		t.Skip("it runs in make test-repeats")
	}
}
