package ownsigns

import (
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

const (
	// leastRuns have two gaps, and so show a pace.
	leastRuns = 3
	// regularShare of the runs keep the pace. The others may be retries, or follow a gap in the metrics.
	regularShare = 0.75
	// A gap may be off by one row, or by one part in paceParts, because runs take different times.
	paceParts = 20
	// A pace below leastLoosePace rows must be exact, because any trickle of failures has such gaps.
	leastLoosePace = 4
	// nearlyAll allows for runs that are under way, and for the old version's last ones.
	nearlyAll = 0.8
	// timesAsOften is how much more often than before a job must fail. One that failed every third run is no news.
	timesAsOften = 5
)

// jobRows has what a job's counter gained in each row.
type jobRows []float64

// count returns the rows in which it rose.
func (f jobRows) count() (n int) {
	for _, gained := range f {
		if gained > 0 {
			n++
		}
	}
	return n
}

func (f jobRows) sum() (total float64) {
	for _, gained := range f {
		total += gained
	}
	return total
}

// recurs is false for one burst: it rose in both halves of the time.
func (f jobRows) recurs() bool {
	middle := len(f) / 2
	return f.count() >= leastRuns && f[:middle].count() > 0 && f[middle:].count() > 0
}

// isConstant is true for a job that runs in every row. It needs at least one row.
func (f jobRows) isConstant() bool {
	sorted := slices.Sorted(slices.Values(f))
	median := sorted[len(f)/2]
	alike := slices.DeleteFunc(sorted, func(gained float64) bool { return gained != median })
	return median > 0 && float64(len(alike)) >= regularShare*float64(len(f))
}

// findPace returns the rows from one run to the next, if failures have come like clockwork from the first run to the last; 0: they haven't.
// An outage doesn't look like that, and nor do the failures of users' requests.
func (f jobRows) findPace() int {
	var starts, gaps []int
	quiet := 0
	for row, gained := range f {
		switch {
		case gained == 0:
			quiet++
		case row == 0 || quiet > 0:
			starts, quiet = append(starts, row), 0
		}
	}
	if len(starts) < leastRuns {
		return 0
	}
	for i, start := range starts[1:] {
		gaps = append(gaps, start-starts[i])
	}
	slices.Sort(gaps)
	pace := gaps[len(gaps)/2]
	slack := max(1, pace/paceParts)
	if pace < leastLoosePace {
		slack = 0
	}
	regular := slices.DeleteFunc(gaps, func(gap int) bool { return max(gap-pace, pace-gap) > slack })
	dueRuns := max(len(starts), len(f)/pace)
	keepsPace := float64(len(regular)) >= regularShare*float64(dueRuns-1)
	goesOn := quiet <= pace+slack
	if !keepsPace || !goesOn {
		return 0
	}
	return pace
}

// isNewSince reports whether the known rows before the deployment are enough for several runs, and had hardly any failure.
func (f jobRows) isNewSince(before jobRows) bool {
	expected := float64(f.count()*len(before)) / float64(len(f))
	return expected >= float64(max(leastRuns, timesAsOften*before.count()))
}

// pick returns some rows. Those of a counter that never rose are 0.
func (f jobRows) pick(rows []int) jobRows {
	picked := make(jobRows, len(rows))
	for i, row := range rows {
		if f != nil {
			picked[i] = f[row]
		}
	}
	return picked
}

// describeFailures returns "" unless they look like those of a job that fails at each run. runs is 0 if they are unknown.
// Jobs that share a series hide each other's share, but not their pace.
func describeFailures(failures jobRows, runs float64) string {
	count := quantity.FormatCountWithNoun(failures.sum(), "failures")
	switch pace := failures.findPace(); {
	case runs > 0 && failures.sum() >= nearlyAll*runs:
		return count + " in " + quantity.FormatCountWithNoun(max(runs, failures.sum()), "runs")
	case pace > 0:
		return fmt.Sprintf("%s, about every %s,", count, durationOf(pace))
	case runs == 0 && failures.isConstant():
		return count + " at a constant pace"
	}
	return ""
}

func durationOf(rows int) rules.Duration { return rules.Duration(time.Duration(rows) * weekStep) }
