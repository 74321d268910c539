package main

import (
	"flag"
	"strconv"

	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/draw"
	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
)

// The first seeds of the figures in the docs.
const (
	publishedSeed           = harness.ReportingSeed + draw.FirstFullSeed
	publishedDaysSeed       = 1_400_000
	publishedAftermathSeed  = 1_500_000
	publishedRetellingsSeed = 1_660_000
	publishedHistoriesSeed  = 1_700_000
	publishedPlansSeed      = 1_800_000
	publishedOnCallSeed     = 1_900_000
	publishedControlsSeed   = 8_100_000
)

// So many services does -days draw, without and with -seed.
const publishedDaysCount, seededDaysCount = 60, 150

// seedFlag has no default, because each benchmark has its own.
type seedFlag struct {
	seed  uint64
	isSet bool
}

func newSeedFlag(name, usage string) *seedFlag {
	f := &seedFlag{}
	flag.Func(name, usage, f.parse)
	return f
}

func (f *seedFlag) parse(text string) (err error) {
	f.seed, err = strconv.ParseUint(text, 0, 64)
	f.isSet = true
	return err
}

func (f *seedFlag) or(published uint64) uint64 {
	if f.isSet {
		return f.seed
	}
	return published
}

func chooseDaysCount() int {
	if firstSeed.isSet {
		return chooseSeedCount(seededDaysCount)
	}
	return chooseSeedCount(publishedDaysCount)
}
