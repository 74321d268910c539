package plot

import (
	"math"

	"github.com/bakewatch/bakewatch/rules"
)

// drawReadings adds the values under the pointer, from left to right. CSS shows one at a time.
func (p Plot) drawReadings(c *canvas, floor float64) {
	const pixelsOfHeightPerReading = 6 // pages have many plots of medium size, and few large ones
	points := p.curve.ThinnedTo(int(c.height / pixelsOfHeightPerReading)).Points.Unpack()
	left := p.axis.x(p.axis.deployedAt)
	for i, at := range points {
		x := p.axis.x(p.curve.TimeOf(at))
		right := min(1, x+0.03)
		if i+1 < len(points) {
			right = (x + p.axis.x(p.curve.TimeOf(points[i+1]))) / 2
		}
		right = math.Round(right*1000) / 1000 // as it is written, so that no slit is left
		c.printf(`<g class="at"><rect x="%s" width="%s" height="%g"/>`, percent(left), percent(max(0, right-left)), floor)
		c.writeVertical("", x, markLineTop, floor)
		text := p.describePoint(at) // it slides along its line, and so reaches an edge only when the line does
		c.writeLabel(label{text: text, point: point{x, markBaseline}, dx: math.Round((0.5 - x) * estimateWidth(text, textSize)), anchor: anchorMiddle})
		c.printf("</g>")
		left = right
	}
}

// describePoint returns as much of "02:11  2.4.0: 4.1%  2.3.9: 0.3%" as fits.
func (p Plot) describePoint(at rules.CurvePoint) string {
	t, value, control := p.curve.TimeOf(at), widen(at.Value), widen(at.ControlLevel)
	when := p.axis.formatTime(t) + "  "
	if math.IsNaN(value) {
		return when + "no data"
	}
	named, compared := when+p.versionAt(p.axis.x(t))+": "+p.format(value), ""
	if !math.IsNaN(control) {
		compared = "  " + p.controlName + ": " + p.format(control)
	}
	for _, text := range []string{named + compared, named} {
		if estimateWidth(text, textSize) <= minWidth {
			return text
		}
	}
	return when + p.format(value)
}
