package query

import (
	"maps"
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/yardstick"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

const (
	// leastFloor is for a margin that is no fixed rise: a factor, of a query that moves by differences.
	leastFloor = 1e-12
	// maxFloorFactor is well within what the yardstick can measure. A larger worse_by still holds for each value.
	maxFloorFactor = 100
	// mostlyPositive is the share of values above 0 from which a query moves by factors. A few zeros are outages.
	mostlyPositive = 0.95
)

// ordinary holds a query to the yardstick. Like all values here, those that it takes are worse if they are higher.
type ordinary struct {
	gauge
	usual float64
	// ofWeek knows how the value moves with the hours, and ofMinutes only how it moved just before the deployment.
	ofWeek, ofMinutes *yardstick.Meter
	interval, step    time.Duration
}

func (e *evidence) learnOrdinary(past yardstick.Past) *ordinary {
	g := e.newGauge(slices.Concat(listValues(past.Week), listValues(past.Minutes), slices.Collect(maps.Values(e.lastWeek))))
	past = yardstick.Past{Week: g.toReadings(past.Week), Minutes: g.toReadings(past.Minutes)}
	var last []yardstick.Point
	for _, reading := range listLastValues(past.Minutes) {
		last = append(last, yardstick.Point{Level: yardstick.Level{Sum: reading, Count: 1}})
	}
	usual := past.Minutes.Usual(g.scale).Mean()
	ofMinutes := yardstick.LearnBrief(g.scale, last, usual)
	ofWeek := yardstick.Learn(yardstick.Config{Scale: g.scale, DeployedAt: e.deployedAt, Bake: time.Duration(e.settings.BakeDuration), NeedsTwoDays: true}, past)
	return &ordinary{
		gauge: g, usual: usual*g.sign + g.origin,
		ofWeek: ofWeek.NewMeter(time.Minute), ofMinutes: ofMinutes.NewMeter(e.step()),
		interval: time.Duration(e.settings.EvaluationInterval), step: e.step(),
	}
}

// add takes the value of an interval, and reports whether it is beyond the yardstick, by itself or with those before it.
// The sentence about the past may be empty.
func (o *ordinary) add(at time.Time, value, control float64, hoursMatter bool) (isBeyond bool, sentence string) {
	g := o.gauge
	if !g.byFactors { // a control may be better than all of the past
		g.origin = min(g.origin, control)
	}
	steps := float64(o.interval) / float64(o.step)
	now, usual := yardstick.Level{Sum: steps * g.toReading(value), Count: steps}, g.toReading(control)
	o.ofWeek.Add(at.Add(-o.interval), at, now, usual)
	o.ofMinutes.Add(at.Add(-o.interval), at, now, usual)
	meter := o.ofMinutes
	if hoursMatter && o.ofWeek.IsKnown {
		meter = o.ofWeek
	}
	return meter.Excess(now, usual) > 1 || meter.Finding().IsBeyond(), meter.Describe()
}

// gauge turns values into the readings from 0 up that the yardstick needs. They are (value - origin) * sign.
type gauge struct {
	scale        yardstick.Scale
	origin, sign float64
	byFactors    bool
}

// newGauge makes the margin the floor.
func (c *comparison) newGauge(values []float64) gauge {
	if len(values) == 0 {
		return gauge{scale: c.newDifferenceScale(), sign: 1}
	}
	if !c.movesByFactors(values) {
		return gauge{scale: c.newDifferenceScale(), origin: slices.Min(values), sign: 1}
	}
	scale := yardstick.Gauge()
	scale.Floor = max(leastFloor, math.Log(min(c.margin().Factor, maxFloorFactor)))
	if c.sign < 0 {
		scale = scale.Reversed()
	}
	return gauge{scale: scale, sign: c.sign, byFactors: true}
}

func (c *comparison) movesByFactors(values []float64) bool {
	positive := 0.0
	for _, value := range values {
		if c.sign*value > 0 {
			positive++
		}
	}
	return c.settings.RegressionMargin.AbsoluteDifference == 0 && positive >= mostlyPositive*float64(len(values))
}

func (c *comparison) newDifferenceScale() yardstick.Scale {
	verb := "rose"
	if c.sign < 0 {
		verb = "fell"
	}
	return yardstick.Scale{
		Floor: max(leastFloor, c.margin().AbsoluteDifference),
		Rise:  func(block yardstick.Level, usual float64) float64 { return block.Mean() - usual },
		Say: func(mean, usual float64) string {
			if mean <= usual {
				return verb
			}
			return verb + " by more than " + quantity.Format(mean-usual, c.unit)
		},
	}
}

// toReading stays small enough for sums, also after a division by zero.
func (g gauge) toReading(value float64) float64 {
	return min(max(0, (value-g.origin)*g.sign), math.MaxFloat32)
}

func (g gauge) toReadings(s yardstick.Series) yardstick.Series {
	s.Points = slices.Clone(s.Points)
	for i, p := range s.Points {
		s.Points[i].Sum = g.toReading(p.Sum)
	}
	return s
}
