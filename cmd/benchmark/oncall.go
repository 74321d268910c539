package main

import (
	"context"
	"fmt"
	"os"
	"runtime/debug"

	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/draw"
	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/oncall"
)

// servicesOfDay have about 200 releases.
const servicesOfDay = 40

func measureDayOnCall() error {
	defer debug.SetGCPercent(debug.SetGCPercent(drawGCPercent))
	first := firstSeed.or(publishedOnCallSeed)
	report, err := playDayOnCall(first)
	if err != nil {
		return err
	}
	return outputReport("oncall", oncall.FormatReport(first, report))
}

func playDayOnCall(first uint64) (oncall.Report, error) {
	ctx, day := context.Background(), oncall.Day{}
	for i := range chooseSeedCount(servicesOfDay) {
		shift := draw.NewShift(first + uint64(i))
		result, err := shift.Judge(ctx)
		if err != nil {
			return oncall.Report{}, fmt.Errorf("%s: %w", shift, err)
		}
		if *shouldExplain {
			fmt.Fprintf(os.Stderr, "shift %d: %s\n%s\n", i, result, result.Story())
		}
		day.Shifts = append(day.Shifts, result)
	}
	folder, err := os.MkdirTemp("", "bakewatch-oncall-")
	if err != nil {
		return oncall.Report{}, err
	}
	defer os.RemoveAll(folder) //nolint:errcheck // it is temporary
	report, err := day.Play(ctx, folder)
	if err != nil {
		return report, err
	}
	for _, fault := range report.ListFaults() {
		fmt.Fprintln(os.Stderr, fault)
	}
	return report, nil
}
