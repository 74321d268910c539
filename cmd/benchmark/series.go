package main

import (
	"errors"
	"regexp"
	"strings"

	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/moments"
)

func measureRecordedSeries(pattern *regexp.Regexp) error {
	recordings, err := moments.Load(strings.Split(*seriesFolders, ","))
	if err != nil {
		return err
	}
	if *followsFirstDays {
		days, err := judgeEach(moments.FindDays(recordings, firstSeed.or(publishedSeed), chooseSeedCount(1200), pattern), moments.Moment.JudgeDay)
		if err != nil {
			return err
		}
		return outputReport("later", moments.FormatDays(days))
	}
	found := moments.Find(recordings, firstSeed.or(publishedSeed), chooseSeedCount(2500), pattern)
	if len(found) == 0 {
		return errors.New("-cells matches no moment without trouble. Try 'as=traffic', 'as=mean', 'as=tripled' or a file's name")
	}
	results, err := judgeEach(found, moments.Moment.Judge)
	if err != nil {
		return err
	}
	return outputReport("series", moments.FormatReport(results))
}
