package plot

import (
	"fmt"
	"html"
	"html/template"
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/week"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	iconSize = 16
	// maxIconRows has room for about 50 releases on a phone. The others get a dot.
	maxIconRows = 3
	// weekCurveHeight is what the curves of a Large plot get, less a row.
	weekCurveHeight = 148
)

// WeekSVG draws some days of a service for the dashboard, whose icons it uses.
func WeekSVG(chart week.Chart, in *time.Location) template.HTML {
	p := plotOfWeek(chart, in)
	marks, iconsBottom := placeReleases(chart.Releases, p.axis)
	floor := iconsBottom + weekCurveHeight
	if chart.HasOnlyReleases {
		floor = iconsBottom + rowHeight
	}
	c := &canvas{class: "plot week", role: "group", description: p.describeWeek(), height: floor + rowHeight}
	low, high := p.valueRange()
	toY := newScale(low, high, floor, iconsBottom+headroom)
	scale := p.scaleLines(toY)
	c.drawScaleLines(scale)
	c.drawHorizontal("axis", floor)
	byTime := func(a, b releaseMark) int { return a.At.Compare(b.At) } // the order of the tab key
	for _, m := range slices.SortedStableFunc(slices.Values(marks), byTime) {
		m.draw(c, p.axis, floor)
	}
	c.drawPaths(toY, path{"over", p.areasBeyondLimit()}, path{"new", p.valueLine()})
	if limit := chart.Limit; limit != nil {
		c.drawHorizontal("limit", toY(*limit))
		c.placeAlong(label{class: "limit-text", text: "limit " + p.format(*limit), point: point{0, toY(*limit) - 5}}, iconsBottom, floor)
	}
	c.drawScaleLabels(scale)
	if p.HasCurve() {
		last := label{class: "value", figure: p.format(p.curve.LastValue), point: p.valueLine().scaled(toY).last(), anchor: anchorEnd}
		c.drawDot("now", last.point, 3.5)
		last.y -= 10
		c.placeNear(last, iconsBottom, floor)
	}
	p.axis.drawDays(c, floor)
	for _, m := range marks {
		m.drawVersion(c)
	}
	return c.finish()
}

func plotOfWeek(chart week.Chart, in *time.Location) Plot {
	p := Plot{Title: chart.Title, curve: rules.Curve{From: chart.From, Unit: string(chart.Unit), Limit: chart.Limit}}
	p.axis = timeAxis{start: chart.From.In(in), end: chart.EndOfStep(len(chart.Values) - 1)}
	missing := float32(math.NaN())
	points := make([]rules.CurvePoint, len(chart.Values))
	for i, value := range chart.Values {
		seconds := chart.EndOfStep(i).Sub(chart.From).Seconds()
		points[i] = rules.CurvePoint{Seconds: float32(seconds), Value: min(float32(value), rules.CurveInfinity), ControlLevel: missing, EValue: missing}
		if !math.IsNaN(value) {
			p.curve.LastValue = value
		}
	}
	p.curve.Points = rules.PackCurvePoints(points)
	return p
}

func (p Plot) describeWeek() string {
	if !p.HasCurve() {
		return p.Title + ": no data"
	}
	highest := math.Inf(-1)
	for _, at := range slices.Concat(p.valueLine()...) {
		highest = max(highest, at.y)
	}
	return fmt.Sprintf("%s: last %s, at most %s", p.Title, p.format(p.curve.LastValue), p.format(highest))
}

// releaseMark is a line through the plot, below an icon if there is room for one.
type releaseMark struct {
	week.Release
	icon    box
	hasIcon bool
}

// placeReleases stacks icons that would touch on a phone. Bad releases choose first, and then the newest.
func placeReleases(releases []week.Release, axis timeAxis) (marks []releaseMark, bottom float64) {
	releases = slices.SortedStableFunc(slices.Values(releases), func(a, b week.Release) int { return b.At.Compare(a.At) })
	bad := slices.DeleteFunc(slices.Clone(releases), func(r week.Release) bool { return !r.IsBad })
	others := slices.DeleteFunc(slices.Clone(releases), func(r week.Release) bool { return r.IsBad })
	var taken []box
	for _, r := range slices.Concat(bad, others) {
		m := releaseMark{Release: r}
		for row := 0.0; row < maxIconRows && !m.hasIcon; row++ {
			m.icon = box{axis.x(r.At), -iconSize / 2, iconSize / 2, row * rowHeight, (row + 1) * rowHeight}
			m.hasIcon = !slices.ContainsFunc(taken, m.icon.touches)
		}
		if m.hasIcon {
			taken = append(taken, m.icon)
		}
		bottom = max(bottom, m.icon.bottom)
		marks = append(marks, m)
	}
	return marks, bottom
}

func (m releaseMark) draw(c *canvas, axis timeAxis, floor float64) {
	name := fmt.Sprintf("%s: %s, deployed %s", m.Version, m.Outcome, axis.formatTime(m.At))
	icon := html.EscapeString(m.Icon)
	c.printf(`<a class="release-mark %s" href="%s"><title>%s</title>`, icon, html.EscapeString(m.URL), html.EscapeString(name))
	c.writeVertical("", m.icon.x, m.icon.bottom, floor)
	c.faintLines = append(c.faintLines, []point{{m.icon.x, m.icon.bottom}, {m.icon.x, floor}})
	if m.hasIcon {
		place := fmt.Sprintf(`x="%s" y="%g" width="%d" height="%[3]d" transform="translate(%g 2)"`, percent(m.icon.x), m.icon.top, iconSize, m.icon.left)
		c.printf(`<rect %s/><use href="#%s" %[1]s/>`, place, icon)
		c.takenBoxes = append(c.takenBoxes, m.icon)
	} else {
		c.drawDot("", point{m.icon.x, m.icon.bottom + 4}, 3)
	}
	c.printf("</a>")
}

// drawVersion writes it beside the icon if there is room.
func (m releaseMark) drawVersion(c *canvas) {
	const distance = iconSize/2 + 4
	right := label{text: shortenVersion(m.Version), point: point{m.icon.x, m.icon.top + iconSize - 1}, dx: distance}
	left := right
	left.dx, left.anchor = -distance, anchorEnd
	if m.hasIcon {
		c.placeFirstThatFits(right, left)
	}
}

// drawDays has a tick at each midnight, and the day's name at noon.
func (a timeAxis) drawDays(c *canvas, floor float64) {
	const tickLength = 6
	year, month, date := a.start.Date()
	for midnight := time.Date(year, month, date, 0, 0, 0, 0, a.start.Location()); midnight.Before(a.end); midnight = midnight.AddDate(0, 0, 1) {
		if midnight.After(a.start) {
			c.drawVertical("axis", a.x(midnight), floor, floor+tickLength)
		}
		c.placeFirstThatFits(label{class: "tick", text: midnight.Format("Mon"), point: point{a.x(midnight.Add(day / 2)), c.height - 5}, anchor: anchorMiddle})
	}
}
