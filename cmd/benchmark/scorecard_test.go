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

func (m misjudged) Score(context.Context) (scorecard.Line, string, error) {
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
