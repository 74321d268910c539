package testsize

import "testing"

func TestOnlyTheVariableChoosesTheFullSize(t *testing.T) {
	for value, want := range map[string]int{"": 10, "1": 1000} {
		t.Setenv("BAKEWATCH_TEST_FULL", value)
		if got := Choose(10, 1000); got != want {
			t.Errorf("with %q, the size is %d, want %d", value, got, want)
		}
	}
}
