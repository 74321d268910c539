package plot

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/bakewatch/bakewatch/internal/week"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

func TestCrowdedWeekMarksEveryReleaseAndNamesTheBadOne(t *testing.T) {
	chart := week.NewChart("p99 latency", deployedAt)
	chart.Unit, chart.Values[3], chart.Values[4] = quantity.UnitSeconds, 0.7, 0.25
	for i := range 20 {
		chart.Releases = append(chart.Releases, week.Release{At: chart.EndOfStep(1000 + i), Version: fmt.Sprint("1.", i), Icon: "passed"})
	}
	chart.Releases[9] = week.Release{At: chart.EndOfStep(1009), Version: "<b>", Icon: "back", IsBad: true}
	svg := string(WeekSVG(chart, time.UTC))
	for text, want := range map[string]int{"<a ": 20, `href="#back"`: 1, ">&lt;b&gt;</text>": 1, "<b>": 0, ">600ms<": 1, ">250ms<": 1, "NaN": 0} {
		if got := strings.Count(svg, text); got != want {
			t.Errorf("%s is there %d times", text, got)
		}
	}
}

func TestScaleHasTwoOrThreeLevelsWithinTheCurves(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		high := math.Pow(10, rapid.Float64Range(-6, 12).Draw(t, "exponent"))
		unit := rapid.SampledFrom([]quantity.Unit{quantity.UnitRatio, quantity.UnitBytes, quantity.UnitPerPodSecond}).Draw(t, "unit")
		if levels := scaleLevels(0, high, 0, unit); len(levels) < 2 || levels[0] <= 0 || levels[len(levels)-1] > 1.001*high {
			t.Fatal(levels)
		}
	})
}

func TestWatchsPlotHasAScaleAndTheHourBefore(t *testing.T) {
	p := newExamples()["asked"]
	p.curve.Before = rules.PackCurvePoints([]rules.CurvePoint{{Seconds: -3000}, {Seconds: -60}})
	for _, text := range []string{">2%<", ">4%<", ">hour before<"} {
		if !strings.Contains(string(p.SVG(Large)), text) {
			t.Error("it lacks", text)
		}
	}
	if hour, half := p.axis.x(minute(-60)), p.axis.x(minute(-30)); hour != 0 || half != shareOfHourBefore/2 {
		t.Error(hour, half)
	}
}
