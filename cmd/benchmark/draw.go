package main

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"runtime/debug"

	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/draw"
	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/drawnplans"
	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
)

// drawGCPercent is lower than for the other runs, because a large service has a million samples.
const drawGCPercent = 600

func measureDrawnReleases(pattern *regexp.Regexp) error {
	releases := draw.Find(firstSeed.or(publishedSeed), chooseSeedCount(1500), pattern)
	if len(releases) == 0 && *isDrawOnly {
		return fmt.Errorf("-cells matches no release. They are described like this: %s", draw.New(firstSeed.or(publishedSeed)))
	}
	results, err := judgeEach(releases, draw.Release.Judge)
	if err != nil {
		return err
	}
	return outputReport("draw", draw.FormatReport(results))
}

func measureDrawnDays(pattern *regexp.Regexp) error {
	taught, err := harness.ReadPlanOfREADME()
	if err != nil {
		return err
	}
	report := ""
	for _, plan := range []struct{ name, lines string }{{"the default rules", ""}, {"the README's plan", taught}} {
		judge := func(d draw.Days, ctx context.Context, more string) (draw.DaysResult, error) {
			return d.Judge(ctx, plan.lines+more)
		}
		results, err := judgeMatchingDays(pattern, firstSeed.or(publishedDaysSeed), chooseDaysCount(), draw.NewDays, judge)
		if err != nil {
			return err
		}
		report += draw.FormatDaysReport(plan.name, results) + "\n"
	}
	return outputReport("days", report)
}

func measureAftermaths(pattern *regexp.Regexp) error {
	results, err := judgeMatchingDays(pattern, firstSeed.or(publishedAftermathSeed), chooseSeedCount(420), draw.NewAftermath, draw.Aftermath.Judge)
	if err != nil {
		return err
	}
	return outputReport("aftermath", draw.FormatAftermathReport(results))
}

func measureRetellings(pattern *regexp.Regexp) error {
	results, err := judgeMatchingDays(pattern, firstSeed.or(publishedRetellingsSeed), chooseSeedCount(100), draw.NewRetellings, draw.Retellings.Judge)
	if err != nil {
		return err
	}
	return outputReport("retellings", draw.FormatRetellingsReport(results))
}

func measureHistories(pattern *regexp.Regexp) error {
	results, err := judgeMatchingDays(pattern, firstSeed.or(publishedHistoriesSeed), chooseSeedCount(240), draw.NewHistory, draw.History.Judge)
	if err != nil {
		return err
	}
	return outputReport("histories", draw.FormatHistoriesReport(results))
}

func measureDrawnPlans(pattern *regexp.Regexp) error {
	results, err := judgeMatchingDays(pattern, firstSeed.or(publishedPlansSeed), chooseSeedCount(400), drawnplans.New, drawnplans.Trial.Judge)
	if err != nil {
		return err
	}
	return outputReport("limits", drawnplans.FormatReport(results))
}

func judgeMatchingDays[D fmt.Stringer, R judged](pattern *regexp.Regexp, first uint64, count int, drawDays func(seed uint64) D, judge func(D, context.Context, string) (R, error)) ([]R, error) {
	var chosen []D
	for i := range count {
		if days := drawDays(first + uint64(i)); pattern.MatchString(days.String()) {
			chosen = append(chosen, days)
		}
	}
	if len(chosen) == 0 {
		return nil, fmt.Errorf("-cells matches no days. They are described like this: %s", drawDays(first))
	}
	return judgeEach(chosen, judge)
}

func measureDrawnWorkers() error {
	table := draw.FalseAlarmsHead
	for _, row := range []struct {
		name   string
		change func(draw.Release) draw.Release
	}{
		{"web services", func(r draw.Release) draw.Release { return r }},
		{"workers", func(r draw.Release) draw.Release { return r.AsWorker("") }},
		{"workers, judged only by their sum", func(r draw.Release) draw.Release { return r.AsWorker("select.route_labels = []") }},
	} {
		var releases []draw.Release
		for _, r := range draw.FindUndisturbed(firstSeed.or(publishedSeed), chooseSeedCount(150)) {
			releases = append(releases, row.change(r))
		}
		fmt.Fprintln(os.Stderr, row.name+":")
		results, err := judgeEach(releases, draw.Release.Judge)
		if err != nil {
			return err
		}
		table += draw.FormatFalseAlarms(row.name, results)
	}
	_, err := fmt.Print(table)
	return err
}

func measureSituations(pattern *regexp.Regexp) error {
	results, err := judgeEach(draw.FindSituations(firstSeed.or(publishedSeed), chooseSeedCount(16), pattern), draw.Release.Judge)
	if err != nil {
		return err
	}
	return outputReport("life", draw.FormatSituations(results))
}

func chooseSeedCount(usual int) int {
	switch {
	case *deploymentsPerServiceOverride > 0:
		return *deploymentsPerServiceOverride
	case *isFullRun:
		return 10 * usual
	}
	return usual
}

// judged is what became of a seed.
type judged interface {
	fmt.Stringer
	Mistake() string
	Story() string
}

// judgeEach prints each wrong result as it comes, because a run takes minutes.
func judgeEach[D fmt.Stringer, R judged](drawn []D, judge func(D, context.Context, string) (R, error)) ([]R, error) {
	defer debug.SetGCPercent(debug.SetGCPercent(drawGCPercent))
	var results []R
	for _, one := range drawn {
		result, err := judge(one, context.Background(), *planLines)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", one, err)
		}
		printResult("", result)
		results = append(results, result)
	}
	return results, nil
}

func printResult(prefix string, result judged) {
	if *shouldExplain {
		fmt.Fprintf(os.Stderr, "%s%s\n%s\n", prefix, result, result.Story())
	} else if result.Mistake() != "" {
		fmt.Fprintf(os.Stderr, "%s%s\n", prefix, result)
	}
}
