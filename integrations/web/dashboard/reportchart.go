package dashboard

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/releasetable"
	"github.com/bakewatch/bakewatch/rules/quantity"
	"github.com/bakewatch/bakewatch/watcher/report"
)

const (
	daysPerWeek = 7
	// minDaysForWeeks gives a chart by week at least three bars. A shorter report goes by day.
	minDaysForWeeks = 15
	// maxChartBars are three years. An event with a wrong date must not stretch the chart over decades.
	maxChartBars = 157
	chartPixels  = 140
	// minPartPixels keeps one bad release among hundreds in sight.
	minPartPixels = 2
	// barShare is how much of its place a bar fills.
	barShare = 0.7
)

// periodTally is a week that begins on Monday, or a day.
type periodTally struct {
	releasetable.Tally
	Step, Label string
}

// tallyPeriods returns the oldest first. The first and the last may be cut by the report's period.
func tallyPeriods(deployments []*report.Release, from, to time.Time) []periodTally {
	step, days, first := "day", 1, countDays(from, to.Location())
	if countDays(to, to.Location())-first >= minDaysForWeeks {
		step, days = "week", daysPerWeek
		first -= int(from.In(to.Location()).Weekday()+daysPerWeek-time.Monday) % daysPerWeek
	}
	count := (countDays(to, to.Location())-first)/days + 1
	if count < 2 || len(deployments) == 0 {
		return nil
	}
	first, count = first+days*max(0, count-maxChartBars), min(count, maxChartBars)
	releases := make([][]*report.Release, count)
	for _, r := range deployments {
		if day := countDays(r.DeployedAt, to.Location()) - first; day >= 0 {
			i := min(day/days, count-1)
			releases[i] = append(releases[i], r)
		}
	}
	periods := make([]periodTally, count)
	for i := range periods {
		begin := time.Date(1970, time.January, 1+first+i*days, 12, 0, 0, 0, to.Location())
		periods[i] = periodTally{releasetable.Count(releases[i]), step, formatDay(begin, to)}
	}
	return periods
}

// countDays goes by the calendar, so that a change of the clocks moves no release to another day.
func countDays(t time.Time, zone *time.Location) int {
	const secondsPerDay = 24 * 60 * 60
	year, month, day := t.In(zone).Date()
	return int(time.Date(year, month, day, 0, 0, 0, 0, time.UTC).Unix() / secondsPerDay)
}

// barChart has its places in per cent of the width and in pixels from the top.
type barChart struct {
	Title, From, To string
	Height          int
	BarWidth        float64
	Scale           []scaleLine
	Bars            []chartBar
	Legend          []barPart

	toShare func(value float64) float64 // of the height
}

type scaleLine struct {
	Y     int
	Label string
}

type chartBar struct {
	X     float64
	Title string
	Parts []barPart
}

type barPart struct {
	Class, Label string
	Y, Height    int

	value float64
}

func drawReportCharts(periods []periodTally) []barChart {
	if len(periods) == 0 {
		return nil
	}
	most, longest := 0, time.Duration(0)
	for _, p := range periods {
		most, longest = max(most, p.Releases), max(longest, p.Restore)
	}
	outcomes, restores := newBarChart("Releases each "+periods[0].Step, periods), newBarChart("Time to restore, median of each "+periods[0].Step, periods)
	outcomes.scaleEvenly(float64(most), "")
	restores.scaleForMinutes(longest)
	outcomes.Legend = listOutcomeParts(releasetable.Tally{})
	for i, p := range periods {
		outcomes.addBar(i, fmt.Sprintf("%s: %d released, %d bad, %d rolled back", p.Label, p.Releases, p.Bad, p.RolledBack), listOutcomeParts(p.Tally)...)
		if p.RestoredCount > 0 {
			title := fmt.Sprintf("%s: %s, of %d", p.Label, report.FormatDuration(p.Restore), p.RestoredCount)
			restores.addBar(i, title, barPart{Class: "restore", value: p.Restore.Minutes()})
		}
	}
	if len(restores.Bars) == 0 {
		return []barChart{outcomes}
	}
	return []barChart{outcomes, restores}
}

// listOutcomeParts begins at the axis, where parts are easiest to compare.
func listOutcomeParts(t releasetable.Tally) []barPart {
	return []barPart{
		{Class: "rolled-back", Label: "bad, rolled back", value: float64(t.RolledBack)},
		{Class: "stayed", Label: "bad, not rolled back", value: float64(t.Bad - t.RolledBack)},
		{Class: "others", Label: "all others", value: float64(t.Releases - t.Bad)},
	}
}

func newBarChart(title string, periods []periodTally) barChart {
	return barChart{Title: title, From: periods[0].Label, To: periods[len(periods)-1].Label, Height: chartPixels, BarWidth: 100 * barShare / float64(len(periods))}
}

func (c *barChart) scaleEvenly(highest float64, unit string) {
	top := roundUpToScale(highest)
	c.toShare = func(value float64) float64 { return value / top }
	c.Scale = []scaleLine{{0, quantity.FormatNumber(top) + unit}, {chartPixels / 2, quantity.FormatNumber(top/2) + unit}, {chartPixels, "0"}}
}

// scaleForMinutes is logarithmic beyond two hours, or one release that waited for days would flatten all others.
func (c *barChart) scaleForMinutes(longest time.Duration) {
	const day = 24 * time.Hour
	if longest <= 2*time.Hour {
		c.scaleEvenly(longest.Minutes(), " min")
		return
	}
	top := math.Log(max(longest, day).Minutes())
	c.Title += " (logarithmic)"
	c.toShare = func(minutes float64) float64 { return math.Log(max(1, minutes)) / top }
	for label, level := range map[string]time.Duration{"1 min": time.Minute, "10 min": 10 * time.Minute, "1 h": time.Hour, "1 day": day, "30 days": 30 * day} {
		if level <= max(longest, day) {
			c.Scale = append(c.Scale, scaleLine{c.toY(level.Minutes()), label})
		}
	}
	slices.SortFunc(c.Scale, compareBy(func(l scaleLine) int { return l.Y }))
}

func (c *barChart) toY(value float64) int {
	return chartPixels - int(math.Round(chartPixels*c.toShare(value)))
}

// roundUpToScale returns a round number whose half is whole.
func roundUpToScale(value float64) float64 {
	for power := 1.0; ; power *= 10 {
		for _, factor := range []float64{2, 3, 4, 6, 8, 10} {
			if factor*power >= value && math.Mod(factor*power, 2) == 0 {
				return factor * power
			}
		}
	}
}

func (c *barChart) addBar(index int, title string, parts ...barPart) {
	place := c.BarWidth / barShare
	bar := chartBar{X: place*float64(index) + (place-c.BarWidth)/2, Title: title}
	y, sum := chartPixels, 0.0
	for _, part := range parts {
		if part.value == 0 {
			continue
		}
		sum += part.value
		part.Y = min(y-minPartPixels, c.toY(sum))
		part.Height = y - part.Y
		y = part.Y
		bar.Parts = append(bar.Parts, part)
	}
	c.Bars = append(c.Bars, bar)
}
