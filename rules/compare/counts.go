package compare

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/counting"
	"github.com/bakewatch/bakewatch/rules/eprocess"
)

// countReader reads the successive query results of one arm.
type countReader struct {
	carryOver                     counting.BadEventCarryOver
	totalEvents, eventsAboveTotal float64
	// These are of the last threshold.Observation.
	note                      string
	shownQueryIndex           uint8
	isMissingCountTakenAsZero bool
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

// countsWindow has the last evaluations, oldest first.
type countsWindow struct {
	unixNanos []int64
	counts    []eprocess.Counts // of all arms, one evaluation after the other
}

func (w *countsWindow) addAndDropOld(c evaluationCounts, length, interval rules.Duration) {
	if w.unixNanos == nil {
		capacity := counting.WindowCapacity(length, interval)
		w.unixNanos, w.counts = make([]int64, 0, capacity), make([]eprocess.Counts, 0, capacity*len(c.byArm))
	}
	now, old := c.at.UnixNano(), 0
	for old < len(w.unixNanos) && rules.Duration(now-w.unixNanos[old]) >= length {
		old++
	}
	w.unixNanos = append(slices.Delete(w.unixNanos, 0, old), now)
	w.counts = append(slices.Delete(w.counts, 0, old*len(c.byArm)), c.byArm...)
}

func (e *evidence) windowDuration() time.Duration {
	return time.Duration(len(e.window.unixNanos)) * e.evaluationInterval()
}

func (e *evidence) windowCountsOfArm(arm int) eprocess.Counts {
	sum, w := eprocess.MissingCounts, &e.window
	for i := arm; i < len(w.counts); i += len(w.counts) / len(w.unixNanos) {
		sum = sum.Plus(w.counts[i])
	}
	return eprocess.Counts{}.Plus(sum)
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
