package plot

import (
	"math"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/rules/quantity"
)

// maxScaleLines keeps the scale in the background.
const maxScaleLines = 3

// scaleLevels returns up to three round values above low, up to high. Only minStep makes them fewer than two.
func scaleLevels(low, high, minStep float64, unit quantity.Unit) (levels []float64) {
	written := sizeOfWrittenUnit(max(-low, high), unit)
	step := max(minStep, roundUp((high-low)/written/(maxScaleLines+1))*written)
	const slack = 1e-9 // of a step, for the rounding of floats
	first := math.Floor(low/step+slack) + 1
	for i := range maxScaleLines {
		if level := (first + float64(i)) * step; level <= high+slack*step {
			levels = append(levels, level)
		}
	}
	return levels
}

// roundUp returns the next larger number that is easy to read.
func roundUp(value float64) float64 {
	power := math.Pow(10, math.Floor(math.Log10(value)))
	for _, digit := range []float64{2, 3, 5} {
		if digit*power > value {
			return digit * power
		}
	}
	return 10 * power
}

// sizeOfWrittenUnit makes levels round as people read them: 200MiB, and not 200 million bytes.
func sizeOfWrittenUnit(value float64, unit quantity.Unit) float64 {
	const kibi, hour = 1024, 3600
	switch {
	case unit == quantity.UnitBytes && value >= kibi:
		return math.Pow(kibi, math.Floor(math.Log(value)/math.Log(kibi)))
	case unit == quantity.UnitPerPodSecond:
		return 1.0 / hour
	}
	return 1
}

// scaleLine is a level, in pixels from the top.
type scaleLine struct {
	y    float64
	text string
}

// scaleLines leaves out a level that reads like the one below it, or whose label would touch the limit's.
func (p Plot) scaleLines(toY func(float64) float64) (lines []scaleLine) {
	if !p.HasCurve() {
		return nil
	}
	low, high := p.valueRange()
	unit := quantity.Unit(p.curve.Unit)
	minStep := 0.0
	if p.isCount() {
		minStep = 1
	}
	below := ""
	for _, level := range scaleLevels(low, high, minStep, unit) {
		text, _, _ := strings.Cut(quantity.FormatLimit(level, unit), " ") // the curve's label has the rest of the unit
		isAtLimit := p.curve.Limit != nil && math.Abs(toY(*p.curve.Limit)-toY(level)) < textSize+3
		if text != below && !isAtLimit {
			lines = append(lines, scaleLine{toY(level), text})
		}
		below = text
	}
	return lines
}

// isCount goes by the values and the limit, because counts have no unit, and a query may count things too.
func (p Plot) isCount() bool {
	points := slices.Concat(p.valueLine()...)
	if p.curve.Limit != nil {
		points = append(points, point{y: *p.curve.Limit})
	}
	hasFraction := slices.ContainsFunc(points, func(at point) bool { return at.y != math.Trunc(at.y) })
	return quantity.Unit(p.curve.Unit) == quantity.UnitNone && !hasFraction
}

// drawScaleLines comes before the curves, so that they lie on top.
func (c *canvas) drawScaleLines(lines []scaleLine) {
	for _, l := range lines {
		c.printf(`<line class="scale" x2="100%%" y1="%s" y2="%[1]s"/>`, pixels(l.y))
		c.faintLines = append(c.faintLines, []point{{0, l.y}, {1, l.y}})
	}
}

// drawScaleLabels writes each figure on its line: at an edge, or else wherever it is free.
func (c *canvas) drawScaleLabels(lines []scaleLine) {
	for _, l := range lines {
		left := label{class: "scale-text", text: l.text, point: point{0, l.y - 5}}
		right := left
		right.x, right.anchor = 1, anchorEnd
		labels := []label{left, right}
		for _, p := range left.listSlidPlaces(0, 0) {
			labels = append(labels, p.label)
		}
		c.placeFirstThatFits(labels...)
	}
}
