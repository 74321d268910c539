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
	lastValueLookback         string         // how old the last value may be; empty: Prometheus' default
	// ignoresRenames saves the server the search for renamed series. A baseline has thousands of instants, and
	// leaves out short spikes.
	ignoresRenames    bool
	isNativeHistogram bool    // its observations are counted
	other             *Series // see Selector.Or
	isOther           bool
}

// WithSeriesEndedInLastDay includes series that ended in the last day. Scanners, for example, only
// export images that run.
//
// Deprecated: No rule of Bakewatch sends this query anymore.
func (s Series) WithSeriesEndedInLastDay() Series {
	s.lastValueLookback = "1d"
	return s
}

// Ago returns the series as they were that much earlier.
func (s Series) Ago(span rules.Duration) Series {
	s.timeOffset += span
	return s
}

func (s Series) valuesExpr() string { return s.unite(Series.ownValuesExpr) }

func (s Series) ownValuesExpr() string {
	if s.lastValueLookback == "" {
		return s.selector.String() + formatOffsetModifier(s.timeOffset) + s.versionFilterSetOperators
	}
	return s.lastValueExpr(s.lastValueLookback, 0) + s.versionFilterSetOperators
}

// SummedIncreaseExpr returns the exact increase over the interval, summed over all series. A new or reset
// series counts with its whole value, unless it is an old one under a new name: see renamedSeriesCorrectionExpr. One that
// comes back after a gap counts from then on, unless it is lower than before: then it was reset.
func (s Series) SummedIncreaseExpr(interval rules.Duration) string {
	return fmt.Sprintf("sum(%s)", s.increaseExpr(interval))
}

func (s Series) increaseExpr(interval rules.Duration) string {
	increase := s.unite(func(s Series) string {
		return s.appendVersionFilterSetOperators(s.newCounterIncreaseBuilder().increaseExpr(interval))
	})
	if s.ignoresRenames {
		return increase
	}
	return increase + " or " + s.unite(func(s Series) string { return s.renamedSeriesCorrectionExpr(interval) })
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
	mark := "yes"
	if s.isOther {
		mark = "too"
	}
	return fmt.Sprintf(`label_replace(-(sum by (%[1]s) (%[2]s) <= sum by (%[1]s) (%[3]s)) unless on (%[1]s) vector(0), "renamed", %[4]q, "", "")`, instanceLabel, ended, born, mark)
}

// lastScrapedSeriesExpr returns the series that the last scrape of their instance had, at the given time ago. The
// others ended, even if Prometheus has no staleness marker yet.
func (s Series) lastScrapedSeriesExpr(ago rules.Duration) string {
	scrapedAt := fmt.Sprintf("timestamp(%s%s)", s.selector.withProbes(), formatOffsetModifier(s.timeOffset+ago))
	return fmt.Sprintf("%s == on (%s) group_left () max by (%s) (%s)", scrapedAt, instanceLabel, instanceLabel, scrapedAt)
}

func (s Series) newCounterIncreaseBuilder() counterIncreaseBuilder {
	return counterIncreaseBuilder{valueExprAt: s.lastValueExpr, totalCountExprAt: s.withProbes().lastValueExpr, resetThresholdExpr: "0"}
}

// SeriesCountExpr returns the number of series.
func (s Series) SeriesCountExpr() string { return fmt.Sprintf("count(%s)", s.valuesExpr()) }

// SeriesCountTimesIntervalExpr returns the number of series times the interval in seconds.
func (s Series) SeriesCountTimesIntervalExpr(interval rules.Duration) string {
	return fmt.Sprintf("%s * %g", s.SeriesCountExpr(), time.Duration(interval).Seconds())
}

// SumExpr returns the sum of the series' values.
func (s Series) SumExpr() string { return fmt.Sprintf("sum(%s)", s.valuesExpr()) }

// valueExprFunc returns PromQL for the last value of each series within the span that ended the
// given time ago.
type valueExprFunc func(span string, ago rules.Duration) string

func (s Series) lastValueExpr(span string, ago rules.Duration) string {
	return s.eventCountExpr(fmt.Sprintf("last_over_time(%s[%s]%s)", s.selector, span, formatOffsetModifier(s.timeOffset+ago)))
}

func formatOffsetModifier(ago rules.Duration) string {
	if ago == 0 {
		return ""
	}
	return " offset " + ago.String()
}

// counterIncreaseBuilder builds the increase of a counter, a bucket or a part of a histogram.
type counterIncreaseBuilder struct {
	valueExprAt          valueExprFunc
	totalCountExprAt     valueExprFunc // counts all events, and shows if a series is new or was reset
	vectorMatchingClause string        // matches a value with its total: " ignoring (le)"; optional
	resetThresholdExpr   string        // below it, a series was reset
}

func (c counterIncreaseBuilder) increaseExpr(interval rules.Duration) string {
	now, before := c.valueExprAt(maxLastValueAge, 0), c.valueExprAt(maxLastValueAge, interval)
	return fmt.Sprintf("((%s - %s) >= %s%s) or (%s unless%s %s)", now, before, c.resetThresholdExpr, c.resetExclusionClause(interval), now, c.vectorMatchingClause, c.reappearedSeriesExpr(interval))
}

// resetExclusionClause returns set operators that remove a value whose total was reset. The value
// itself may already be higher than before the reset.
func (c counterIncreaseBuilder) resetExclusionClause(interval rules.Duration) string {
	if c.vectorMatchingClause == "" && c.resetThresholdExpr == "0" {
		return ""
	}
	return fmt.Sprintf(" and%s (%s - %s) >= 0", c.vectorMatchingClause, c.totalCountExprAt(maxLastValueAge, 0), c.totalCountExprAt(maxLastValueAge, interval))
}

// reappearedSeriesExpr returns the series that came back after a gap and were not reset.
func (c counterIncreaseBuilder) reappearedSeriesExpr(interval rules.Duration) string {
	return fmt.Sprintf("(%s >= %s unless %s)", c.totalCountExprAt(maxLastValueAge, 0), c.totalCountExprAt(reappearedSeriesLookback, interval), c.totalCountExprAt(maxLastValueAge, interval))
}

func (s Series) appendVersionFilterSetOperators(expr string) string {
	if s.versionFilterSetOperators == "" {
		return expr
	}
	return "(" + expr + ")" + s.versionFilterSetOperators
}

// OldestTimestampAgeExpr returns the age in seconds of the oldest value, for series whose values are Unix
// times.
//
// Deprecated: No rule of Bakewatch sends this query anymore.
func (s Series) OldestTimestampAgeExpr() string {
	return fmt.Sprintf("time() - min(%s)", s.valuesExpr())
}
