package testheap

import "testing"

func TestHeapGrowsUnlessGOGCIsSetOrBenchmarksRun(t *testing.T) {
	if !mayGrowHeap("", []string{"-test.run=."}) {
		t.Error("tests keep the default")
	}
	if mayGrowHeap("100", nil) || mayGrowHeap("", []string{"-test.bench=."}) {
		t.Error("it overrides GOGC, or changes a benchmark")
	}
}
