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
	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/scorecard"
)

const drawFolder = "cmd/benchmark/internal/draw/"

func recordScorecard() error {
	pattern, err := regexp.Compile(*serviceProfileFilter)
	if err != nil {
		return fmt.Errorf("-cells: %w", err)
	}
	if *planLines != "" {
		return errors.New("-scorecard has its own plans: leave out -plan")
	}
	var million uint64
	if seed := firstSeed.or(publishedSeed); seed != publishedSeed {
		million = seed
	}
	if million%harness.ReportingSeed != 0 {
		return errors.New("with -scorecard, -seed must be a whole million, such as 2000000")
	}
	var chosen []draw.Scored
	for _, seed := range draw.ListScoredFrom(million, chooseSeedCount(draw.ScoredSeeds)) {
		if pattern.MatchString(seed.String()) {
			chosen = append(chosen, seed)
		}
	}
	debug.SetGCPercent(drawGCPercent)
	if million > 0 {
		return printSeeds(chosen, os.Stdout)
	}
	return recordSeeds(drawFolder+draw.ScorecardFile, chosen, *mayTurnWrong, os.Stdout)
}

func scoreSeeds(seeds []draw.Scored) (lines []scorecard.Line, _ error) {
	for _, seed := range seeds {
		line, _, err := seed.Score(context.Background(), "")
		if err != nil {
			return nil, fmt.Errorf("%s: %w", seed, err)
		}
		lines = append(lines, line)
	}
	return lines, nil
}

// printSeeds is for seeds that have no record. Compare its output with that of another build.
func printSeeds(seeds []draw.Scored, out io.Writer) error {
	lines, err := scoreSeeds(seeds)
	if err != nil {
		return err
	}
	for _, line := range lines {
		fmt.Fprintln(out, line)
	}
	_, err = fmt.Fprint(out, scorecard.FormatTotals(lines))
	return err
}

// recordSeeds writes their lines anew, and prints what has changed.
func recordSeeds(file string, seeds []draw.Scored, mayTurnWrong bool, out io.Writer) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return fmt.Errorf("%w: run this in the repository's root", err)
	}
	card, err := scorecard.Parse(string(text))
	if err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	lines, err := scoreSeeds(seeds)
	if err != nil {
		return err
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
	return os.WriteFile(file, []byte(card.Format(names)), 0o644)
}
