package promql

import (
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

const (
	// maxLastValueAge is how old the last value of a series may be.
	maxLastValueAge = "5m"
	// reappearedSeriesLookback tells a series that came back after a gap from a new one.
	reappearedSeriesLookback = "1h"
)

// MaxGapOfReappearedSeries is how long series may have been gone and still not count as new: the difference
// of the two ranges.
const MaxGapOfReappearedSeries = 55 * time.Minute

// Series are the series of one metric that belong to one deployment or arm.
type Series struct {
	selector                  *Selector
	versionFilterSetOperators string         // PromQL set operators that select the version
	timeOffset                rules.Duration // how long before the evaluation
	// ignoresRenames saves the server the search for renamed series. A baseline has thousands of instants, and
	// leaves out short spikes.
	ignoresRenames bool
}

func (s Series) valuesExpr() string {
	return s.selector.String() + formatOffsetModifier(s.timeOffset) + s.versionFilterSetOperators
}

// SummedIncreaseExpr returns the exact increase over the interval, summed over all series. A new or reset
// series counts with its whole value, unless it is an old one under a new name: see renamedSeriesCorrectionExpr. One that
// comes back after a gap counts from then on, unless it is lower than before: then it was reset.
func (s Series) SummedIncreaseExpr(interval rules.Duration) string {
	return fmt.Sprintf("sum(%s)", s.increaseExpr(interval))
}

func (s Series) increaseExpr(interval rules.Duration) string {
	increase := s.appendVersionFilterSetOperators(s.counterIncreaseExpr(interval))
	if s.ignoresRenames {
		return increase
	}
	return increase + " or " + s.renamedSeriesCorrectionExpr(interval)
}

// renamedSeriesCorrectionExpr returns minus what series had counted before they got other labels, by instance. Argo Rollouts,
// for example, relabels pods at promotion. New series of an instance are old ones under a new name if others of
// the same instance ended, and the new ones continue at or above where those left off.
//
// Series without an instance get no correction: `unless` drops theirs. The matcher instance!="" would do the same, but makes
// Prometheus read the index of every instance that it knows. With 20,000 of them, that took 30 times as long.
func (s Series) renamedSeriesCorrectionExpr(interval rules.Duration) string {
	ended := fmt.Sprintf("%s and (%s) unless (%s)", s.lastValueExpr(maxLastValueAge, 0), s.lastScrapedSeriesExpr(interval), s.lastScrapedSeriesExpr(0))
	born := s.appendVersionFilterSetOperators(fmt.Sprintf("%s%s unless %s%s", s.selector, formatOffsetModifier(s.timeOffset), s.selector.withProbes(), formatOffsetModifier(s.timeOffset+interval)))
	return fmt.Sprintf(`label_replace(-(sum by (%[1]s) (%[2]s) <= sum by (%[1]s) (%[3]s)) unless on (%[1]s) vector(0), "renamed", "yes", "", "")`, instanceLabel, ended, born)
}

// lastScrapedSeriesExpr returns the series that the last scrape of their instance had, at the given time ago. The
// others ended, even if Prometheus has no staleness marker yet.
func (s Series) lastScrapedSeriesExpr(ago rules.Duration) string {
	scrapedAt := fmt.Sprintf("timestamp(%s%s)", s.selector.withProbes(), formatOffsetModifier(s.timeOffset+ago))
	return fmt.Sprintf("%s == on (%s) group_left () max by (%s) (%s)", scrapedAt, instanceLabel, instanceLabel, scrapedAt)
}

// SeriesCountExpr returns the number of series.
func (s Series) SeriesCountExpr() string { return fmt.Sprintf("count(%s)", s.valuesExpr()) }

// SeriesCountTimesIntervalExpr returns the number of series times the interval in seconds.
func (s Series) SeriesCountTimesIntervalExpr(interval rules.Duration) string {
	return fmt.Sprintf("%s * %g", s.SeriesCountExpr(), time.Duration(interval).Seconds())
}

// SumExpr returns the sum of the series' values.
func (s Series) SumExpr() string { return fmt.Sprintf("sum(%s)", s.valuesExpr()) }

// lastValueExpr returns the last value of each series within the span that ended the given time ago.
func (s Series) lastValueExpr(span string, ago rules.Duration) string {
	return fmt.Sprintf("last_over_time(%s[%s]%s)", s.selector, span, formatOffsetModifier(s.timeOffset+ago))
}

func formatOffsetModifier(ago rules.Duration) string {
	if ago == 0 {
		return ""
	}
	return " offset " + ago.String()
}

func (s Series) counterIncreaseExpr(interval rules.Duration) string {
	now, before := s.lastValueExpr(maxLastValueAge, 0), s.lastValueExpr(maxLastValueAge, interval)
	return fmt.Sprintf("((%s - %s) >= 0) or (%s unless %s)", now, before, now, s.withProbes().reappearedSeriesExpr(interval))
}

// reappearedSeriesExpr returns the series that came back after a gap and were not reset.
func (s Series) reappearedSeriesExpr(interval rules.Duration) string {
	return fmt.Sprintf("(%s >= %s unless %s)", s.lastValueExpr(maxLastValueAge, 0), s.lastValueExpr(reappearedSeriesLookback, interval), s.lastValueExpr(maxLastValueAge, interval))
}

func (s Series) appendVersionFilterSetOperators(expr string) string {
	if s.versionFilterSetOperators == "" {
		return expr
	}
	return "(" + expr + ")" + s.versionFilterSetOperators
}
