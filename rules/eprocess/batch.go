package eprocess

import "github.com/bakewatch/bakewatch/internal/judge/guard"

// comeInBatches reports whether the events come in short, large runs with idle time between them, as those of a job do.
func comeInBatches(rows []Counts) bool {
	var runs, busyRows float64
	for i, c := range rows {
		if !c.hasEvents() {
			continue
		}
		if busyRows++; i > 0 && rows[i-1].Total == 0 {
			runs++
		}
	}
	return runs >= 2 && busyRows <= 2*runs && Sum(rows).Total >= guard.MinHarmEvents*runs
}

// batch is what is left to count of a job's harmful run. The tests wait for trouble to last, but a run is over in one step, and the
// next may be hours away. So it counts as a minute's work.
type batch struct {
	rest  Counts
	steps int
}

// spreadBatch returns what to count in this step. Missing data moves nothing on.
func (j *Judge) spreadBatch(c Counts) Counts {
	history, b := &j.config.History, &j.batch
	if !history.hasBatches || !j.config.countsBadRequests() || !c.IsKnown() {
		return c
	}
	if b.steps == 0 {
		if !history.IsUnusual(c) || history.stretchOf(c, 1).StepsUntilHarm() > 0 {
			return c
		}
		b.steps = j.config.stepsInSeconds(guard.TotalFailureSeconds) // at least 2, and just enough for a rollback
		if wasAboutAsBadBefore := history.WorstEpisodeShare >= c.BadShare()/2; wasAboutAsBadBefore {
			b.steps-- // the missing step must come from a second bad run
		}
	}
	all := b.rest.Plus(c)
	part := Counts{Total: all.Total / float64(b.steps), Bad: all.Bad / float64(b.steps)}
	b.rest, b.steps = all.minus(part), b.steps-1
	return part
}
