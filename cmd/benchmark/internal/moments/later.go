package moments

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
	"github.com/bakewatch/bakewatch/cmd/benchmark/simulator"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// fault is what a release does after its bake. A moment without one ends with its watch.
type fault string

const (
	healthyDay fault = "healthy"
	slowPeak   fault = "slow-peak" // the mean is doubled in the busy hours
	leak       fault = "leak"      // memory gains its median every 12h
)

const (
	// firstDay has room for the last look.
	firstDay = day + 150*minute
	// A service whose traffic isn't recorded has twice its rate for these hours of each day.
	busyHours    = 180 * minute
	doublingTime = day / 2
	usualBytes   = 500 << 20
)

var dayDraws = []struct {
	role
	fault
}{{traffic, healthyDay}, {mean, healthyDay}, {memory, healthyDay}, {traffic, slowPeak}, {mean, slowPeak}, {memory, leak}}

// FindDays is like Find, for deployments whose whole first day is free of labelled trouble.
func FindDays(recordings []*Recording, first uint64, count int, pattern *regexp.Regexp) (found []Moment) {
	lastMatch := first
	for seed := first; len(found) < count && seed-lastMatch < maxSkippedSeeds; seed++ {
		m, kind := draw(recordings, seed), dayDraws[seed%uint64(len(dayDraws))]
		m.role, m.fault = kind.role, kind.fault
		end := m.recording.length()
		if seed < harness.ReportingSeed {
			end /= 2
		}
		if m.second+firstDay < end && !m.recording.hasTrouble(m.second-calmBefore, m.second+firstDay) && pattern.MatchString(m.String()) {
			m.busyFrom = m.findBusyHours()
			found, lastMatch = append(found, m), seed
		}
	}
	return found
}

// findBusyHours returns their start, between the watch and the end of the day.
func (m Moment) findBusyHours() (from int) {
	const latest = day - busyHours
	if m.role != traffic {
		return maxWatch + simulator.NewRandomStream(m.seed, busyStream).IntN(latest-maxWatch)
	}
	most := 0.0
	for start := maxWatch; start <= latest; start += m.recording.rowLength {
		sum := 0.0
		for t := start; t < start+busyHours; t += m.recording.rowLength {
			sum += m.recording.at(m.series, m.second+t)
		}
		if sum > most {
			most, from = sum, start
		}
	}
	return max(from, maxWatch)
}

func (m Moment) isBusy(t int) bool {
	return m.fault != "" && (t+maxHistory+day-m.busyFrom)%day < busyHours
}

func (m Moment) bytesAt(t int, level float64) float64 {
	if m.fault == leak && t > 0 {
		level += float64(t) / doublingTime
	}
	return max(minMean/usualMean, level) * usualBytes
}

// Day is what was said about a release in its first day.
type Day struct {
	moment Moment
	watch  watcher.PastWatch
}

// JudgeDay runs the daemon's loop through the watch and all later looks.
func (m Moment) JudgeDay(ctx context.Context, planLines string) (Day, error) {
	daemon, sampler, err := m.deploy(ctx, planLines, new(harness.NewOutcome(service)))
	if err != nil {
		return Day{}, err
	}
	err = daemon.AdvanceTo(ctx, harness.TimeOf(firstDay))
	d := Day{moment: m}
	if past := daemon.Lane(rules.LaneID{Service: service, Environment: "production"}).Ledger.PastWatches; len(past) > 0 {
		d.watch = past[0]
	}
	return d, cmp.Or(err, sampler.Err())
}

func (d Day) isTold() bool { return d.watch.Changes.DescribeLater() != "" }

// Mistake says what counts against a goal, if anything.
func (d Day) Mistake() string {
	switch isHealthy := d.moment.fault == healthyDay; {
	case isHealthy && d.isTold():
		return "false message"
	case !isHealthy && !d.isTold():
		return "not told"
	}
	return ""
}

func (d Day) String() string {
	return fmt.Sprintf("%s: %s: %s. %s", cmp.Or(d.Mistake(), "right"), d.moment, d.watch.Outcome, d.Story())
}

// Story returns what people were told.
func (d Day) Story() string {
	return d.watch.Changes.Describe() + " " + d.watch.Changes.DescribeLater()
}

// FormatDays returns a page of Markdown.
func FormatDays(all []Day) string {
	type row struct{ days, passed, named, told int }
	rows := map[string]row{}
	for _, d := range all {
		for _, name := range []string{string(d.moment.fault), fmt.Sprintf("%s, as %s", d.moment.fault, d.moment.role)} {
			r := rows[name]
			r.days++
			if d.watch.Outcome == watcher.OutcomePassed {
				r.passed++
			}
			if d.watch.Outcome == watcher.OutcomePassed && d.watch.Changes.DescribeChanges() != "" {
				r.named++
			}
			if d.isTold() {
				r.told++
			}
			rows[name] = r
		}
	}
	var page strings.Builder
	page.WriteString("# First days on recorded series\n\n| release | days | passed | its pass names a change | a later look tells chat |\n|---|---|---|---|---|\n")
	for _, name := range slices.Sorted(maps.Keys(rows)) {
		r := rows[name]
		fmt.Fprintf(&page, "| %s | %d | %d | %d | %d |\n", name, r.days, r.passed, r.named, r.told)
	}
	return page.String() + "\n"
}
