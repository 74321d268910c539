package plot

import (
	"math"
	"strings"
	"time"

	"github.com/go-analyze/charts"
)

// The PNG and the area of its curves, in pixels. It is meant to be shown at half its size.
const (
	pngWidth, pngHeight                 = 1040, 480
	pngLeft, pngRight, pngTop, pngFloor = 120, 790, 130, 424
	pngLimitLabelHeight                 = 50
	pngRowHeight, pngMargin             = 30, 24
)

// maxPNGTitleLength is how many letters of ordinary width fit.
const maxPNGTitleLength = 56

// The colors of the light dashboard.
var (
	ink, paleInk = charts.ColorFromHex("15191c"), charts.ColorFromHex("4a545b")
	hairline     = charts.ColorFromHex("d3d9db")
	wash         = ink.WithAlpha(20)
	yellow       = charts.ColorFromHex("ffe05a")
)

// picture paints lines whose y is in pixels.
type picture struct{ *charts.Painter }

// PNG draws the plot for mails and chats. It shows only the past, because it is looked at when deadlines have moved on.
func (p Plot) PNG() ([]byte, error) {
	p.axis.end = later(p.curve.EndsAt(), p.axis.deployedAt.Add(time.Second))
	c := picture{charts.NewPainter(charts.PainterOptions{OutputFormat: charts.ChartOutputPNG, Width: pngWidth, Height: pngHeight})}
	c.FilledRect(0, 0, pngWidth, pngHeight, charts.ColorWhite, charts.ColorWhite, 0)
	c.write(shortenInTheMiddle(p.Title, maxPNGTitleLength), pngMargin, 48, anchorStart, 24, ink)
	low, high := p.valueRange()
	toY, fill := newScale(low, high, pngFloor, float64(pngTop+len(p.controlSpans())*pngRowHeight)), hairline
	if p.isPersonAsked {
		fill = yellow
	}
	for _, area := range p.areasBeyondLimit().scaled(toY) {
		c.FillArea(toPixels(append(area, area[0])...), fill)
	}
	for _, l := range p.scaleLines(toY) {
		c.stroke(line{{{0, l.y}, {1, l.y}}}, wash, 2)
		if p.curve.Limit == nil || math.Abs(toY(*p.curve.Limit)-l.y) > pngLimitLabelHeight {
			c.write(l.text, pngLeft-10, int(l.y)+8, anchorEnd, 17, paleInk)
		}
	}
	p.paintControls(c)
	p.paintTimeAxis(c)
	c.stroke(p.controlLevels().scaled(toY), paleInk, 6)
	if p.curve.Limit != nil {
		y := toY(*p.curve.Limit)
		c.DashedLineStroke(toPixels(point{0, y}, point{1, y}), paleInk, 2, []float64{4, 8})
		p.paintLimitLabel(c, y)
	}
	if p.HasCurve() {
		p.paintCurves(c, toY)
	}
	return c.Bytes()
}

// paintLimitLabel writes it into the left margin, where it covers no curve. The curve's label has the rest of the unit.
func (p Plot) paintLimitLabel(c picture, y float64) {
	figure, _, _ := strings.Cut(p.format(*p.curve.Limit), " ")
	c.write(p.nameLimit(), pngLeft-10, int(y)-18, anchorEnd, 17, paleInk)
	c.write(figure, pngLeft-10, int(y)+8, anchorEnd, 17, paleInk)
}

func (p Plot) paintTimeAxis(c picture) {
	x := p.axis.x(p.axis.deployedAt)
	c.stroke(line{{{0, pngFloor}, {1, pngFloor}}}, hairline, 2)
	top := float64(pngTop + (len(p.controlSpans())-1)*pngRowHeight) // below the labels of controls
	c.stroke(line{{{x, top}, {x, pngFloor}}}, paleInk, 2)
	c.write(p.version+" deployed", toPixelX(x), pngTop-40, anchorMiddle, 19, ink)
	if p.lineBefore() != nil {
		c.write(hourBeforeText, pngLeft, pngFloor+36, anchorStart, 17, paleInk)
	}
	for _, t := range p.axis.ticks() {
		c.write(p.axis.formatTime(t), toPixelX(p.axis.x(t)), pngFloor+36, anchorMiddle, 17, paleInk)
	}
	c.write(p.axis.end.In(p.axis.start.Location()).Format("MST"), pngWidth-pngMargin, pngFloor+36, anchorEnd, 17, paleInk)
}

// paintCurves writes their labels into the right margin, where they only have to avoid each other.
func (p Plot) paintCurves(c picture, toY func(float64) float64) {
	const labelX, labelHeight = pngRight + 20, 72
	labelEnd := func(value float64, name string, y, size float64, color charts.Color) {
		figure, unit, _ := strings.Cut(p.format(value), " ")
		c.write(figure, labelX, int(y), anchorStart, size, color)
		c.write(strings.TrimSpace(unit+" "+name), labelX, int(y)+28, anchorStart, 17, color)
	}
	values := p.valueLine().scaled(toY)
	end := values.last()
	y := min(end.y, pngFloor-28)
	if compared, name := p.comparedLine(); len(compared) > 0 {
		comparedY := min(toY(compared.last().y), pngFloor-28)
		if p.curve.LastValue >= compared.last().y {
			y = min(y, comparedY-labelHeight)
		} else {
			comparedY = min(comparedY, y-labelHeight)
		}
		c.stroke(compared.scaled(toY), paleInk, 2)
		labelEnd(compared.last().y, name, comparedY, 20, paleInk)
	}
	c.stroke(values, ink, 4.5)
	c.Dots(toPixels(end), ink, ink, 1, 6)
	labelEnd(p.curve.LastValue, p.versionAt(end.x), y, 30, ink)
}

func (c picture) stroke(l line, color charts.Color, width float64) {
	for _, run := range l {
		if len(run) == 1 {
			c.Dots(toPixels(run...), color, color, 1, width/2)
		} else {
			c.LineStroke(toPixels(run...), color, width)
		}
	}
}

func (c picture) write(text string, x, y int, side anchor, size float64, color charts.Color) {
	font := charts.FontStyle{Font: charts.GetDefaultFont(), FontSize: size, FontColor: color}
	c.Text(text, x-int(float64(side)*float64(c.MeasureText(text, 0, font).Width())), y, 0, font)
}

func toPixelX(x float64) int { return pngLeft + int(x*(pngRight-pngLeft)) }

func toPixels(points ...point) []charts.Point {
	placed := make([]charts.Point, len(points))
	for i, at := range points {
		placed[i] = charts.Point{X: toPixelX(at.x), Y: int(at.y)}
	}
	return placed
}
