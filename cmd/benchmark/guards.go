package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"regexp"
	"runtime/debug"
	"strings"

	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/ablation"
	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/draw"
	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/moments"
)

const (
	// triesOfGuard keep those affordable that speak in every watch.
	triesOfGuard                      = 60
	seedsOfSituation, recordedMoments = 3, 400
)

type repeatable interface {
	fmt.Stringer
	Prepare(ctx context.Context) func() (ablation.Result, error)
}

// measureGuards prints testdata/exceptions.csv.
func measureGuards(pattern *regexp.Regexp) error {
	all, err := listRepeatable(pattern)
	if err != nil {
		return err
	}
	// Each guard's tries come from all sources.
	rand.New(rand.NewPCG(0, 0)).Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] }) //nolint:gosec // it must repeat
	debug.SetGCPercent(drawGCPercent)
	table := ablation.NewTable(triesOfGuard)
	for _, one := range all[:min(len(all), chooseSeedCount(len(all)))] {
		if err := table.Add(one.Prepare(context.Background())); err != nil {
			return fmt.Errorf("%s: %w", one, err)
		}
	}
	_, err = fmt.Print(table)
	return err
}

func listRepeatable(pattern *regexp.Regexp) (all []repeatable, _ error) {
	for _, seed := range draw.ListScored(draw.ScoredSeeds) {
		if release, is := seed.(draw.Release); is && pattern.MatchString(release.String()) {
			all = append(all, release)
		}
	}
	for _, release := range draw.FindSituations(0, seedsOfSituation, pattern) {
		all = append(all, release)
	}
	if *seriesFolders == "" {
		return all, nil
	}
	recordings, err := moments.Load(strings.Split(*seriesFolders, ","))
	if err != nil {
		return nil, err
	}
	for _, moment := range moments.Find(recordings, 0, recordedMoments, pattern) {
		all = append(all, moment)
	}
	return all, nil
}
