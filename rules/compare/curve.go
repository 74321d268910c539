package compare

import (
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eprocess"
)

const maxCurvePoints = 120

// curveBuilder keeps what a plot needs. When it is full, it merges every two points into one.
type curveBuilder struct {
	evaluations, merges int
	points              []curvePoint
}

type curvePoint struct {
	versionAndControlCounts
	eValue float64
}

func (p curvePoint) mergedWith(later curvePoint) curvePoint {
	return curvePoint{p.plus(later.versionAndControlCounts), later.eValue}
}

func (c *curveBuilder) addEvaluation(point curvePoint) {
	if c.evaluations>>c.merges == maxCurvePoints {
		for i := range maxCurvePoints / 2 {
			c.points[i] = c.points[2*i].mergedWith(c.points[2*i+1])
		}
		c.points, c.merges = c.points[:maxCurvePoints/2], c.merges+1
	}
	if i := c.evaluations >> c.merges; i < len(c.points) {
		c.points[i] = c.points[i].mergedWith(point)
	} else {
		c.points = append(c.points, point)
	}
	c.evaluations++
}

// Curve implements rules.Plottable.
func (e *evidence) Curve() rules.BadRatioCurve {
	curve := rules.BadRatioCurve{From: e.firstCountedAt, Step: rules.Duration(e.evaluationInterval() * time.Duration(1<<e.curve.merges)), Limit: roundToThreeDigits(e.shownNullShare)}
	hasControl := slices.ContainsFunc(e.curve.points, func(p curvePoint) bool { return p.firstControl.Total > 0 })
	for _, p := range e.curve.points {
		curve.NewVersionBadRatios = append(curve.NewVersionBadRatios, plottedShare(p.version))
		curve.EValues = append(curve.EValues, roundToThreeDigits(p.eValue))
		if hasControl {
			curve.ControlBadRatios = append(curve.ControlBadRatios, plottedShare(p.firstControl))
		}
	}
	return curve
}

// plottedShare is -1 where there were no events.
func plottedShare(c eprocess.Counts) float64 {
	if c.Total > 0 {
		return roundToThreeDigits(c.BadShare())
	}
	return -1
}

func roundToThreeDigits(v float64) float64 {
	if math.Abs(v) < 1e-300 || math.IsNaN(v) || math.IsInf(v, 0) {
		return 0
	}
	unit := math.Pow(10, math.Floor(math.Log10(math.Abs(v)))-2)
	return math.Round(v/unit) * unit
}
