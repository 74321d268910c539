package routes

import (
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// Figures returns those of the parts that Describe names, or soon may. The findings are sorted.
func Figures(all []Finding) (figures []rules.Figure) {
	worse := carriers(all)
	if len(worse) > 0 {
		subject := worse[0].figure()
		subject.IsSubject = true
		figures = append(figures, subject)
	}
	for _, f := range all[:min(len(all), maxNamed)] {
		isSubject := len(worse) > 0 && f.part == worse[0].part
		if !isSubject && f.part.isAboveNull() {
			figures = append(figures, f.figure())
		}
	}
	return figures
}

// VerifiedFigures returns those of the parts that Verify waits for, once they have had requests.
func (s *Split) VerifiedFigures() (figures []rules.Figure) {
	if !s.IsActive() {
		return nil
	}
	for _, p := range s.parts {
		if p.counts(0).Total > 0 {
			figures = append(figures, Finding{split: s, part: p}.figure())
		}
	}
	return figures
}

func (f Finding) figure() rules.Figure {
	if took := f.part.took; took.IsKnown() {
		return rules.Figure{Title: f.Name() + ": mean latency", Value: took.Mean(), Unit: string(quantity.UnitSeconds)}
	}
	counted := "failed requests"
	if f.split.isHistogram() {
		counted = "requests over " + guard.FormatEdge(f.split.edges[f.part.edge])
	}
	comparisons := f.Narrow(rules.Evaluation{}).Comparisons
	return rules.Figure{Title: f.Name() + ": " + counted, Value: f.shownCounts(0).BadShare(), Unit: string(quantity.UnitRatio), Comparisons: comparisons}
}
