package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"runtime/debug"
	"strings"

	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/draw"
	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/scorecard"
)

const scorecardPath = "cmd/benchmark/internal/draw/testdata/scorecard.txt"

func recordScorecard() error {
	pattern, err := regexp.Compile(*serviceProfileFilter)
	if err != nil {
		return fmt.Errorf("-cells: %w", err)
	}
	if *planLines != "" || *firstSeed != publishedSeed {
		return errors.New("-scorecard has its own seeds and plans: leave out -seed and -plan")
	}
	var chosen []draw.Scored
	for _, seed := range draw.ListScored(chooseSeedCount(draw.ScoredSeeds)) {
		if pattern.MatchString(seed.String()) {
			chosen = append(chosen, seed)
		}
	}
	debug.SetGCPercent(drawGCPercent)
	return recordSeeds(scorecardPath, chosen, *mayTurnWrong, os.Stdout)
}

// recordSeeds writes their lines anew, and prints what has changed.
func recordSeeds(path string, seeds []draw.Scored, mayTurnWrong bool, out io.Writer) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return fmt.Errorf("%w: run this in the repository's root", err)
	}
	card, err := scorecard.Parse(string(text))
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	var lines []scorecard.Line
	for _, seed := range seeds {
		line, _, err := seed.Score(context.Background())
		if err != nil {
			return fmt.Errorf("%s: %w", seed, err)
		}
		lines = append(lines, line)
	}
	report, turnedWrong := card.Compare(lines)
	fmt.Fprint(out, report)
	if len(turnedWrong) > 0 && !mayTurnWrong {
		return fmt.Errorf("nothing was recorded, because these turned wrong: %s. Mend them, or add -allow-wrong and give the reason in the commit", strings.Join(turnedWrong, ", "))
	}
	for _, line := range lines {
		card[line.Name] = line
	}
	var names []string
	for _, seed := range draw.ListScored(draw.ScoredSeeds) {
		names = append(names, seed.Name())
	}
	return os.WriteFile(path, []byte(card.Format(names)), 0o644)
}
