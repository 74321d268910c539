package rules

import (
	"bytes"
	"reflect"
	"slices"

	"github.com/bakewatch/bakewatch/rules/internal/packed"
)

// PackedEvaluations are evaluations that are kept for long and seldom read. Those of a healthy watch take a third of the
// memory. They never change, and the zero value is nil.
type PackedEvaluations struct {
	bytes    []byte
	unpacked []Evaluation // if bytes can't hold them
}

// PackEvaluations loses nothing: if an evaluation has more than visitUsualFields knows, all stay as they are.
func PackEvaluations(evaluations []Evaluation) PackedEvaluations {
	c := packed.NewEncoder(make([]byte, 0, 1024))
	visitVerdicts(&c, &evaluations)
	visitUsualFields(&c, evaluations)
	if p := (PackedEvaluations{bytes: slices.Clone(c.Bytes())}); len(evaluations) > 0 && reflect.DeepEqual(p.Unpack(), evaluations) {
		return p
	}
	return PackedEvaluations{unpacked: evaluations}
}

// Unpack returns the evaluations, which must not be changed.
func (p PackedEvaluations) Unpack() (evaluations []Evaluation) {
	if p.bytes == nil {
		return p.unpacked
	}
	c := packed.NewDecoder(p.bytes)
	visitVerdicts(&c, &evaluations)
	visitUsualFields(&c, evaluations)
	return evaluations
}

// HasSameVerdictsAs reports whether the same rules have the same verdicts, without unpacking.
func (p PackedEvaluations) HasSameVerdictsAs(others []Evaluation) bool {
	if p.bytes == nil {
		return slices.EqualFunc(p.unpacked, others, func(a, b Evaluation) bool { return a.RuleName == b.RuleName && a.Verdict == b.Verdict })
	}
	c := packed.NewEncoder(make([]byte, 0, 64))
	visitVerdicts(&c, &others)
	return bytes.HasPrefix(p.bytes, c.Bytes())
}

func visitVerdicts(c *packed.Codec, evaluations *[]Evaluation) {
	for i := range packed.Length(c, evaluations) {
		packed.Text(c, &(*evaluations)[i].RuleName)
		packed.Number(c, &(*evaluations)[i].Verdict)
	}
}

func visitUsualFields(c *packed.Codec, evaluations []Evaluation) {
	for i := range evaluations {
		e := &evaluations[i]
		packed.Text(c, &e.Reason, &e.Unit, (*string)(&e.Sign))
		packed.Time(c, &e.EvaluatedInstant)
		packed.Number(c, &e.BadEvents, &e.GoodEvents, &e.TotalEvents)
		packed.Number(c, &e.MaxPower)
		packed.Number(c, &e.Window)
		packed.Number(c, &e.BakeEndVerdictIfInconclusive)
		packed.Number(c, &e.ShownQueryNumber)
		packed.Bool(c, &e.IsProvenHealthy, &e.IsLimitMinimum)
		if packed.IsSet(c, &e.MeasuredValue) {
			packed.Number(c, e.MeasuredValue)
		}
		if packed.IsSet(c, &e.Limit) {
			packed.Number(c, e.Limit)
		}
		if packed.IsSet(c, &e.Startup) {
			packed.Number(c, &e.Startup.CleanInARow)
		}
		if packed.IsSet(c, &e.SequentialTest) {
			packed.Number(c, &e.SequentialTest.EValue, &e.SequentialTest.RequiredEValue)
			packed.Text(c, &e.SequentialTest.OnHoldReason)
		}
		for j := range packed.Length(c, &e.Comparisons) {
			with := &e.Comparisons[j]
			packed.Text(c, (*string)(&with.ControlKind), &with.Unit, &with.MissingReason)
			packed.Number(c, &with.ControlBadEvents, &with.ControlTotalEvents, &with.ControlLevelOrLimit)
		}
	}
}
