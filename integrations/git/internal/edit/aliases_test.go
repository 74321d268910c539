package edit

import (
	"fmt"
	"strings"
	"testing"
)

func TestAliasesOfInlineYAMLCountByItsLength(t *testing.T) {
	text := "a: &a |\n  b: " + strings.Repeat("x", 100_000) + "\npatches: [" + strings.Repeat("{patch: *a},", 300) + "]"
	if _, err := Parse("a.yaml", []byte(text)); err == nil || !strings.Contains(err.Error(), "100,000 values") {
		t.Errorf("got %v", err)
	}
}

func BenchmarkRefuseAliasesOfAWideMap(b *testing.B) {
	var keys strings.Builder
	for i := range 40_000 {
		fmt.Fprintf(&keys, " k%d: v\n", i)
	}
	text := []byte("a: &a\n" + keys.String() + "b: [" + strings.Repeat("*a,", 100_000) + "]")
	for b.Loop() {
		if _, err := Parse("a.yaml", text); err == nil {
			b.Fatal("it is accepted")
		}
	}
}
