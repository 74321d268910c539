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
	without, err := playDayOnCall(first, false)
	if err != nil {
		return err
	}
	with, err := playDayOnCall(first, true)
	if err != nil {
		return err
	}
	return outputReport("oncall", oncall.FormatReport(first, without, with))
}

func playDayOnCall(first uint64, hasEdition bool) (oncall.Report, error) {
	ctx, day := context.Background(), oncall.Day{HasEdition: hasEdition}
	for i := range chooseSeedCount(servicesOfDay) {
		shift := draw.NewShift(first + uint64(i))
		result, err := shift.Judge(ctx, hasEdition)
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
		fmt.Fprintf(os.Stderr, "edition=%t %s\n", hasEdition, fault)
	}
	return report, nil
}
