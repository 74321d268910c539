package plot

import (
	"math"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

var deployedAt = time.Date(2026, 3, 3, 2, 5, 0, 0, time.UTC)

func minute(m float64) time.Time { return deployedAt.Add(time.Duration(m * float64(time.Minute))) }

// record evaluates four times a minute, and returns the last evaluation with its curve.
func record(r rules.CurveRecorder, from, to float64, evaluate func(m float64) rules.Evaluation) []rules.Evaluation {
	var e rules.Evaluation
	for m := from + 0.25; m <= to; m += 0.25 {
		e = evaluate(m)
		e.EvaluatedInstant = minute(m)
		r.Record(e)
	}
	e.Curve = r.Curve()
	return []rules.Evaluation{e}
}

func failing(level float64) func(float64) rules.Evaluation {
	return func(m float64) rules.Evaluation {
		return rules.Evaluation{
			RuleName: "error-rate", Unit: "ratio", Limit: new(0.01), MeasuredValue: new(level * min(1, m/4) * (1 + math.Sin(2*m-20)/20)),
			SequentialTest: &rules.SequentialTest{EValue: math.Exp(m * (level - 0.01) * 30), RequiredEValue: 600},
			Comparisons: []rules.ComparisonResult{
				{ControlKind: rules.ControlPreviousVersion, ControlTotalEvents: 1000, ControlLevelOrLimit: 0.003 + math.Sin(3*m-30)/2000},
				{ControlKind: rules.ControlBeforeDeployment, ControlTotalEvents: 1000, ControlLevelOrLimit: 0.0028},
			},
		}
	}
}

func newWatch(minutes float64, evaluate func(float64) rules.Evaluation) watcher.WatchView {
	return watcher.WatchView{
		Version: "2.4.0", RollbackTarget: "2.3.9", OpenedAt: deployedAt, BakeEndsAt: minute(max(30, minutes)),
		Deployment: &rules.Deployment{PreviousVersion: "2.3.9"}, Evaluations: record(rules.CurveRecorder{}, 0, minutes, evaluate),
	}
}

func newExamples() map[string]Plot {
	asked := newWatch(10, failing(0.041))
	asked.Question = &watcher.QuestionView{AskedAt: minute(7), CurrentLevelDeadline: minute(22)}
	auto := asked
	auto.AutoRollbackExpectedAt, auto.Version = minute(10.2), "sha256:"+strings.Repeat("9fc7102d", 8)
	recovered := newWatch(10, failing(0.041))
	recovered.LastAskedAt, recovered.RollbackStartedAt, recovered.ClosedAt = minute(7), minute(10), minute(13)
	recovered.Evaluations = record(rules.NewCurveRecorderAfterRollback(recovered.Evaluations[0].Curve, minute(11)), 11, 13, func(m float64) rules.Evaluation {
		return rules.Evaluation{RuleName: "error-rate", Unit: "ratio", MeasuredValue: new(0.039 / m)}
	})
	examples := map[string]Plot{}
	for name, w := range map[string]watcher.WatchView{
		"asked": asked, "auto": auto, "recovered": recovered, "well": newWatch(12, failing(0.0031)), "day": newWatch(1440, failing(0.003)),
		"no data": newWatch(5, func(float64) rules.Evaluation { return rules.Evaluation{RuleName: "up", Limit: new(1.0)} }),
		"minimum": newWatch(20, func(m float64) rules.Evaluation {
			return rules.Evaluation{RuleName: "margin", Limit: new(-2.0), IsLimitMinimum: true, MeasuredValue: new(5 - m/2 + 0*math.Sqrt(math.Abs(m-6)-1))} // with a gap
		}),
		"no limit": newWatch(14, func(m float64) rules.Evaluation {
			return rules.Evaluation{RuleName: "crash", Unit: "per pod-second", MeasuredValue: new(math.Floor(m/4) / 3000)}
		}),
	} {
		examples[name] = OfWatch(w, w.Evaluations[0].EvaluatedInstant)[0]
	}
	return examples
}
