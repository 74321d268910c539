package serving

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

const (
	// BusyShare of the mean rate tells users from the health checks of a night.
	BusyShare = 0.5
	// mostOfDay is a quantile of the busy rows. It allows for the day's load, and leaves out its outages.
	mostOfDay = 0.75
	median    = 0.5
)

// History is what a service did before a release, without the times that the journal marks. The healthy level comes from here
// for a rollback's target, its recovery, and all that is read after a watch. Any part may be missing.
type History struct {
	Symptom Symptom
	// Day has a row for each Step, oldest first.
	Day  Rows
	Step time.Duration
	// SameHours has the time of day in question on earlier days, newest first. Today is just before that time, and may have the trouble already.
	SameHours Rows
	Today     Row
}

// Row is the symptom in some minutes.
type Row struct {
	picture.Level
	// slow is for a trial. Whether a time was healthy goes by the mean, because a thin tail moves too much.
	slow picture.Level
}

// Rows are of equal length.
type Rows []Row

// Healthy returns the last half hour without harm, or what the service has at the time of day if that is more.
func (h History) Healthy() Row {
	ordinary := h.findOrdinary()
	lately := h.sumLast(h.Day.without(func(r Row) bool { return ordinary.IsHarm(r.Level) }))
	return slices.MaxFunc(Rows{lately, h.findDaily(ordinary)}, compareRows)
}

// findDaily returns the newest of the same hours. Durations follow the load. Anything else may be an incident, unless other days had it too.
func (h History) findDaily(ordinary Course) Row {
	days := h.SameHours.without(Row.isEmpty)
	if len(days) == 0 {
		return Row{}
	}
	newest, others := days[0], days[1:]
	if h.Symptom == Slowness && !ordinary.IsHarm(newest.Level) {
		return newest
	}
	if len(others) == 0 && !isOutage(h.Today, ordinary) {
		others = Rows{h.Today}
	}
	return slices.MinFunc(Rows{newest, others.quantile(median)}, compareRows)
}

// isOutage is true for what is harm in this service, and would be in any.
func isOutage(r Row, ordinary Course) bool {
	return ordinary.IsHigh(r.Level) && Course{Symptom: ordinary.Symptom}.IsHigh(r.Level)
}

// HealthyAllDay is Healthy for a stretch that has other hours too.
func (h History) HealthyAllDay() picture.Level {
	most, healthy := h.MostOfDay(), h.Healthy().Level
	if most.Count > 0 && isClearlyLess(most, healthy, h.Symptom == Slowness) {
		return healthy
	}
	return most
}

// MostOfDay returns a busy row that few others exceed.
func (h History) MostOfDay() picture.Level { return h.Day.busy().quantile(mostOfDay).Level }

// AtSameHours returns the middle and the worst of the earlier days, without those that had an outage then.
func (h History) AtSameHours() (middle, worst Row) {
	ordinary := h.findOrdinary()
	days := h.SameHours.without(func(r Row) bool { return r.isEmpty() || isOutage(r, ordinary) })
	if len(days) == 0 {
		return Row{}, Row{}
	}
	slices.SortFunc(days, compareRows)
	return days[len(days)/2], days[len(days)-1]
}

// HarmAtEnd returns for how long the day's last rows had harm. Empty rows don't end it.
func (h History) HarmAtEnd() (length time.Duration) {
	ordinary := h.findOrdinary()
	for i, r := range slices.Backward(h.Day) {
		if ordinary.IsHarm(r.Level) {
			length = time.Duration(len(h.Day)-i) * h.Step
		} else if !r.isEmpty() && !ordinary.IsHigh(r.Level) {
			break
		}
	}
	return length
}

// findOrdinary measures harm against what half of the time had, so that some hours of it make nothing healthy.
func (h History) findOrdinary() Course {
	return Course{Symptom: h.Symptom, Usual: cmp.Or(h.Day.busy().quantile(median), h.SameHours.quantile(median)).Level}
}

func (h History) rowsOfHalfHour() int { return max(1, int(30*time.Minute/h.Step)) }

func (h History) sumLast(rs Rows) Row { return rs[max(0, len(rs)-h.rowsOfHalfHour()):].sum() }

func (r Row) isEmpty() bool { return !r.IsKnown() }

func (r Row) plus(more Row) Row { return Row{r.Plus(more.Level), r.slow.Plus(more.slow)} }

func compareRows(a, b Row) int { return cmp.Compare(a.Mean(), b.Mean()) }

func (rs Rows) without(isLeftOut func(Row) bool) Rows {
	return slices.DeleteFunc(slices.Clone(rs), isLeftOut)
}

func (rs Rows) sum() (sum Row) {
	for _, r := range rs {
		sum = sum.plus(r)
	}
	return sum
}

func (rs Rows) busy() Rows {
	known := rs.without(Row.isEmpty)
	least := BusyShare * known.sum().Count / float64(max(1, len(known)))
	return known.without(func(r Row) bool { return r.Count < least })
}

func (rs Rows) quantile(q float64) Row {
	known := rs.without(Row.isEmpty)
	if len(known) == 0 {
		return Row{}
	}
	slices.SortFunc(known, compareRows)
	return known[int(q*float64(len(known)-1))]
}
