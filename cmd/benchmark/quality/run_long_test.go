//go:build long

package quality

import (
	"encoding/json"
	"reflect"
	"sync"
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

func TestStoredPartsAreNotSimulatedAgain(t *testing.T) {
	stored := map[BenchmarkPartKey][]byte{}
	var lock sync.Mutex
	c := newTinyTestConfig(1, 2)
	c.StorePart = func(p BenchmarkPartKey, r AlarmTallies) {
		text, err := json.Marshal(r)
		lock.Lock()
		defer lock.Unlock()
		if stored[p] = text; err != nil {
			t.Error(err)
		}
	}
	first := RunBenchmark(c)
	if len(stored) != 2 {
		t.Fatalf("%d parts are stored, want 2", len(stored))
	}
	c.StorePart, c.Seed = nil, 2 // a new simulation would have another result
	c.LoadStoredPart = func(p BenchmarkPartKey) (r AlarmTallies, ok bool) {
		text, ok := stored[p]
		return r, ok && json.Unmarshal(text, &r) == nil
	}
	if second := RunBenchmark(c); !reflect.DeepEqual(second, first) {
		t.Error("the second run has another result")
	}
}
