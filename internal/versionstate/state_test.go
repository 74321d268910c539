package versionstate

import (
	"slices"
	"testing"
)

func TestRollbacksAreWorseThanAllOtherStates(t *testing.T) {
	t.Parallel()
	firstOther := slices.Index(WorstFirst, Troubled)
	for i, state := range WorstFirst {
		if state.IsRollback() != (i < firstOther) {
			t.Errorf("%q has place %d, and IsRollback is %t", state, i, state.IsRollback())
		}
	}
}
