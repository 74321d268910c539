package plot

import (
	"fmt"
	"html"
	"html/template"
	"math"
	"strconv"
	"strings"
)

// canvas writes an SVG of any width. Only curves are stretched. The rest is placed in per cent, so text keeps its size. There
// is no inline style, so a strict CSP holds.
type canvas struct {
	strings.Builder
	class, role, description string
	height                   float64
	extraHeight              float64 // for labels that had no room
	lines                    line    // labels never cover them
	faintLines               line    // labels avoid them where they can
	takenBoxes               []box   // labels never touch them
}

func newCanvas(class string, height float64, description string) *canvas {
	return &canvas{class: class, role: "img", description: description, height: height}
}

func (c *canvas) printf(format string, args ...any) { fmt.Fprintf(&c.Builder, format, args...) }

func (c *canvas) finish() template.HTML {
	const layout = `<svg class="%s" width="100%%" height="%g" role="%s" aria-label="%s">%s</svg>`
	return template.HTML(fmt.Sprintf(layout, c.class, c.height+c.extraHeight, c.role, html.EscapeString(c.description), c.String()))
}

func (c *canvas) drawHorizontal(class string, y float64) {
	c.printf(`<line class="%s" x2="100%%" y1="%s" y2="%[2]s"/>`, class, pixels(y))
	c.lines = append(c.lines, []point{{0, y}, {1, y}})
}

func (c *canvas) drawVertical(class string, x, top, bottom float64) {
	c.writeVertical(class, x, top, bottom)
	c.lines = append(c.lines, []point{{x, top}, {x, bottom}})
}

// writeVertical is for a line that labels may cover.
func (c *canvas) writeVertical(class string, x, top, bottom float64) {
	c.printf(`<line class="%s" x1="%s" x2="%[2]s" y1="%s" y2="%g"/>`, class, percent(x), pixels(top), bottom)
}

func (c *canvas) drawDot(class string, at point, radius float64) {
	c.printf(`<circle class="%s" cx="%s" cy="%s" r="%g"/>`, class, percent(at.x), pixels(at.y), radius)
	c.takenBoxes = append(c.takenBoxes, box{at.x, -radius / 2, radius / 2, at.y - radius, at.y + radius})
}

// path is a line with its CSS class.
type path struct {
	class string
	line  line
}

func (c *canvas) drawPaths(toY func(float64) float64, paths ...path) {
	c.printf(`<svg viewBox="0 0 1000 %g" height="%[1]g" preserveAspectRatio="none">`, c.height)
	for _, p := range paths {
		if len(p.line) == 0 {
			continue
		}
		c.printf(`<path class="%s" d="`, p.class)
		for _, run := range p.line.scaled(toY) {
			if len(run) == 1 {
				run = append(run, run[0]) // round caps make it a dot
			}
			separator := "M"
			for _, at := range run {
				c.printf("%s%.0f %s", separator, at.x*1000, pixels(at.y))
				separator = " "
			}
			c.lines = append(c.lines, run)
		}
		c.printf(`"/>`)
	}
	c.printf("</svg>")
}

func pixels(y float64) string { return strconv.FormatFloat(math.Round(y*10)/10, 'f', -1, 64) }

func percent(x float64) string { return pixels(x*100) + "%" }
