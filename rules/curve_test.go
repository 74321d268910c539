package rules_test

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/bakewatch/bakewatch/rules"
)

func measuredAt(step int, value float64, unit string) rules.Evaluation {
	return rules.Evaluation{EvaluatedInstant: time.Unix(int64(15*step), 0).UTC(), MeasuredValue: &value, Unit: unit}
}

func TestCurveIsBoundedImmutableStorableAndEndsAtTheLastValue(t *testing.T) {
	number := rapid.OneOf(rapid.Float64(), rapid.SampledFrom([]float64{0, math.NaN(), math.Inf(1), -math.MaxFloat64}))
	rapid.Check(t, func(t *rapid.T) {
		var r rules.CurveRecorder
		var shared *rules.Curve
		var sharedText string
		step := 0
		for i := range rapid.IntRange(1, 200).Draw(t, "evaluations") {
			step += rapid.IntRange(-1, 9).Draw(t, "steps")
			e := measuredAt(step, number.Draw(t, "value"), "ratio")
			other := number.Draw(t, "other")
			e.Limit, e.SequentialTest = &other, &rules.SequentialTest{EValue: other}
			e.Comparisons = []rules.ComparisonResult{{ControlKind: rules.ControlBeforeDeployment, ControlTotalEvents: 1, ControlLevelOrLimit: other}}
			r.Record(e)
			if c := r.Curve(); math.Abs(*e.MeasuredValue) <= math.MaxFloat64 && (c.LastValue != *e.MeasuredValue || !c.EndsAt().Equal(e.EvaluatedInstant) || len(c.Points.Unpack()) > rules.MaxCurvePoints) {
				t.Fatalf("%+v", c)
			}
			if i%50 == 0 {
				shared, sharedText = r.Curve(), fmt.Sprint(r.Curve())
			}
		}
		var read *rules.Curve
		if text, err := json.Marshal(r.Curve()); err != nil || json.Unmarshal(text, &read) != nil || !read.EndsAt().Equal(r.Curve().EndsAt()) {
			t.Fatalf("%v: %s", err, text)
		}
		if fmt.Sprint(shared) != sharedText {
			t.Fatal("a curve has changed")
		}
	})
}

func TestPackingPointsLosesNothing(t *testing.T) {
	number := rapid.OneOf(rapid.Float32(), rapid.SampledFrom([]float32{0, 1, 0.1, 15.1, 255, 256, 1 << 24, 1<<24 + 2, float32(math.Copysign(0, -1)), float32(math.NaN())}))
	point := rapid.Custom(func(t *rapid.T) rules.CurvePoint {
		return rules.CurvePoint{Seconds: number.Draw(t, "seconds"), Value: number.Draw(t, "value"), ControlLevel: number.Draw(t, "control"), EValue: number.Draw(t, "e-value")}
	})
	rapid.Check(t, func(t *rapid.T) {
		points := rapid.SliceOfN(point, 0, 2*rules.MaxCurvePoints).Draw(t, "points")
		if got := rules.PackCurvePoints(points).Unpack(); fmt.Sprint(got) != fmt.Sprint(points) {
			t.Fatal(got)
		}
	})
}

func TestCurveOfADayKeepsItsSpikeAndItsGap(t *testing.T) {
	var r rules.CurveRecorder
	for step := range 24 * 240 {
		value := math.Sin(float64(step))
		if step == 1000 {
			value = 3
		} else if step/100 == 30 {
			value = math.NaN()
		}
		r.Record(measuredAt(step, value, ""))
	}
	points := r.Curve().Points.Unpack()
	gap := slices.IndexFunc(points, func(p rules.CurvePoint) bool { return math.IsNaN(float64(p.Value)) })
	if gap < 0 || points[gap+1].Seconds-points[gap-1].Seconds > 3600 || !slices.ContainsFunc(points, func(p rules.CurvePoint) bool { return p.Value == 3 }) {
		t.Error(points)
	}
}

func TestTwoMeasuresOfARuleNeverShareALine(t *testing.T) {
	var r rules.CurveRecorder
	for step, unit := range []string{"per pod-second", "", "per pod-second"} {
		r.Record(measuredAt(step, float64(step), unit))
	}
	if text, _ := json.Marshal(r.Curve().Points); string(text) != "[[0,0],[15],[30,2]]" {
		t.Errorf("%s", text)
	}
}

func TestCurveIsTheTargetsIfTheBadVersionNeverServed(t *testing.T) {
	measured := measuredAt(1, 0.196, "seconds")
	endedAt := measured.EvaluatedInstant.Add(-time.Second)
	r := rules.NewCurveRecorderAfterRollback(nil, endedAt)
	r.Record(measured)
	if c := r.Curve(); !c.TargetFrom.Equal(endedAt) || c.Unit != "seconds" {
		t.Errorf("got %+v", *c)
	}
}
