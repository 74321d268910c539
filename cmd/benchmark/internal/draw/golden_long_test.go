//go:build long

package draw

import (
	"os"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/internal/testsize"
)

func TestRulingsAreTheGoldenOnes(t *testing.T) {
	recorded, err := os.ReadFile("testdata/golden.txt")
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(string(recorded), "\n")
	checkEach(t, find(FirstFullSeed, testsize.Choose(60, GoldenSeeds), ""), func(t *testing.T, r Release) {
		result := judge(t, newWorld(r))
		if got, want := RulingOf(result.Golden()), RulingOf(lines[r.seed-FirstFullSeed]); got != want {
			t.Errorf("got  %s\nwant %s\nIf that is meant: go run ./cmd/benchmark -golden\n%s", got, want, result.Story())
		}
	})
}
