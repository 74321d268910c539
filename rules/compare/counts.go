package compare

import (
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/counting"
	"github.com/bakewatch/bakewatch/rules/eprocess"
)

// countReader reads the successive observations of one arm.
type countReader struct {
	carryOver                     counting.BadEventCarryOver
	totalEvents, eventsAboveTotal float64
	// These are of the last threshold.Observation.
	note                      string
	shownQueryIndex           uint8
	isMissingCountTakenAsZero bool
	isLowerBound              bool
	// takesLowerBounds is for the version. In a control or the history, they would make it look worse.
	takesLowerBounds bool
}

// readCounts returns MissingCounts with every error. It never returns more bad events than events.
func (r *countReader) readCounts(c *Config, of events, cutoff float64) (eprocess.Counts, error) {
	o, err := of.observe(c, cutoff)
	if err != nil {
		return eprocess.MissingCounts, err
	}
	if r.isLowerBound = o.IsLowerBound; o.IsLowerBound && !r.takesLowerBounds {
		return eprocess.MissingCounts, rules.NewQueryError(rules.QueryWrongMetric, "can't compare: the buckets have changed")
	}
	counts := eprocess.Counts{Total: o.TotalEvents, Bad: min(o.BadEvents, o.TotalEvents)}
	if !counts.IsKnown() {
		return eprocess.MissingCounts, rules.NewQueryError(rules.QueryResultNotANumber, "%v of %v are no counts", o.BadEvents, o.TotalEvents)
	}
	r.note, r.shownQueryIndex, r.isMissingCountTakenAsZero = o.Note, o.ShownQueryIndex, o.IsMissingCountTakenAsZero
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

// countsSum adds up evaluations, for each arm.
type countsSum struct {
	evaluations int
	byArm       []eprocess.Counts
}

func (s *countsSum) add(c evaluationCounts) {
	for arm, counts := range c.byArm {
		if s.evaluations == 0 {
			s.byArm = append(s.byArm, eprocess.MissingCounts)
		}
		s.byArm[arm] = s.byArm[arm].Plus(counts)
	}
	s.evaluations++
}

func (s *countsSum) clear() { s.evaluations, s.byArm = 0, s.byArm[:0] }

func (e *evidence) addToWindow(c evaluationCounts) {
	row := make([]float64, 0, 8)
	for _, counts := range c.byArm {
		row = append(row, counts.Total, counts.Bad)
	}
	e.window.Add(c.at, e.Settings.Window, row...)
	sums := append(e.windowSumsByArm[:0], make([]eprocess.Counts, len(c.byArm))...)
	e.busyInWindow = 0
	e.window.ForEachRow(row, func() {
		if row[2*versionArmIndex] > 0 {
			e.busyInWindow++
		}
		for arm := range sums {
			sums[arm] = sums[arm].Plus(eprocess.Counts{Total: row[2*arm], Bad: row[2*arm+1]})
		}
	})
	e.windowSumsByArm = sums
}

func (e *evidence) windowDuration() time.Duration { return e.window.Duration(e.evaluationInterval()) }

// windowCountsOfArm leaves out the evaluations without data.
func (e *evidence) windowCountsOfArm(arm int) eprocess.Counts {
	if e.windowSumsByArm == nil {
		return eprocess.Counts{}
	}
	return eprocess.Counts{}.Plus(e.windowSumsByArm[arm]) // a sum beyond what Counts can hold becomes zero
}

func (e *evidence) armCount() int {
	return firstControlArmIndex + len(e.controls) + len(e.referenceServices)
}
