package serving

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

// lastMinutes have two scrapes of any instance.
const lastMinutes = 2 * picture.LongestScrape

// findHealthy returns the level for the half hour that follows a watch's past.
func findHealthy(past *picture.Past, s Symptom, terms Terms) (healthy Row) {
	edge := terms.Focus.Edge
	minutes := past.Minutes.Coarsen(picture.CoarseRow)
	day := minutes.Last(picture.Day)
	h := History{Symptom: s, Day: s.listUnmarked(day, edge), Step: picture.CoarseRow}
	if len(h.Day) == 0 {
		for _, step := range past.HealthySteps() {
			healthy = healthy.plus(s.newRow(&step.Whole.Counts, edge))
		}
		return healthy
	}
	if day[len(day)-1].At.Sub(day[0].At) > picture.Day-time.Hour {
		yesterday := day[:min(len(day), h.rowsOfHalfHour())]
		h.SameHours, h.Today = Rows{s.listUnmarked(yesterday, edge).sum()}, h.sumLast(h.Day)
	}
	week := past.Week.Coarsen(picture.CoarseRow)
	if s != Slowness { // those rows have no answers. The minutes cover a week if yesterday had trouble at this time
		week = minutes
	}
	for ago := 2 * picture.Day; ago <= time.Duration(len(week.List))*week.Duration; ago += picture.Day {
		since := week.Last(ago)
		h.SameHours = append(h.SameHours, s.listUnmarked(since[:min(len(since), h.rowsOfHalfHour())], edge).sum())
	}
	if inherited := h.sumLast(h.Day); terms.WasBystander && !isOutage(inherited, h.findOrdinary()) {
		return slices.MaxFunc(Rows{h.Healthy(), inherited}, compareRows)
	}
	return h.Healthy()
}

func (s Symptom) listUnmarked(rows []picture.Row, edge float64) (unmarked Rows) {
	for i := range rows {
		row := s.newRow(&rows[i].Counts, edge)
		if rows[i].Mark.IsHealthy() && row != (Row{}) {
			unmarked = append(unmarked, row)
		}
	}
	return unmarked
}

func (s Symptom) newRow(c *picture.Counts, edge float64) Row {
	return Row{Level: s.Of(c), slow: slowerThan(c, edge)}
}

func slowerThan(c *picture.Counts, edge float64) picture.Level {
	return picture.Level{Sum: c.Durations.Buckets.SurelyAbove(edge), Count: c.Durations.Buckets.Total()}
}

// ServedLast returns the last minutes that are surely of the version which a deployment has replaced.
func ServedLast(past *picture.Past, deployedAt time.Time) (sum picture.Counts) {
	if past.Fleet.LabelsTellVersion {
		for _, step := range past.Between(deployedAt.Add(-lastMinutes), deployedAt) {
			sum.Add(Known(&step.Others))
		}
	}
	if sum.Requests() > 0 {
		return sum
	}
	for _, step := range past.UpToBefore(lastMinutes) {
		sum.Add(Known(&step.Whole))
	}
	return sum
}

// Known returns counts that can be added up. Requests without their seconds would lower the mean of a sum.
func Known(t *picture.Traffic) *picture.Counts {
	counts := t.ReadableCounts()
	if t.MeanErr != nil {
		counts.Durations.Count = 0
	}
	return &counts
}
