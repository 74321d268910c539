package rules

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// usualEvaluations has what healthy watches have.
var usualEvaluations = rapid.SliceOfN(rapid.Custom(func(t *rapid.T) Evaluation {
	number := func() float64 { return rapid.Float64().Draw(t, "number") }
	text := func() string { return string(rapid.SliceOf(rapid.Byte()).Draw(t, "text")) }
	isTrue := func() bool { return rapid.Bool().Draw(t, "bool") }
	small := func() uint8 { return rapid.Uint8Max(2).Draw(t, "small") }
	e := Evaluation{
		RuleName: "ab"[small():], Verdict: Verdict(small()), MaxPower: Power(small()), Reason: text(), Unit: text(),
		BadEvents: number(), GoodEvents: number(), TotalEvents: number(), Window: Duration(time.Hour) * Duration(small()),
		BakeEndVerdictIfInconclusive: Verdict(small()), IsProvenHealthy: isTrue(), IsLimitMinimum: isTrue(), ShownQueryNumber: small(),
		MeasuredValue: rapid.Ptr(rapid.Float64(), true).Draw(t, "value"), Limit: rapid.Ptr(rapid.Float64(), true).Draw(t, "limit"),
	}
	if isTrue() {
		e.EvaluatedInstant = time.UnixMilli(rapid.Int64Range(0, 1<<42).Draw(t, "instant")).UTC()
		e.SequentialTest, e.Startup = &SequentialTest{number(), text(), number()}, &StartupRecord{CleanInARow: int(small())}
	}
	for range small() {
		e.Comparisons = append(e.Comparisons, ComparisonResult{ControlGroupKind(text()), number(), number(), number(), text(), text(), false})
	}
	return e
}), 1, 3)

func TestUsualEvaluationsArePacked(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		if PackEvaluations(usualEvaluations.Draw(t, "evaluations")).unpacked != nil {
			t.Fatal("they stay unpacked")
		}
	})
}

func TestPackingEvaluationsLosesNothing(t *testing.T) {
	for name, change := range map[string]func(*Evaluation){
		"usual":       func(*Evaluation) {},
		"a cause":     func(e *Evaluation) { e.Attribution.Cause = CauseDependency },
		"a query":     func(e *Evaluation) { e.PromQL = NewQueryText("up") },
		"nanoseconds": func(e *Evaluation) { e.EvaluatedInstant = e.EvaluatedInstant.Add(1) },
		"cold start":  func(e *Evaluation) { e.Startup = &StartupRecord{ColdSharesByMinute: []float64{0.1}} },
	} {
		t.Run(name, rapid.MakeCheck(func(t *rapid.T) {
			own := usualEvaluations.Draw(t, "own")
			change(&own[0])
			p := PackEvaluations(own)
			if got := p.Unpack(); !reflect.DeepEqual(got, own) {
				t.Fatalf("got %+v", got)
			}
			for _, others := range [][]Evaluation{nil, own, own[:1], slices.Concat(own, own), usualEvaluations.Draw(t, "others")} {
				want := slices.EqualFunc(own, others, func(a, b Evaluation) bool { return a.RuleName == b.RuleName && a.Verdict == b.Verdict })
				if p.HasSameVerdictsAs(others) != want {
					t.Fatalf("want %v for %+v", want, others)
				}
			}
		}))
	}
}
