package effect

import (
	"math"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// A plot shows a quarter of the bake's length before the deployment.
const minutesOfBake, plottedMinutes = 30, 9

// minute is one point of a plot. It is shorter for a short bake.
type minute struct {
	end       time.Time
	counts    picture.Counts
	mostBytes float64
}

func keepLastMinutes(past *picture.Past, deployedAt time.Time, bake time.Duration) (minutes []minute) {
	length := bake / minutesOfBake
	for i := range time.Duration(plottedMinutes) {
		m := minute{end: deployedAt.Add((i + 1 - plottedMinutes) * length)}
		steps := past.Between(m.end.Add(-length), m.end)
		for _, step := range steps {
			if step.Whole.Err(picture.Errors) == nil {
				m.counts.Add(&step.Whole.Counts)
			}
			for _, instance := range step.Fleet.Instances {
				m.mostBytes = max(m.mostBytes, instance.Usage.Bytes)
			}
		}
		if len(steps) > 0 {
			minutes = append(minutes, m)
		}
	}
	return minutes
}

// level is unknown unless the curve is of all requests, or of memory.
func (m *minute) level(c *rules.Curve, focus picture.Focus) picture.Level {
	var b block
	b.addCounts(&m.counts)
	buckets := m.counts.Durations.Buckets
	switch unit := quantity.Unit(c.Unit); {
	case unit == quantity.UnitBytes:
		return reading(m.mostBytes)
	case c.Title != "":
	case unit == quantity.UnitSeconds && focus.Measure == picture.MeanDuration:
		return b.latency
	case unit == quantity.UnitRatio && focus.Measure == picture.Errors:
		return b.errors
	case unit == quantity.UnitRatio && focus.Measure == picture.SlowRequests && buckets.HasEdge(focus.Edge):
		return picture.Level{Sum: buckets.SurelyAbove(focus.Edge), Count: buckets.Total()}
	}
	return picture.Level{}
}

// Extend returns a rule's curve with what its measure was before the deployment.
func (t *Tracker) Extend(c *rules.Curve, focus picture.Focus) *rules.Curve {
	var points []rules.CurvePoint
	for i := range t.lastMinutes {
		if level := t.lastMinutes[i].level(c, focus); level.IsKnown() {
			points = append(points, newPoint(t.lastMinutes[i].end.Sub(c.From), level, picture.Level{}))
		}
	}
	if points == nil {
		return c
	}
	extended := *c
	extended.Before = rules.PackCurvePoints(points)
	return &extended
}

func newPoint(after time.Duration, value, control picture.Level) rules.CurvePoint {
	number := func(l picture.Level) float32 {
		if !l.IsKnown() {
			return float32(math.NaN())
		}
		return min(float32(l.Mean()), rules.CurveInfinity)
	}
	return rules.CurvePoint{Seconds: float32(after.Seconds()), Value: number(value), ControlLevel: number(control), EValue: number(picture.Level{})}
}
