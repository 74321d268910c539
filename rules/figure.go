package rules

import (
	"cmp"
	"slices"
)

// Figure is something that a rule measures besides Evaluation.MeasuredValue, such as one route's errors or the restarts of
// instances. It is only for plots: a reason may speak of it, and the plot must then show the same.
type Figure struct {
	// Title names it for people, and is the same in each evaluation: "POST /pay: failed requests".
	Title       string
	Value       float64
	Unit        string   // a quantity.Unit
	Limit       *float64 // a maximum; nil: it has none
	Comparisons []ComparisonResult
	// IsSubject means that the evaluation's reason begins with it.
	IsSubject bool
	// IsShownByDefault means that it says more than MeasuredValue, and is plotted while no figure is the subject.
	IsShownByDefault bool
}

// AddSubject adds the figure that the reason now begins with.
func (e *Evaluation) AddSubject(f Figure) {
	f.IsSubject = true
	e.Figures = slices.Insert(slices.Clip(e.Figures), 0, f)
}

// ShownValue is MeasuredValue as the reason gives it.
func (e Evaluation) ShownValue() *float64 {
	if e.MeasuredValue == nil {
		return nil
	}
	return cmp.Or(e.ValueSinceOnset, e.MeasuredValue)
}

// maxFigureCurves bounds the memory of a rule. A reason names up to three routes, and latency has a percentile and a mean.
const maxFigureCurves = 5

// figureCurves are those of the figures that a rule has measured last, newest first.
type figureCurves struct {
	curves  [maxFigureCurves]*Curve
	subject string // the title of the one that is shown; empty: none is
}

func (c *figureCurves) find(title string) int {
	return slices.IndexFunc(c.curves[:], func(curve *Curve) bool { return curve != nil && curve.Title == title })
}

// shown returns nil unless the last reason began with a figure.
func (c *figureCurves) shown() *Curve {
	if i := c.find(c.subject); i >= 0 {
		return c.curves[i]
	}
	return nil
}

// record keeps its subject through an evaluation that has measured nothing.
func (c *figureCurves) record(e Evaluation) {
	figures := slices.Clone(e.Figures)
	shown := slices.IndexFunc(figures, func(f Figure) bool { return f.IsSubject })
	if shown < 0 {
		shown = slices.IndexFunc(figures, func(f Figure) bool { return f.IsShownByDefault })
	}
	if shown >= 0 {
		figures[0], figures[shown] = figures[shown], figures[0]
		c.subject = figures[0].Title
	} else if e.MeasuredValue != nil {
		c.subject = ""
	}
	var next []*Curve
	for _, f := range figures {
		var curve *Curve
		if i := c.find(f.Title); i >= 0 {
			curve, c.curves[i] = c.curves[i], nil
		}
		if curve == nil && f.Value == 0 && !f.IsSubject { // most never leave zero, and need no memory
			continue
		}
		curve = curve.withEvaluation(e.ofFigure(f.Title))
		if curve != nil {
			curve.Title = f.Title
			next = append(next, curve)
		}
	}
	for _, unmeasured := range c.curves {
		if unmeasured != nil {
			next = append(next, unmeasured.withEvaluation(Evaluation{EvaluatedInstant: e.EvaluatedInstant}))
		}
	}
	c.curves = [maxFigureCurves]*Curve{}
	copy(c.curves[:], next)
}

// ofFigure returns the evaluation as if the rule measured only that figure. It is a gap if there is none.
func (e Evaluation) ofFigure(title string) Evaluation {
	own := Evaluation{EvaluatedInstant: e.EvaluatedInstant}
	if i := slices.IndexFunc(e.Figures, func(f Figure) bool { return f.Title == title }); i >= 0 {
		f := e.Figures[i]
		own.MeasuredValue, own.Unit, own.Comparisons, own.SequentialTest = finiteOrNil(&f.Value), f.Unit, f.Comparisons, e.SequentialTest
		own.Limit = f.Limit
	}
	return own
}
