package plot

import (
	"html/template"
	"strings"
)

// Size is the height of a plot in pixels. Its width is that of its container.
type Size int

// The sizes. Small has no labels, and fits any width. The others need 328 pixels.
const (
	Small  Size = 40
	Medium Size = 150
	Large  Size = 240
)

// Heights in pixels.
const (
	rowHeight    = 22 // of the marks above the curves, and of the times below them
	markBaseline = 13
	markLineTop  = 18
	headroom     = 26 // for a label above the highest value
)

// SVG draws the plot. The dashboard's plot.css styles it.
func (p Plot) SVG(size Size) template.HTML {
	if size == Small {
		return p.smallSVG()
	}
	c, floor := newCanvas("plot", float64(size), p.Description()), float64(size-rowHeight)
	low, high := p.valueRange()
	top := rowHeight + headroom
	if size == Large { // it can spare a row for each label
		top += len(p.controlSpans()) * rowHeight
	}
	toY := newScale(low, high, floor, float64(top))
	scale := p.scaleLines(toY)
	c.drawScaleLines(scale)
	p.drawCurves(c, toY, markLineTop, floor)
	p.drawTimeLabels(c, floor)
	if p.curve.Limit != nil {
		c.placeAlong(label{class: "limit-text", text: p.LimitText, point: point{0, toY(*p.curve.Limit) - 5}}, rowHeight, floor)
	}
	if !p.HasCurve() {
		c.placeNear(label{class: "empty", text: "no data", point: point{0.6, floor - 20}, anchor: anchorMiddle}, rowHeight, floor)
		return c.finish()
	}
	p.drawCurveLabels(c, toY, floor)
	p.drawControlLabels(c, floor)
	c.drawScaleLabels(scale)
	p.drawReadings(c, floor)
	return c.finish()
}

// smallSVG has the limit at the same height in every plot, so that "near the limit" always looks the same.
func (p Plot) smallSVG() template.HTML {
	const points, top, limitY, floor = 20, 2, 12, float64(Small) - 1
	p.curve = *p.curve.ThinnedTo(points)
	c := newCanvas("plot small", float64(Small), p.Description())
	low, high := p.valueRange()
	toY := newScale(low, high, floor, limitY)
	if limit := p.curve.Limit; limit != nil {
		below, above := newScale(low, *limit, floor, limitY), newScale(*limit, max(high, *limit+(*limit-low)/3), limitY, top)
		toY = func(value float64) float64 {
			if value < *limit {
				return below(value)
			}
			return above(value)
		}
	}
	p.drawCurves(c, toY, 0, floor)
	if values := p.valueLine(); len(values) > 0 {
		c.drawDot("now", values.scaled(toY).last(), 2.5)
	}
	return c.finish()
}

func (p Plot) drawCurves(c *canvas, toY func(float64) float64, top, floor float64) {
	compared, _ := p.comparedLine()
	p.drawControlSpans(c, top, floor)
	c.drawHorizontal("axis", floor)
	c.drawPaths(toY, path{"over", p.areasBeyondLimit()}, path{"old", compared}, path{"span-level", p.controlLevels()}, path{"unmeasured", p.rollbackLine()}, path{"new", p.valueLine()})
	p.axis.drawMarkLines(c, top, floor)
	if p.curve.Limit != nil {
		c.drawHorizontal("limit", toY(*p.curve.Limit))
	}
}

func (a timeAxis) drawMarkLines(c *canvas, top, floor float64) {
	c.drawVertical("deployed", a.x(a.deployedAt), top, floor)
	if !a.rollbackAt.IsZero() {
		c.drawVertical("rollback", a.x(a.rollbackAt), top, floor)
	}
}

// drawTimeLabels places the most important ones first.
func (p Plot) drawTimeLabels(c *canvas, floor float64) {
	a := p.axis
	mark := func(text string, x float64, side anchor) label {
		return label{class: "mark", text: text, point: point{x, markBaseline}, anchor: side}
	}
	end := mark(a.endText, 1, anchorEnd)
	if a.endsAtDeadline {
		end.class = "mark end"
		c.drawVertical("deadline", 1, markLineTop, floor)
		c.placeFirstThatFits(end)
	}
	if x := a.x(a.rollbackAt); !a.rollbackAt.IsZero() {
		side := anchorMiddle
		if x < 0.5 { // leave room for "deployed"
			side = anchorStart
		}
		c.placeFirstThatFits(mark("rollback", x, side), mark("rollback", x, anchorEnd))
	}
	if a.endText != "" && !a.endsAtDeadline {
		c.placeFirstThatFits(end)
	}
	x := a.x(a.deployedAt)
	c.placeFirstThatFits(mark(p.version+" deployed", x, anchorMiddle), mark("deployed", x, anchorMiddle), mark("deployed", x, anchorEnd))
	if p.lineBefore() != nil {
		c.placeFirstThatFits(label{class: "tick", text: hourBeforeText, point: point{a.startX / 2, c.height - 5}, anchor: anchorMiddle})
	}
	a.drawTicks(c)
}

func (a timeAxis) drawTicks(c *canvas) {
	for _, t := range a.ticks() {
		c.placeFirstThatFits(label{class: "tick", text: a.formatTime(t), point: point{a.x(t), c.height - 5}, anchor: anchorMiddle})
	}
}

func (p Plot) drawCurveLabels(c *canvas, toY func(float64) float64, floor float64) {
	labelEnd := func(class string, end point, name string) {
		figure, unit, _ := strings.Cut(p.format(end.y), " ")
		text := " " + strings.TrimSpace(unit+" "+name)
		c.placeNear(label{class: class, figure: figure, text: text, point: point{end.x, toY(end.y) + 5}, dx: 10}, rowHeight, floor)
	}
	values := p.valueLine().scaled(toY)
	end := values.last()
	compared, name := p.comparedLine()
	if p.isAfterRollback(end.x) {
		compared = nil // its label would push that of the recovery above the limit
	}
	c.drawDot("now", end, 3.5)
	// Labels give way upwards, so the lower one goes first.
	isComparedLower := len(compared) > 0 && compared.last().y <= p.curve.LastValue
	if isComparedLower {
		labelEnd("value older", compared.last(), name)
	}
	labelEnd("value", point{end.x, p.curve.LastValue}, p.versionAt(end.x))
	if len(compared) > 0 && !isComparedLower {
		labelEnd("value older", compared.last(), name)
	}
	if rollback := p.rollbackLine(); rollback != nil && rollback[0][0].y != p.curve.LastValue {
		before := rollback[0][0]
		labelEnd("value older", point{max(before.x, p.axis.x(p.axis.rollbackAt)), before.y}, p.version)
	}
	if x := min(p.axis.x(p.axis.askedAt), end.x); !p.axis.askedAt.IsZero() {
		y := values.yAt(x)
		c.drawDot("event", point{x, y}, 4)
		asked := label{class: "event-text", text: "asked", point: point{x, y - 10}, anchor: anchorMiddle}
		c.placeAtLowestCost(asked.listPlacesAround(), max(rowHeight, y-36), min(floor, y+30)) // elsewhere it would name another time
	}
}
