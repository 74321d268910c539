package main

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"runtime/debug"

	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/draw"
)

// reportingSeed is the first seed of the published figures. Tune and test only on seeds below it.
const reportingSeed = 1_000_000

func measureDrawnReleases(pattern *regexp.Regexp) error {
	defer debug.SetGCPercent(debug.SetGCPercent(600)) // a large service has a million samples
	count := 1500
	switch {
	case *deploymentsPerServiceOverride > 0:
		count = *deploymentsPerServiceOverride
	case *isFullRun:
		count = 15_000
	}
	releases := draw.Find(*firstSeed, count, pattern)
	if len(releases) == 0 && *isDrawOnly {
		return fmt.Errorf("-cells matches no release. They are described like this: %s", draw.New(*firstSeed))
	}
	var results []draw.Result
	for _, release := range releases {
		result, err := release.Judge(context.Background(), *planLines)
		if err != nil {
			return fmt.Errorf("%s: %w", release, err)
		}
		if *shouldExplain {
			fmt.Fprintf(os.Stderr, "%s\n%s\n", result, result.Story())
		} else if result.Mistake() != "" {
			fmt.Fprintln(os.Stderr, result)
		}
		results = append(results, result)
	}
	return outputReport("draw", draw.FormatReport(results))
}
