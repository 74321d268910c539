package configs

import (
	"testing"

	"github.com/bmatcuk/doublestar/v4"
	"pgregory.net/rapid"
)

func TestCommonNameIsFoundExactlyIfThereIsOne(t *testing.T) {
	globs := rapid.StringMatching(`(\*\*/)?(a|b|a/b|\*a|b\*b|\?|\[ab\]|\{a,bb\}|\\a){1,3}(/\*\*|\*)?`)
	rapid.Check(t, func(t *rapid.T) {
		a, b := globs.Draw(t, "a"), globs.Draw(t, "b")
		isCommon := func(name string) bool {
			return doublestar.MatchUnvalidated(a, name) && doublestar.MatchUnvalidated(b, name)
		}
		found := findCommonName(a, b)
		if found != "" && !isCommon(found) {
			t.Fatalf("%q doesn't match both", found)
		}
		for names := []string{"a", "b"}; found == "" && len(names[0]) < 6; names = append(names[1:], names[0]+"a", names[0]+"b", names[0]+"/b") {
			if isCommon(names[0]) {
				t.Fatalf("%q wasn't found", names[0])
			}
		}
	})
}
