package plot

import (
	"fmt"
	"math"
	"testing"

	"github.com/bakewatch/bakewatch/rules"
)

func TestScaleOfACountHasWholeNumbers(t *testing.T) {
	steady := func(value float64) func(float64) float64 { return func(float64) float64 { return value } }
	for name, c := range map[string]struct {
		rule  string
		value func(minute float64) float64
		limit *float64
		unit  string
		want  string
	}{
		"one instance":           {rule: rules.KindInstances, value: steady(1), want: "[1]"},
		"two pods":               {rule: rules.KindPods, value: steady(2), want: "[1 2]"},
		"a hundred pods":         {rule: rules.KindPods, value: steady(100), want: "[30 60 90]"},
		"no restart":             {rule: "crash", value: steady(0), want: "[1]"},
		"a restart":              {rule: "crash", value: func(m float64) float64 { return math.Floor(m / 8) }, want: "[1]"},
		"near a minimum":         {rule: "up", value: steady(20), limit: new(19.0), want: "[20]"},
		"a fraction is no count": {rule: "query", value: steady(0.95), want: "[0.3 0.6 0.9]"},
		"nor is zero of a half":  {rule: "query", value: steady(0), limit: new(0.5), want: "[0.2 0.4]"},
		"nor is a share of all":  {rule: "error-rate", value: steady(1), unit: "ratio", want: "[30% 60% 90%]"},
	} {
		w := newWatch(10, func(m float64) rules.Evaluation {
			return rules.Evaluation{RuleName: c.rule, MeasuredValue: new(c.value(m)), Limit: c.limit, IsLimitMinimum: c.rule == "up", Unit: c.unit}
		})
		p := OfWatch(w, minute(10))[0]
		low, high := p.valueRange()
		var labels []string
		for _, l := range p.scaleLines(newScale(low, high, 1000, 0)) {
			labels = append(labels, l.text)
		}
		if got := fmt.Sprint(labels); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
