//go:build long

package draw

import (
	"os"
	"testing"

	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/scorecard"
	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
)

func TestScorecardIsAsRecorded(t *testing.T) {
	t.Parallel()
	t.Run("without the edition", func(t *testing.T) { checkScorecard(t, WithoutEdition, 100, "-scorecard") })
	t.Run("with the edition", func(t *testing.T) { checkScorecard(t, WithEdition, 30, "-scorecard -edition") })
}

func checkScorecard(t *testing.T, which Scorecard, fewSeeds int, flags string) {
	t.Parallel()
	text, err := os.ReadFile(which.File)
	if err != nil {
		t.Fatal(err)
	}
	card, err := scorecard.Parse(string(text))
	if err != nil || len(card) != ScoredSeeds {
		t.Fatalf("%d lines, %v", len(card), err)
	}
	for _, seed := range ListScored(testsize.Choose(fewSeeds, ScoredSeeds)) {
		t.Run(seed.Name(), func(t *testing.T) {
			t.Parallel()
			got, story, err := seed.Score(t.Context(), which.PlanLines)
			if err != nil {
				t.Fatal(err)
			}
			if want := card[seed.Name()]; got.String() != want.String() {
				t.Errorf("got  %s\nwant %s\nIf that is intended: go run ./cmd/benchmark %s\n%s", got, want, flags, story)
			}
		})
	}
}
