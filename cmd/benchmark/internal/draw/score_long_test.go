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
	text, err := os.ReadFile(ScorecardFile)
	if err != nil {
		t.Fatal(err)
	}
	card, err := scorecard.Parse(string(text))
	if err != nil || len(card) != ScoredSeeds {
		t.Fatalf("%d lines, %v", len(card), err)
	}
	for _, seed := range ListScored(testsize.Choose(100, ScoredSeeds)) {
		t.Run(seed.Name(), func(t *testing.T) {
			t.Parallel()
			got, story, err := seed.Score(t.Context(), "")
			if err != nil {
				t.Fatal(err)
			}
			if want := card[seed.Name()]; got.String() != want.String() {
				t.Errorf("got  %s\nwant %s\nIf that is intended: go run ./cmd/benchmark -scorecard\n%s", got, want, story)
			}
		})
	}
}
