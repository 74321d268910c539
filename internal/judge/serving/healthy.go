package serving

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

const (
	// healthyRows are half an hour.
	healthyRows = 6
	// BusyShare of the mean rate tells users from the health checks of a night.
	BusyShare = 0.5
	// lastMinutes have two scrapes of any instance.
	lastMinutes = 2 * picture.LongestScrape
)

// findHealthy returns the last half hour before the trouble began. It leaves out what the journal marks, and what is plainly
// worse than most of the day, so that time alone makes no harm healthy. It allows for the same hour of yesterday.
func findHealthy(past *picture.Past, s Symptom) (healthy picture.Counts) {
	day := past.Minutes.Coarsen(picture.CoarseRow).Last(picture.Day)
	rows := withoutUnhealthy(day, s)
	if len(rows) == 0 {
		for _, step := range past.HealthySteps() {
			healthy.Add(&step.Whole.Counts)
		}
		return healthy
	}
	c, latest := Course{Symptom: s, Usual: findMiddle(rows, s)}, sumLastRows(rows)
	healthy = sumLastRows(slices.DeleteFunc(rows, func(r picture.Row) bool { return c.IsHarm(s.of(&r.Counts)) }))
	if day[len(day)-1].At.Sub(day[0].At) <= picture.Day-time.Hour {
		return healthy
	}
	yesterday := sumRows(withoutUnhealthy(day[:min(len(day), healthyRows)], s))
	if s == Errors || c.IsHarm(s.of(&yesterday)) { // one such day may be an incident, and two are the time of day
		yesterday = slices.MinFunc([]picture.Counts{yesterday, latest}, s.compare)
	}
	if isHarmAnywhere := (Course{Symptom: s}).IsHigh(s.of(&yesterday)); isHarmAnywhere {
		return healthy
	}
	return slices.MaxFunc([]picture.Counts{healthy, yesterday}, s.compare)
}

func (s Symptom) compare(a, b picture.Counts) int {
	return cmp.Compare(s.of(&a).Mean(), s.of(&b).Mean())
}

func sumLastRows(rows []picture.Row) picture.Counts {
	return sumRows(rows[max(0, len(rows)-healthyRows):])
}

func withoutUnhealthy(rows []picture.Row, s Symptom) []picture.Row {
	return slices.DeleteFunc(slices.Clone(rows), func(r picture.Row) bool {
		isEmpty := s.of(&r.Counts).Count == 0 && r.Durations.Requests() == 0
		return !r.Mark.IsHealthy() || isEmpty
	})
}

func sumRows(rows []picture.Row) (sum picture.Counts) {
	for i := range rows {
		sum.Add(&rows[i].Counts)
	}
	return sum
}

// findMiddle returns the median of the busy rows.
func findMiddle(rows []picture.Row, s Symptom) picture.Level {
	all := sumRows(rows)
	least := BusyShare * s.of(&all).Count / float64(len(rows))
	var busy []picture.Level
	for i := range rows {
		if l := s.of(&rows[i].Counts); l.Count >= least {
			busy = append(busy, l)
		}
	}
	if len(busy) == 0 {
		return picture.Level{}
	}
	slices.SortFunc(busy, func(a, b picture.Level) int { return cmp.Compare(a.Mean(), b.Mean()) })
	return busy[(len(busy)-1)/2]
}

// ServedLast returns the last minutes that are surely of the version which a deployment has replaced.
func ServedLast(past *picture.Past, deployedAt time.Time) (sum picture.Counts) {
	if past.Fleet.LabelsTellVersion {
		for _, step := range past.Between(deployedAt.Add(-lastMinutes), deployedAt) {
			sum.Add(known(&step.Others))
		}
	}
	if sum.Requests() > 0 {
		return sum
	}
	for _, step := range past.UpToBefore(lastMinutes) {
		sum.Add(known(&step.Whole))
	}
	return sum
}

// known leaves out what couldn't be read, which would look like a recovery.
func known(t *picture.Traffic) *picture.Counts {
	counts := t.Counts
	if t.Err(picture.Errors) != nil {
		counts.Answers = picture.Answers{}
	}
	if t.BucketsErr != nil {
		counts.Durations.Buckets = picture.Buckets{}
	}
	if t.MeanErr != nil {
		counts.Durations.Count, counts.Durations.Seconds = 0, 0
	}
	return &counts
}
