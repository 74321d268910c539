package plot

import (
	"html/template"
	"math"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// HasEvidence reports whether the rule is a statistical test that has begun.
func (p Plot) HasEvidence() bool { return len(p.evidenceLine()) > 0 }

// EvidenceSVG draws the evidence that the version is worse: a logarithmic strip on the plot's time axis. It is empty if
// there is none.
func (p Plot) EvidenceSVG() template.HTML {
	const height, top, floor = 56, 4, 55
	evidence := p.evidenceLine()
	if len(evidence) == 0 {
		return ""
	}
	end := evidence.last()
	odds := rules.FormatEValue(end.y) + " to 1"
	c := newCanvas("plot evidence", height, "Evidence that "+p.version+" is worse: "+odds)
	scale := newScale(0, max(6, 2*math.Log10(max(1, p.requiredEValue))), floor, top)
	toY := func(eValue float64) float64 { return scale(math.Log10(max(1, eValue))) }
	c.drawHorizontal("axis", floor)
	p.axis.drawMarkLines(c, toY(p.requiredEValue), floor)
	c.drawPaths(toY, path{"new", evidence})
	c.drawDot("now", point{end.x, toY(end.y)}, 2.5)
	if y := toY(p.requiredEValue); p.requiredEValue > 0 {
		c.drawHorizontal("limit", y)
		c.placeAlong(label{class: "limit-text", text: rules.FormatEValue(p.requiredEValue) + " is enough", point: point{0, y - 5}}, 0, floor)
	}
	c.placeNear(label{class: "value", text: odds, point: point{end.x, toY(end.y) + 5}, dx: 10}, 1, floor)
	return c.finish()
}

func (p Plot) evidenceLine() line {
	return p.lineOf(func(at rules.CurvePoint) float32 { return at.EValue })
}

// findRequiredEValue returns 0 if it isn't known. After a rollback, only the ruling is about the watched version.
func findRequiredEValue(w watcher.WatchView, e rules.Evaluation) float64 {
	if w.RollbackDecision != nil && w.Ruling != nil {
		for _, ruled := range w.Ruling.Evaluations {
			if ruled.RuleName == e.RuleName {
				e = ruled
			}
		}
	}
	if e.SequentialTest == nil {
		return 0
	}
	return e.SequentialTest.RequiredEValue
}
