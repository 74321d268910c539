package compare

import (
	"slices"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/rules"
)

// describeFigures returns the symptom and what it is compared with. They count from the onset, if that is within the window.
func (e *evidence) describeFigures(result guard.Finding) (sentences []string) {
	trouble, hasOnset := e.findOnset(result)
	if hasOnset {
		result = e.narrowTo(trouble, result)
	}
	sentences = append(make([]string, 0, 8), "There were no "+e.TotalEventsNoun+".")
	if result.MeasuredValue != nil {
		sentences[0] = e.describeSymptom(*result.MeasuredValue, e.history.cutoff) + e.formatCounts(result.BadEvents+result.GoodEvents, result.TotalEvents) + "."
	}
	if hasOnset {
		sentences = append(sentences, course.DescribeOnset(e.lastResultAt.Add(-trouble.Span)))
	}
	for _, c := range result.Comparisons {
		isLimit := c.ControlKind == ""
		if c.MissingReason == "" && (!isLimit || !e.wouldLimitMislead(result)) {
			sentences = append(sentences, e.describeComparison(c)+".")
		}
	}
	return sentences
}

// findShareSinceOnset returns the share that describeFigures gives, or nil if that is of the whole window.
func (e *evidence) findShareSinceOnset(result guard.Finding) *float64 {
	trouble, hasOnset := e.findOnset(result)
	if !hasOnset {
		return nil
	}
	return e.narrowTo(trouble, result).MeasuredValue
}

// findOnset spares healthy versions the search.
func (e *evidence) findOnset(result guard.Finding) (course.SinceOnset, bool) {
	isHealthy := result.BadEvents <= result.TotalEvents*e.shownNullShare/2 && !e.breaksLimit()
	if !e.testsForHigherBadShare() || isHealthy {
		return course.SinceOnset{}, false
	}
	return course.InWindow(&e.window, e.armCount(), e.evaluationInterval())
}

// narrowTo returns the evaluation with the counts of the trouble. It leaves out a control that had no events then.
func (e *evidence) narrowTo(trouble course.SinceOnset, result guard.Finding) guard.Finding {
	version := trouble.Arms[versionArmIndex]
	result.BadEvents, result.TotalEvents, result.MeasuredValue = version.Sum, version.Count, new(version.Sum/version.Count)
	var comparisons []rules.ComparisonResult
	for _, c := range result.Comparisons {
		if i := slices.IndexFunc(e.controls, func(control queriedControl) bool { return control.kind == c.ControlKind }); i >= 0 {
			control := trouble.Arms[firstControlArmIndex+i]
			if control.Count == 0 {
				continue
			}
			c.ControlBadEvents, c.ControlTotalEvents, c.ControlLevelOrLimit = control.Sum, control.Count, control.Sum/control.Count
		}
		comparisons = append(comparisons, c)
	}
	result.Comparisons = comparisons
	return result
}
