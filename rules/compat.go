package rules

import "slices"

// PackedEvaluations are evaluations that never change. The zero value is nil.
//
// Deprecated: They save no memory. Use []Evaluation, unless a released field has this type.
type PackedEvaluations struct{ evaluations []Evaluation }

// PackEvaluations keeps a shallow copy of the evaluations.
//
// Deprecated: See PackedEvaluations.
func PackEvaluations(evaluations []Evaluation) PackedEvaluations {
	return PackedEvaluations{slices.Clone(evaluations)}
}

// Unpack returns the evaluations, which must not be changed.
func (p PackedEvaluations) Unpack() []Evaluation { return p.evaluations }

// HasSameVerdictsAs reports whether the same rules have the same verdicts.
func (p PackedEvaluations) HasSameVerdictsAs(others []Evaluation) bool {
	return slices.EqualFunc(p.evaluations, others, func(a, b Evaluation) bool { return a.RuleName == b.RuleName && a.Verdict == b.Verdict })
}
