package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"strings"

	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/draw"
)

const goldenPath = "cmd/benchmark/internal/draw/testdata/golden.txt"

// recordGoldenRulings writes the lines of the chosen seeds anew, and prints the rulings that have changed.
func recordGoldenRulings() error {
	pattern, err := regexp.Compile(*serviceProfileFilter)
	if err != nil {
		return fmt.Errorf("-cells: %w", err)
	}
	if *planLines != "" || *firstSeed != publishedSeed {
		return errors.New("-golden has its own seeds and plans: leave out -seed and -plan")
	}
	recorded, err := os.ReadFile(goldenPath)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	lines := make([]string, draw.GoldenSeeds)
	copy(lines, strings.Split(string(recorded), "\n"))
	for i := range min(len(lines), chooseSeedCount(len(lines))) {
		release := draw.New(draw.FirstFullSeed + uint64(i))
		if !pattern.MatchString(release.String()) {
			continue
		}
		results, err := judgeEach([]draw.Release{release}, draw.Release.Judge)
		if err != nil {
			return err
		}
		line := results[0].Golden()
		if was, is := draw.RulingOf(lines[i]), draw.RulingOf(line); was != is {
			fmt.Printf("- %s\n+ %s\n", was, is)
		}
		lines[i] = line
	}
	return os.WriteFile(goldenPath, []byte(strings.Join(lines, "\n")+"\n"), 0o644)
}
