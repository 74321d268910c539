package compare

import (
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/counting"
	"github.com/bakewatch/bakewatch/rules/eprocess"
	"github.com/bakewatch/bakewatch/rules/threshold"
)

// countReader reads the successive query results of one arm.
type countReader struct {
	lastObservation               threshold.Observation
	carryOver                     counting.BadEventCarryOver
	totalEvents, eventsAboveTotal float64
}

// readCounts returns MissingCounts with every error. It never returns more bad events than events.
func (r *countReader) readCounts(c *Config, got []rules.QueryResult, cutoff float64) (eprocess.Counts, error) {
	for _, result := range got {
		if result.Err != nil {
			return eprocess.MissingCounts, result.Err
		}
	}
	o, err := c.ReadResults(got, cutoff)
	if err != nil {
		return eprocess.MissingCounts, err
	}
	counts := eprocess.Counts{Total: o.TotalEvents, Bad: min(o.BadEvents, o.TotalEvents)}
	if !counts.IsKnown() {
		return eprocess.MissingCounts, rules.NewQueryError(rules.QueryResultNotANumber, "%v of %v are no counts", o.BadEvents, o.TotalEvents)
	}
	r.lastObservation = o
	r.totalEvents += o.TotalEvents
	r.eventsAboveTotal += o.BadEvents - counts.Bad
	if c.testsForHigherBadShare() {
		counts.Bad = r.carryOver.CapBadEventsAtTotal(o.BadEvents-o.GoodEventsCountedEarly, o.TotalEvents)
	}
	return counts, nil
}

// doesPartExceedTotal reports whether the counted events can't be a share of the total. A few too many are chance: a use may be
// counted one evaluation after its session.
func (r *countReader) doesPartExceedTotal() bool {
	return r.totalEvents >= 100 && r.eventsAboveTotal > 0.05*r.totalEvents
}

// evaluationCounts has those of the version, then of each control, then of each reference service.
type evaluationCounts struct {
	at    time.Time
	byArm []eprocess.Counts
}

const versionArmIndex, firstControlArmIndex = 0, 1

func sumCountsOfArm(evaluations []evaluationCounts, arm int) eprocess.Counts {
	sum := eprocess.MissingCounts
	for _, e := range evaluations {
		sum = sum.Plus(e.byArm[arm])
	}
	return sum
}

func (e *evidence) windowDuration() time.Duration {
	return time.Duration(len(e.window)) * e.evaluationInterval()
}

func (e *evidence) windowCountsOfArm(arm int) eprocess.Counts {
	return eprocess.Counts{}.Plus(sumCountsOfArm(e.window, arm))
}

type versionAndControlCounts struct{ version, firstControl eprocess.Counts }

func (c versionAndControlCounts) plus(d versionAndControlCounts) versionAndControlCounts {
	return versionAndControlCounts{c.version.Plus(d.version), c.firstControl.Plus(d.firstControl)}
}

func (e *evidence) pickVersionAndControl(c evaluationCounts) versionAndControlCounts {
	if len(e.controls) == 0 {
		return versionAndControlCounts{version: c.byArm[versionArmIndex]}
	}
	return versionAndControlCounts{c.byArm[versionArmIndex], c.byArm[firstControlArmIndex]}
}
