//go:build long

package quality

import (
	"reflect"
	"testing"
)

func TestResultDependsOnSeedButNotOnWorkers(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	result := RunBenchmark(newTinyTestConfig(1, 1))
	if !reflect.DeepEqual(result, RunBenchmark(newTinyTestConfig(1, 3))) {
		t.Error("more workers change the result")
	}
	if reflect.DeepEqual(result, RunBenchmark(newTinyTestConfig(2, 2))) {
		t.Error("another seed has the same result")
	}
}

func TestFingerprintChangesWithTheSimulation(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	first, err1 := fingerprint(newTinyTestConfig(1, 2))
	second, err2 := fingerprint(newTinyTestConfig(2, 2))
	if err1 != nil || err2 != nil || first == second {
		t.Errorf("%q, %v; with another seed: %q, %v", first, err1, second, err2)
	}
}
