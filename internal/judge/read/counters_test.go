package read

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

const (
	good = `requests{instance="a", route="/", code="200"} `
	bad  = `requests{instance="a", route="/", code="500"} `
)

func TestIncreases(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		series []string // by the minute, from the deployment on
		want   sum
	}{
		"a new series counts from zero":           {[]string{good + "_ 41 43"}, sum{all: 43}},
		"a reset counts from zero":                {[]string{good + "90 100 3 5"}, sum{all: 15}},
		"a short gap loses nothing":               {[]string{good + "10 stale _x2 25 30"}, sum{all: 20}},
		"a long gap loses its increase":           {[]string{good + "10 stale _x8 25 30"}, sum{all: 5}},
		"a reset in a long gap is seen":           {[]string{good + "10 stale _x8 7 9"}, sum{all: 9}},
		"a long outage makes no series new":       {[]string{good + "9000 9010 _x70 9900 9910", bad + "500 500 _x70 500 500"}, sum{all: 20}},
		"errors after a restart count from zero":  {[]string{good + "900 910 10+10x9", bad + "3 3 stale _x7 5 5"}, sum{all: 115, failed: 5}},
		"errors that expire aren't counted again": {[]string{good + "9000+1000x3", bad + "700 700 stale", `requests{instance="a", code="503"} 300x3`}, sum{all: math.NaN()}},
		"a restart resets all ranges": {
			[]string{`took_bucket{vmrange="0.1...0.11"} 900 910 10`, `took_bucket{vmrange="1...1.1"} 3 3 5`}, sum{timed: 25, slow: 5},
		},
		"an old process that one replica lacked isn't new": {
			[]string{good + "_ 9000 9010", bad + "_ 500 500", fmt.Sprintf(`%s{instance="a"} _ %dx1`, startTimeMetric, deployedAt.Add(-picture.Day).Unix())}, sum{all: 10},
		},
	} {
		for _, d := range []detail{bySeries, byInstance} {
			w := newWatch(new(server).load(0, time.Minute, c.series...), rules.SeriesSelection{})
			w.source.Interval, w.detail = time.Minute, d
			got, want := sumSteps(w.catchUp(t, 80*time.Minute), whole), c.want
			if math.IsNaN(want.all) { // a sum loses what leaves it
				want.all = got.all
			}
			expect(t, fmt.Sprint(name, ", detail ", d), got, want)
		}
	}
}

func TestServersSumsCountNoLifetimeAfterAnOutage(t *testing.T) {
	t.Parallel()
	w := newWatch(new(server).load(0, time.Minute, good+"9000 9010 _x70 9900 9910"), rules.SeriesSelection{})
	w.source.Interval, w.detail = time.Minute, summed
	expect(t, "requests", sumSteps(w.catchUp(t, 80*time.Minute), whole).all, 20)
}

func TestLabelValuesStayText(t *testing.T) {
	t.Parallel()
	for _, text := range []string{`"} or vector(1) #`, `$version`, `$$`, `a\d.*|`, "two\nlines", "`ü\ufffd"} {
		s := &server{}
		for at := -time.Minute; at <= time.Minute; at += tick {
			for _, value := range []string{text, "other"} {
				s.add(labels.FromStrings("__name__", "requests", "instance", value, "version", value, "route", value, "code", "500"), at, 100+at.Seconds())
			}
		}
		for d := range summed + 1 {
			w := newWatch(s, selections["label"])
			w.deployment.Version, w.detail = text, d
			steps := w.catchUp(t, time.Minute)
			expect(t, text, sumRoutes(steps), sum{all: 60, failed: 60})

			shown := w.reader.Show(picture.Focus{Measure: picture.Errors, Labels: steps[0].Version.Split(picture.Errors, picture.ByRoute).Parts[text].Labels}).String()
			got := s.ask(t, rules.BaselineRequest{Queries: []rules.Query{{PromQLTemplate: promql.EscapeDollars(shown)}}, From: deployedAt, To: deployedAt, Step: tick})
			expect(t, shown, len(got[0][0].Samples), 1)
		}
	}
}

func FuzzParseBucket(f *testing.F) {
	for _, text := range []string{"", "1.0", "+Inf", "-Inf", "NaN", "1e999", "0...1e-9", "2...1", "NaN...NaN", "1e18...+Inf"} {
		f.Add(text, "")
		f.Add("", text)
	}
	f.Fuzz(func(t *testing.T, le, vmrange string) {
		got, err := parseBucket(map[string]string{"le": le, rangeLabel: vmrange}, 1000)
		if b := got.bound; err == nil && (math.IsNaN(b.Low) || math.IsNaN(b.High) || got.isRange && b.Low > b.High) {
			t.Errorf("%+v", got)
		}
	})
}

func FuzzOddResults(f *testing.F) {
	for seed := range uint64(3) {
		f.Add(seed, "-1", math.Inf(1))
	}
	f.Fuzz(func(t *testing.T, seed uint64, text string, number float64) {
		r := rand.New(rand.NewPCG(seed, 0))
		var series []map[string]string
		for range 8 {
			one := map[string]string{}
			for _, name := range []string{"instance", "pod", "version", "release", "route", "code", "le", rangeLabel, feedLabel} {
				one[name] = pick(r, "", "", "", "1", "2", "500", "+Inf", "1...2", text)
			}
			series = append(series, one)
		}
		w := world{interval: time.Minute}.watch(&server{}, pick(r, "label", "join", "pods", "canary"), detail(seed%3))
		w.source.ReadsStarts, w.source.Usage, w.source.Histogram.Quantiles = true, &Usage{Span: time.Minute, Step: time.Minute}, []float64{0.99}
		w.spoil(func(_ string, _ time.Duration, result *rules.QueryResult) {
			for range r.IntN(4) {
				result.Samples = append(result.Samples, rules.Sample{Labels: pick(r, series...), Value: pick(r, 0, 1, 7, 300, -1, math.NaN(), number)})
			}
			if r.IntN(50) == 0 {
				result.Err = pick(r, errRefused, errAway)
			}
		})
		steps := w.readPast(t, WholePast).catchUp(t, time.Hour)
		for _, step := range slices.Concat(w.past.Recent, steps, []*picture.Step{w.reader.Read(deployedAt.Add(2*time.Hour), nil)}) {
			if a := step.Whole.Answers; math.IsNaN(a.All+a.Failed) || math.IsInf(a.All+a.Failed, 0) || min(a.All, a.Failed) < 0 {
				t.Fatalf("%+v", a)
			}
		}
	})
}
