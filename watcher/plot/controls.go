package plot

import "cmp"

// minSpanWidth keeps a control of seconds visible in a bake of hours.
const minSpanWidth = 0.005

// span is the time in which a control ran.
type span struct {
	from, to        float64
	version, result string
	level           *float64 // nil: it isn't known in this plot's measure
}

func (p Plot) controlSpans() (spans []span) {
	if p.controls == nil {
		return nil
	}
	for _, run := range *p.controls {
		s := span{from: min(p.axis.x(run.StartedAt), 1-minSpanWidth), version: shortenVersion(run.Version), result: run.Label()}
		s.to = max(p.axis.x(cmp.Or(run.EndedAt, p.axis.present)), s.from+minSpanWidth)
		if run.Errors.Rule == p.ruleName && p.curve.Title == "" { // a title names a part, such as a route
			s.level = &run.Errors.Share
		}
		spans = append(spans, s)
	}
	return spans
}

// nameSpan returns "control 2.3.9: fine, 0.3%".
func (p Plot) nameSpan(s span) string {
	name := "control " + s.version + ": " + s.result
	if s.level != nil {
		name += ", " + p.format(*s.level)
	}
	return name
}

// controlLevels has a run for each control that was measured.
func (p Plot) controlLevels() (levels line) {
	for _, s := range p.controlSpans() {
		if s.level != nil {
			levels = append(levels, []point{{s.from, *s.level}, {s.to, *s.level}})
		}
	}
	return levels
}

func (p Plot) drawControlSpans(c *canvas, top, floor float64) {
	for _, s := range p.controlSpans() {
		c.printf(`<rect class="span" x="%s" width="%s" y="%g" height="%g"/>`, percent(s.from), percent(s.to-s.from), top, floor-top)
	}
}

func (p Plot) drawControlLabels(c *canvas, floor float64) {
	for _, s := range p.controlSpans() {
		c.placeNear(label{class: "span-text", text: p.nameSpan(s), point: point{(s.from + s.to) / 2, rowHeight + markBaseline}, anchor: anchorMiddle}, rowHeight, floor)
	}
}

// paintControls gives each label a row of its own above the curves, and its span reaches up to it.
func (p Plot) paintControls(c picture) {
	const size = 17
	for i, s := range p.controlSpans() {
		top := pngTop + (i-1)*pngRowHeight
		c.FilledRect(toPixelX(s.from), top, toPixelX(s.to), pngFloor, wash, wash, 0)
		x, side := s.to, anchorEnd
		if s.to < 0.5 {
			x, side = s.from, anchorStart
		}
		c.write(p.nameSpan(s), toPixelX(x), top+size+4, side, size, ink)
	}
}
