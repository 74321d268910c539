package ownsigns

import (
	"cmp"
	"slices"

	"github.com/bakewatch/bakewatch/internal/judge/yardstick"
)

// rise is one counter, held to a yardstick.
type rise struct {
	counter
	excess     float64 // above 1: beyond it
	now, usual float64 // a minute
	ordinary   string
}

// findRises returns those beyond their yardstick, the largest first.
func findRises(counters []counter, measure func(counter) rise) (rises []rise) {
	for _, c := range counters {
		if r := measure(c); r.excess > 1 {
			rises = append(rises, r)
		}
	}
	slices.SortStableFunc(rises, func(a, b rise) int { return cmp.Compare(b.excess, a.excess) })
	return rises
}

// measureLasting returns the largest rise that lasted.
func (t *Tracker) measureLasting(now table, c counter, y *yardstick.Yardstick) (largest rise) {
	work := t.before.findWork(c)
	meter := y.NewMeter(now.step)
	for row := range now.rows {
		meter.Add(now.endOf(row-1), now.endOf(row), now.level(c, row), t.before.expect(c, work, now.level(work, row)))
		if f := meter.Finding(); f.IsBeyond() && f.Excess >= largest.excess {
			largest = rise{c, f.Excess, f.Now.Mean(), f.Usual, meter.Describe()}
		}
	}
	return largest
}

// measureSudden takes all rows for one block.
func (t *Tracker) measureSudden(now table, c counter, y *yardstick.Yardstick) rise {
	work := t.before.findWork(c)
	block, usual := now.total(c), t.before.expect(c, work, now.total(work))
	// Scrapes may be further apart than rows, so a short block may have the events of a longer time.
	spread := yardstick.Level{Sum: block.Sum, Count: max(block.Count, rowOf(t.Plan).Minutes())}
	if block.Sum < leastBreachFailures {
		return rise{}
	}
	return rise{c, y.Excess(spread, usual), block.Mean(), usual, y.Describe()}
}
