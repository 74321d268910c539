package rules

import (
	"testing"

	"pgregory.net/rapid"
)

func TestShortcutReadsNamesAsThePatternsDo(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		name := rapid.StringMatching(`[0-9a-f.]{0,9}[vA_:]?[0-9a-f]{0,40}`).Draw(t, "name")
		if got, want := ParseVersionName(name), parseAnyVersionName(name); got != want {
			t.Fatalf("got %+v, want %+v", got, want)
		}
	})
}
