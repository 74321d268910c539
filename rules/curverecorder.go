package rules

import (
	"cmp"
	"math"
	"slices"
	"time"
)

// MaxCurvePoints keeps the points of a curve within about 1 KiB.
const MaxCurvePoints = 63

// CurveRecorder turns the successive evaluations of a rule of any kind into a Curve. The zero value is ready to use.
type CurveRecorder struct {
	// Some rules have two measures and report the graver one: restarts as a count or as a rate, slow requests by the plan's
	// cutoff or by the usual one. They must not share a line.
	current, other   *Curve
	figures          figureCurves
	verifiesRollback bool
	// targetFrom is set if the version that was rolled back has no curve, as when it never served.
	targetFrom time.Time
}

// NewCurveRecorderAfterRollback continues the curve of the version that was rolled back, which may be nil.
func NewCurveRecorderAfterRollback(c *Curve, rollbackEndedAt time.Time) CurveRecorder {
	if c.EndsAt().IsZero() {
		return CurveRecorder{targetFrom: rollbackEndedAt}
	}
	c = c.withEvaluation(Evaluation{EvaluatedInstant: rollbackEndedAt}) // nothing is measured during a rollback
	if c != nil {
		c.TargetFrom = rollbackEndedAt
	}
	return CurveRecorder{current: c, verifiesRollback: true}
}

// Curve returns the curve of what the last reason speaks of, or nil if nothing was measured yet.
func (r *CurveRecorder) Curve() *Curve {
	c := cmp.Or(r.figures.shown(), r.current)
	if c == nil || r.targetFrom.IsZero() {
		return c
	}
	ofTarget := *c
	ofTarget.TargetFrom = r.targetFrom
	return &ofTarget
}

// Record adds an evaluation. One without a value is a gap. It replaces those of the same or a later instant.
func (r *CurveRecorder) Record(e Evaluation) {
	e.MeasuredValue, e.Limit = finiteOrNil(e.ShownValue()), finiteOrNil(e.Limit)
	if !r.verifiesRollback {
		r.figures.record(e)
	} else if r.current != nil && r.current.Title != "" {
		e = e.ofFigure(r.current.Title)
	}
	gap := Evaluation{EvaluatedInstant: e.EvaluatedInstant}
	switch {
	case e.MeasuredValue == nil, r.current == nil:
	case r.verifiesRollback:
		if e.Unit != r.current.Unit && *e.MeasuredValue != 0 { // zero is the same in every unit
			e = gap
		}
	case !r.current.hasMeasureOf(e):
		if r.current, r.other = r.other, r.current.withEvaluation(gap); !r.current.hasMeasureOf(e) {
			r.current = nil
		}
	}
	r.current = r.current.withEvaluation(e)
}

func (c *Curve) hasMeasureOf(e Evaluation) bool {
	return c != nil && c.Unit == e.Unit && (c.Limit == nil) == (e.Limit == nil)
}

// withEvaluation returns a longer copy of the curve. A curve begins with a value.
func (c *Curve) withEvaluation(e Evaluation) *Curve {
	next := Curve{From: e.EvaluatedInstant}
	if c != nil && e.EvaluatedInstant.After(c.From) {
		next = *c
	} else if e.MeasuredValue == nil {
		return nil
	}
	var control, eValue *float64
	if e.MeasuredValue != nil {
		next.LastValue = *e.MeasuredValue
		if next.TargetFrom.IsZero() { // the limit for a recovery isn't always the plan's
			next.Unit, next.Limit = e.Unit, e.Limit
			next.IsLimitMinimum = e.IsLimitMinimum
			control = next.noteComparisons(e)
		}
	}
	if e.SequentialTest != nil {
		eValue = &e.SequentialTest.EValue
	}
	point := CurvePoint{float32(e.EvaluatedInstant.Sub(next.From).Seconds()), toCurveNumber(e.MeasuredValue), toCurveNumber(control), toCurveNumber(eValue)}
	points := next.Points.appendTo(make([]CurvePoint, 0, MaxCurvePoints+1))
	earlier, _ := slices.BinarySearchFunc(points, point, func(a, b CurvePoint) int { return cmp.Compare(a.Seconds, b.Seconds) })
	if points = append(points[:earlier], point); len(points) > MaxCurvePoints {
		points = deleteLeastVisiblePoint(points)
	}
	next.Points = PackCurvePoints(points)
	return &next
}

// noteComparisons notes the usual level, and returns the level of the first other control group that ever had one.
func (c *Curve) noteComparisons(e Evaluation) (control *float64) {
	for _, with := range e.Comparisons {
		switch {
		case with.ControlKind == "", with.MissingReason != "", with.ControlTotalEvents == 0, with.Unit != e.Unit && cmp.Or(with.Unit, "ratio") != e.Unit:
		case with.ControlKind == ControlBeforeDeployment:
			c.UsualLevel = finiteOrNil(new(with.ControlLevelOrLimit))
		case c.ControlKind == "", c.ControlKind == with.ControlKind:
			c.ControlKind, control = with.ControlKind, new(with.ControlLevelOrLimit)
		}
	}
	return control
}

// finiteOrNil returns a number that JSON can encode, so that a curve never keeps a decision out of the journal.
func finiteOrNil(number *float64) *float64 {
	switch {
	case number == nil, math.IsNaN(*number):
		return nil
	case math.IsInf(*number, 0):
		return new(math.Copysign(math.MaxFloat64, *number))
	}
	return number
}
