package work

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/picture"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	day, week    = picture.Day, picture.Week
	recentLength = 30 * time.Minute
)

// Learn implements picture.Judge. It takes the half hour before the deployment, the day before it, and the same hours a week earlier.
func (e *evidence) Learn(past *picture.Past) {
	recent := e.rowsOf(past.Between(e.deployedAt.Add(-recentLength-e.interval), e.deployedAt))
	end, longestWatch := e.deployedAt.Add(-rules.MaxDeployAnnouncementDelay), min(day, time.Hour+3*time.Duration(e.settings.BakeDuration))
	before := e.ratesOf(recent, e.deployedAt.Add(-recentLength), recentLength)
	if !past.IsNoCounter { // several processes at one address seem to have served far more
		e.habit = learnHabit(before, e.ratesOf(past.Minutes, end.Add(-day), day), e.ratesOf(past.Week, end.Add(-week), longestWatch))
	}
	if len(past.LastHealthy) > 0 {
		recent = e.rowsOf(past.LastHealthy)
		before = e.ratesOf(recent, past.LastHealthy[0].At, recentLength)
	}
	if e.countsRejections {
		e.rejections.learn(recent.Coarsen(time.Minute), before)
	}
	if e.judgesProbes && e.habit.level < minUserRate {
		e.probes = learnProbes(cmp.Or(past.Related[healthChecks], past))
	}
}

func (r *rule) rowsOf(steps []*picture.Step) picture.Rows {
	rows := picture.Rows{Duration: r.interval}
	for _, step := range steps {
		rows.List = append(rows.List, picture.Row{At: step.At, Mark: step.Mark, Counts: step.Whole.Counts})
	}
	return rows
}

// rates are requests a second at even steps. NaN is unknown.
type rates struct {
	from    time.Time
	step    time.Duration
	values  []float64
	repeats bool // every day
}

// ratesOf takes missing series for no requests, as when a service scales to zero, but not before its first series.
func (r *rule) ratesOf(rows picture.Rows, from time.Time, length time.Duration) rates {
	if len(rows.List) == 0 {
		return rates{step: time.Minute}
	}
	step := rows.Duration
	all := rates{from: from.Truncate(step).Add(step), step: step, values: slices.Repeat([]float64{math.NaN()}, int(length/step))}
	existed := false
	for k := range rows.List {
		row := &rows.List[k]
		count, exists := r.count(&row.Counts)
		i := int(row.At.Sub(all.from) / step)
		// The first count of a series may be its whole past.
		if (existed || exists && i == 0) && i >= 0 && i < len(all.values) && row.Mark.IsHealthy() {
			all.values[i] = count / step.Seconds()
		}
		existed = existed || exists
	}
	return all
}

func known(values []float64) []float64 { return slices.DeleteFunc(slices.Clone(values), math.IsNaN) }

// mean is NaN if no value is known.
func mean(values []float64) float64 {
	sum, n := 0.0, 0.0
	for _, v := range values {
		if !math.IsNaN(v) {
			sum, n = sum+v, n+1
		}
	}
	return sum / n
}

// inBlocks returns the mean of each block of so many steps.
func (r rates) inBlocks(steps int) rates {
	steps = max(1, steps)
	blocks := rates{from: r.from.Add(-r.step), step: time.Duration(steps) * r.step}
	for block := range slices.Chunk(r.values, steps) {
		blocks.values = append(blocks.values, mean(block))
	}
	return blocks
}
