package main

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/draw"
	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/scorecard"
)

type misjudged struct{ draw.Scored }

func (m misjudged) Score(context.Context, string) (scorecard.Line, string, error) {
	return scorecard.Line{Name: m.Name(), Mistakes: []scorecard.Mistake{scorecard.BadPassed}}, "", nil
}

func TestLineThatTurnsWrongIsRecordedOnlyWithTheFlag(t *testing.T) {
	const other = "days 1 | right | failed=0 | passed | x\n"
	path := filepath.Join(t.TempDir(), "scorecard.txt")
	os.WriteFile(path, []byte("days 0 | right | failed=0 | passed | x\n"+other), 0o600)
	for _, isAllowed := range []bool{false, true} {
		err := recordSeeds(path, []draw.Scored{misjudged{draw.NewDays(0)}}, isAllowed, io.Discard)
		text, _ := os.ReadFile(path)
		if (err == nil) != isAllowed || strings.Contains(string(text), "WRONG") != isAllowed || !strings.HasSuffix(string(text), other) {
			t.Errorf("allowed: %t, error: %v, file:\n%s", isAllowed, err, text)
		}
	}
}

func TestSeedsOfAnotherMillionArePrintedWithTheirTotals(t *testing.T) {
	var seeds []draw.Scored
	for _, seed := range draw.ListScoredFrom(2_000_000, 1) {
		seeds = append(seeds, misjudged{seed})
	}
	var out strings.Builder
	err := printSeeds(seeds, &out)
	got := strings.Join(strings.Fields(out.String()), " ")
	for _, want := range []string{" 2100000 |", "days 2000000 |", "README days 2000000 |", "bad passed 5"} {
		if err != nil || !strings.Contains(got, want) {
			t.Errorf("no %q in %q: %v", want, got, err)
		}
	}
}
