//go:build !long

package testsize

import (
	"maps"
	"slices"
	"testing"
)

func TestOnlyEverydayRunsLeaveRepeatsOut(t *testing.T) {
	table := map[string]int{"a": 1, "b": 2, "c": 3, "d": 4, "e": 5}
	for _, c := range []struct {
		full, repeats string
		seeds         int
		cases         []string
	}{
		{"", "", 2, []string{"a", "e"}},
		{"", "1", 7, []string{"a", "b", "c", "d", "e"}},
		{"1", "", 7, []string{"a", "b", "c", "d", "e"}},
	} {
		t.Setenv(fullEnvVar, c.full)
		t.Setenv(repeatsEnvVar, c.repeats)
		cases := slices.Sorted(maps.Keys(Cases(table)))
		if Seeds(7) != c.seeds || Seeds(1) != 1 || !slices.Equal(cases, c.cases) {
			t.Errorf("%+v: got %d seeds and %v", c, Seeds(7), cases)
		}
	}
}
