package shift

import (
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/yardstick"
)

// Layouts notices if a version's buckets can't be compared with earlier ones where its requests lie.
type Layouts struct {
	source                  *Source
	usual, version, control picture.Buckets
	// These are of the steps after the warm-up in which both had a mean.
	ofVersion, ofControl yardstick.Level
}

// NewLayouts compares with the last day's good versions or, without those, with the control.
func NewLayouts(source *Source, past *picture.Past) Layouts {
	l, layout := Layouts{source: source}, past.Layout()
	for _, row := range past.Week.Last(day) {
		if row.Mark.IsHealthy() && slices.Equal(row.Durations.Buckets.Bounds, layout.Bounds) {
			l.usual.Add(row.Durations.Buckets)
		}
	}
	return l
}

// Add counts a step.
func (l *Layouts) Add(version, control *picture.Traffic, isWarm bool) {
	l.version.Add(version.Durations.Buckets)
	l.control.Add(control.Durations.Buckets)
	if v, c := timingOf(&version.Durations), timingOf(&control.Durations); isWarm && v.Mean() > 0 && c.Mean() > 0 {
		l.ofVersion, l.ofControl = l.ofVersion.Plus(v), l.ofControl.Plus(c)
	}
}

// Doubt returns why the version must not be called healthy, or "". isSlower says that the control's mean speaks against it.
func (l *Layouts) Doubt() (reason string, isSlower bool) {
	switch mean, ofControl := l.ofVersion.Mean(), l.ofControl.Mean(); {
	case !l.mayHideSlowdown():
	case min(l.ofVersion.Count, l.ofControl.Count) < minPastRequests:
		return "Its buckets are too wide to compare, and there is no mean to go by, so it may be slower.", false
	case mean > l.source.slowerThan(ofControl):
		return fmt.Sprintf("Its buckets are too wide to compare. Requests take %s on average, and %s in the control group.", formatTime(mean), formatTime(ofControl)), true
	}
	return "", false
}

// mayHideSlowdown looks at each edge that the version lacks. Many more requests than before may be clearly above it.
func (l *Layouts) mayHideSlowdown() bool {
	old := l.usual
	if old.Total() == 0 {
		old = l.control
	}
	if old.Total() == 0 || l.version.Total() == 0 {
		return false
	}
	return slices.ContainsFunc(old.Edges(), func(edge float64) bool {
		known := max(old.MaybeAbove(edge)/old.Total(), l.version.SurelyAbove(edge)/l.version.Total())
		possible := l.version.MaybeAbove(l.source.slowerThan(edge)) / l.version.Total()
		return !l.version.HasEdge(edge) && angle(possible)-angle(known) > minShareMargin
	})
}
