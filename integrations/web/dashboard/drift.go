package dashboard

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/effect"
	"github.com/bakewatch/bakewatch/watcher"
)

// driftTable shows a lane's releases side by side, the newest first. Steps that are each too small to be named add up in its bars.
type driftTable struct {
	Measures []effect.Measure
	Rows     []driftRow
}

type driftRow struct {
	watcher.PastWatch
	Day   string
	Cells []driftCell
}

type driftCell struct {
	Value, Change string
	Width         int // of its bar, in per cent of the column's highest
}

func newDriftTable(past []watcher.PastWatch, now time.Time) (t driftTable) {
	highest := map[effect.Measure]float64{}
	for _, p := range slices.Backward(past) {
		isReopened := slices.ContainsFunc(t.Rows, func(r driftRow) bool { return r.OpenedAt.Equal(p.OpenedAt) })
		if p.Changes == nil || len(p.Changes.Figures) == 0 || isReopened {
			continue
		}
		t.Rows = append(t.Rows, driftRow{PastWatch: p, Day: formatDay(p.OpenedAt, now)})
		for _, f := range p.Changes.Figures {
			highest[f.Measure] = max(highest[f.Measure], f.After)
		}
	}
	t.Measures = slices.DeleteFunc(effect.OfPass(), func(m effect.Measure) bool { _, isKnown := highest[m]; return !isKnown })
	for i := range t.Rows {
		for _, m := range t.Measures {
			cell := driftCell{Value: "–"}
			if f, isKnown := t.Rows[i].Changes.Find(m); isKnown {
				cell = driftCell{m.Format(f.After), f.Change(), int(100 * f.After / cmp.Or(highest[m], 1))}
			}
			t.Rows[i].Cells = append(t.Rows[i].Cells, cell)
		}
	}
	return t
}
