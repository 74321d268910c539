package plot

import (
	"cmp"
	"html/template"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// Past is trouble as it really went, with what Bakewatch would have done about it. Its times are shown in UTC.
type Past struct {
	Title      string
	Curve      rules.Curve
	Period     rules.TimeRange
	DeployedAt time.Time
	// ActedAt is when Bakewatch would have acted. EndedAt is when the trouble really ended; zero: it didn't.
	ActedAt, EndedAt time.Time
	EndText          string // such as "you rolled back"
	// Shaded is the time that a rollback would have spared.
	Shaded rules.TimeRange
}

func (p Past) toPlot() Plot {
	return Plot{curve: p.Curve, axis: timeAxis{start: p.Period.From.UTC(), end: p.Period.To, deployedAt: p.DeployedAt}}
}

// HasCurve reports whether anything was measured.
func (p Past) HasCurve() bool { return p.toPlot().HasCurve() }

// SVG draws a plot of medium size. It needs a curve.
func (p Past) SVG() template.HTML {
	plot := p.toPlot()
	values, axis := plot.valueLine(), plot.axis
	worst := p.findWorst(values)
	c, floor := newCanvas("plot", float64(Medium), p.Title+": "+plot.format(worst.y)+" at worst"), float64(Medium-rowHeight)
	low, high := plot.valueRange()
	toY := newScale(low, high, floor, rowHeight+headroom)
	usual, _ := plot.comparedLine()
	scale := plot.scaleLines(toY)
	c.drawScaleLines(scale)
	c.drawHorizontal("axis", floor)
	c.drawPaths(toY, path{"over", p.shadedAreas(plot, low)}, path{"old", usual}, path{"new", values})
	p.drawMarks(c, axis, floor)

	// The right edge is after the trouble, so there is room for figures.
	c.placeNear(label{class: "value", text: "worst " + plot.format(worst.y), point: point{1, toY(worst.y) - 8}, anchor: anchorEnd}, markLineTop, floor)
	if level := p.Curve.UsualLevel; level != nil {
		c.placeAlong(label{class: "limit-text", text: "usual " + plot.format(*level), point: point{1, toY(*level) - 8}, anchor: anchorEnd}, rowHeight, floor)
	}
	acted := point{x: axis.x(p.ActedAt)}
	acted.y = toY(values.yAt(acted.x))
	c.drawDot("acted", acted, 4.5)
	c.placeNear(label{class: "acted-text", text: "Bakewatch", point: point{acted.x, acted.y - 11}, anchor: anchorMiddle}, markLineTop, floor)
	c.drawScaleLabels(scale)
	return c.finish()
}

// findWorst returns the point of the version's time that is farthest from the usual level or zero. Under a minimum, it is the lowest.
func (p Past) findWorst(values line) point {
	axis, points := p.toPlot().axis, slices.Concat(values...)
	from, to := axis.x(p.DeployedAt), axis.x(cmp.Or(p.EndedAt, p.Period.To))
	if own := slices.DeleteFunc(slices.Clone(points), func(at point) bool { return at.x < from || at.x > to }); len(own) > 0 {
		points = own
	}
	level := *cmp.Or(p.Curve.UsualLevel, new(0.0))
	if p.Curve.IsLimitMinimum {
		return slices.MinFunc(points, func(a, b point) int { return cmp.Compare(a.y, b.y) })
	}
	distance := func(at point) float64 { return max(at.y-level, level-at.y) }
	return slices.MaxFunc(points, func(a, b point) int { return cmp.Compare(distance(a), distance(b)) })
}

// shadedAreas lie between the curve and the usual level, or else the floor.
func (p Past) shadedAreas(plot Plot, floor float64) (areas line) {
	level := *cmp.Or(p.Curve.UsualLevel, &floor)
	for _, run := range plot.valueLine() {
		from, to := max(run[0].x, plot.axis.x(p.Shaded.From)), min(run[len(run)-1].x, plot.axis.x(p.Shaded.To))
		if from >= to {
			continue
		}
		inside := slices.DeleteFunc(slices.Clone(run), func(at point) bool { return at.x <= from || at.x >= to })
		areas = append(areas, slices.Concat([]point{{from, level}, {from, line{run}.yAt(from)}}, inside, []point{{to, line{run}.yAt(to)}, {to, level}}))
	}
	return areas
}

func (p Past) drawMarks(c *canvas, axis timeAxis, floor float64) {
	drawMark := func(at time.Time, text string) {
		mark := label{class: "mark", text: text, point: point{axis.x(at), markBaseline}, anchor: anchorMiddle}
		c.drawVertical("deployed", mark.x, markLineTop, floor)
		c.placeFirstThatFits(mark, mark.movedInside())
	}
	if !p.EndedAt.IsZero() {
		drawMark(p.EndedAt, p.EndText)
	}
	drawMark(p.DeployedAt, "deployed")
	axis.drawTicks(c)
}
