package rules

import (
	"cmp"
	"encoding/json"
	"math"
	"slices"
	"strconv"
	"time"
)

// Curve is what a rule has measured during a watch, for people to look at. No decision depends on it. It is never changed, so
// goroutines may share it.
type Curve struct {
	// Title is that of a Figure; empty: the curve is of the evaluations' MeasuredValue.
	Title string    `json:"title,omitempty"`
	From  time.Time `json:"from"`
	// Points are evaluations, oldest first. Of a long watch, only those that give the curve its shape are left.
	Points PackedCurvePoints `json:"points"`
	// Before has the same measure before the deployment, if it is known. Its seconds are negative.
	Before PackedCurvePoints `json:"before,omitzero"`
	// LastValue is the last value that was measured, not rounded.
	LastValue float64 `json:"last"`
	// TargetFrom is when the points begin to be about the target of a rollback; zero: they don't.
	TargetFrom time.Time `json:"target_from,omitzero"`

	Unit           string           `json:"unit,omitempty"` // a quantity.Unit
	Limit          *float64         `json:"limit,omitempty"`
	IsLimitMinimum bool             `json:"is_min,omitempty"`
	UsualLevel     *float64         `json:"usual,omitempty"`   // before the deployment
	ControlKind    ControlGroupKind `json:"control,omitempty"` // of the points' ControlLevel
}

// CurvePoint is one evaluation, in little memory. What it lacks is NaN.
type CurvePoint struct {
	Seconds                     float32 // after Curve.From
	Value, ControlLevel, EValue float32
}

// TimeOf returns the instant of a point.
func (c *Curve) TimeOf(p CurvePoint) time.Time {
	return c.From.Add(time.Duration(float64(p.Seconds) * float64(time.Second)).Round(time.Millisecond))
}

// EndsAt returns the instant of the last point, or zero if there is no curve.
func (c *Curve) EndsAt() time.Time {
	if c == nil || c.Points.bytes == "" {
		return time.Time{}
	}
	return c.TimeOf(CurvePoint{Seconds: c.Points.lastSeconds})
}

// MarshalJSON writes an array of rounded numbers, with null for those that are missing, unless they are the last.
func (p CurvePoint) MarshalJSON() ([]byte, error) {
	text := strconv.AppendFloat([]byte("["), float64(p.Seconds), 'f', -1, 32)
	end, digits := len(text), [...]int{5, 3, 3}
	for i, number := range [...]float32{p.Value, p.ControlLevel, p.EValue} {
		if isMissing(number) {
			text = append(text, ",null"...)
			continue
		}
		text = strconv.AppendFloat(append(text, ','), float64(number), 'g', digits[i], 32)
		end = len(text)
	}
	return append(text[:end], ']'), nil
}

// UnmarshalJSON reads what MarshalJSON writes.
func (p *CurvePoint) UnmarshalJSON(text []byte) error {
	var numbers [4]*float64
	err := json.Unmarshal(text, &numbers)
	*p = CurvePoint{toCurveNumber(cmp.Or(numbers[0], new(0.0))), toCurveNumber(numbers[1]), toCurveNumber(numbers[2]), toCurveNumber(numbers[3])}
	return err
}

// CurveInfinity stands for itself and all larger numbers in a CurvePoint.
const CurveInfinity float32 = 1e38

func toCurveNumber(number *float64) float32 {
	if number == nil {
		return float32(math.NaN())
	}
	return float32(max(-float64(CurveInfinity), min(*number, float64(CurveInfinity))))
}

func isMissing(number float32) bool { return math.IsNaN(float64(number)) }

// ThinnedTo returns the curve with at most so many points. Its ends, its highest and its lowest value always stay.
func (c *Curve) ThinnedTo(count int) *Curve {
	thinned, points := *c, c.Points.Unpack()
	for len(points) > max(count, minCurvePoints) {
		points = deleteLeastVisiblePoint(points)
	}
	thinned.Points = PackCurvePoints(points)
	return &thinned
}

// minCurvePoints leaves room for the points that always stay, and for gaps between them.
const minCurvePoints = 8

// deleteLeastVisiblePoint deletes the point without which the smallest area of the plot changes (Visvalingam and Whyatt 1993).
// Unlike averages, this shows only values that were measured, and keeps a sudden change sharp at the end of a long bake.
func deleteLeastVisiblePoint(points []CurvePoint) []CurvePoint {
	lowest, highest := 0, 0
	for i, p := range points {
		if p.Value < points[lowest].Value {
			lowest = i
		}
		if p.Value > points[highest].Value {
			highest = i
		}
	}
	width, height := points[len(points)-1].Seconds, cmp.Or(points[highest].Value-points[lowest].Value, 1)
	least, leastArea := 1, float32(math.Inf(1))
	for i := 1; i < len(points)-1; i++ {
		if area := areaChangedWithout(points[i-1], points[i], points[i+1], width, height); area < leastArea && i != lowest && i != highest {
			least, leastArea = i, area
		}
	}
	return slices.Delete(points, least, least+1)
}

// areaChangedWithout returns the share of a plot of this size that changes if p is left out.
func areaChangedWithout(before, p, after CurvePoint, width, height float32) float32 {
	const narrowestVisibleGap = 0.005
	span, isBesideGap := (after.Seconds-before.Seconds)/width, isMissing(before.Value) || isMissing(after.Value)
	switch {
	case isMissing(p.Value) && isBesideGap:
		return 0
	case isMissing(p.Value) && span > narrowestVisibleGap:
		return math.MaxFloat32
	case isMissing(p.Value), isBesideGap:
		return span
	}
	onLine := before.Value + (after.Value-before.Value)*((p.Seconds-before.Seconds)/(after.Seconds-before.Seconds))
	offLine := max(p.Value-onLine, onLine-p.Value) / height
	return span * (offLine + span) // a straight stretch keeps some points too, for the control and the evidence
}
