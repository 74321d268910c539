package report

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// A plot of text survives being pasted into any ticket, wiki or chat.
const plotColumns, plotRows = 60, 5

// eighths fill a cell from its bottom.
var eighths = []rune(" ▁▂▃▄▅▆▇█")

// textPlot has a value for each column; NaN: none was measured.
type textPlot struct {
	from, until time.Time
	values      [plotColumns]float64
	top         float64
}

// newTextPlot shows as much of the time before the deployment as a quarter of the watch. It is false without values above 0.
func newTextPlot(c *rules.Curve) (p textPlot, hasValues bool) {
	if c.EndsAt().IsZero() {
		return p, false
	}
	points := slices.Concat(c.Before.Unpack(), c.Points.Unpack())
	p.from, p.until = c.From, c.EndsAt()
	if len(c.Before.Unpack()) > 0 {
		p.from = c.From.Add(-p.until.Sub(c.From) / 4)
	}
	for i := range p.values {
		p.values[i] = valueAt(c, points, p.from.Add(p.until.Sub(p.from)*time.Duration(i+1)/plotColumns))
	}
	for _, point := range points { // a spike between two columns
		if i := p.columnOf(c.TimeOf(point)); i >= 0 && float64(point.Value) > p.values[i] {
			p.values[i] = float64(point.Value)
		}
	}
	for _, value := range p.values {
		if value > p.top && value < float64(rules.CurveInfinity) {
			p.top = value
		}
	}
	return p, p.top > 0 && p.until.After(p.from)
}

// valueAt draws a line between the points, as the other plots do.
func valueAt(c *rules.Curve, points []rules.CurvePoint, at time.Time) float64 {
	next := slices.IndexFunc(points, func(p rules.CurvePoint) bool { return !c.TimeOf(p).Before(at) })
	switch {
	case next < 0:
		return float64(points[len(points)-1].Value)
	case next == 0:
		return math.NaN()
	}
	a, b := points[next-1], points[next]
	part := at.Sub(c.TimeOf(a)).Seconds() / float64(b.Seconds-a.Seconds)
	return float64(a.Value) + part*float64(b.Value-a.Value)
}

// columnOf is -1 outside the plot.
func (p textPlot) columnOf(at time.Time) int {
	if at.Before(p.from) || at.After(p.until) || !p.until.After(p.from) {
		return -1
	}
	return min(plotColumns-1, int(at.Sub(p.from)*plotColumns/p.until.Sub(p.from)))
}

func (p textPlot) drawRow(row int) string {
	steps := float64(len(eighths) - 1)
	var cells []rune
	for _, value := range p.values {
		filled := steps * (plotRows*value/p.top - float64(plotRows-1-row))
		switch {
		case math.IsNaN(value):
			filled = 0
		case row == plotRows-1: // tells a low value from none
			filled = max(1, filled)
		}
		cells = append(cells, eighths[int(math.Round(min(steps, max(0, filled))))])
	}
	return string(cells)
}

// writePlot puts no text of users into the block of code.
func (r *Release) writePlot(m *MarkdownWriter, zone *time.Location) {
	p, hasValues := newTextPlot(r.curve)
	if !hasValues {
		return
	}
	m.WriteLine("\n## Plot\n\n%s\n\n```text", fmt.Sprintf("What rule %q measured%s.", phrase.Kind(r.rule), prefixIfAny(": ", r.curve.Title)))
	top := quantity.Format(p.top, quantity.Unit(r.curve.Unit))
	writeLine := func(label, line string) {
		m.WriteString(strings.TrimRight(fmt.Sprintf("%*s %s", len([]rune(top)), label, line), " ") + "\n")
	}
	labels := map[int]string{0: top, plotRows - 1: "0"}
	for row := range plotRows {
		writeLine(labels[row], "│"+p.drawRow(row))
	}
	first, last := p.from.In(zone).Format(time.TimeOnly), p.until.In(zone).Format(time.TimeOnly)
	writeLine("", fmt.Sprintf(" %-*s%s", plotColumns-len(last), first, last))
	for _, mark := range []Decision{{r.DeployedAt, "deployed"}, {r.DetectedAt, "detected"}, {r.DecidedAt, "decided"}} {
		if i := p.columnOf(mark.At); i >= 0 {
			writeLine("", strings.Repeat(" ", i+1)+"^ "+mark.Text)
		}
	}
	m.WriteString("```\n")
}

func prefixIfAny(prefix, text string) string {
	if text == "" {
		return ""
	}
	return prefix + text
}
