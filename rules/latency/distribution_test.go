package latency_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/histogram"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/promtest"
	"github.com/bakewatch/bakewatch/rules/latency"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// calls are the requests of a route in each minute, by their duration in seconds.
type calls map[float64]float64

type traffic map[string]calls

// An exporter stores the counters of one route.
type exporter func(t *testing.T, s *promtest.InProcessServer, labels string, second float64, c calls)

func (c calls) within(edge float64) (count, sum float64) {
	for seconds, n := range c {
		if seconds <= edge {
			count, sum = count+n, sum+n*seconds
		}
	}
	return count, sum
}

func summaryWith(changeSum func(sum float64) float64) exporter {
	return func(t *testing.T, s *promtest.InProcessServer, labels string, second float64, c calls) {
		count, sum := c.within(math.Inf(1))
		s.AddSamples(t, "d_count{"+labels+"}", promtest.Sample{SecondsAfterDeployment: second, Value: count})
		s.AddSamples(t, "d_sum{"+labels+"}", promtest.Sample{SecondsAfterDeployment: second, Value: changeSum(sum)})
	}
}

var summary = summaryWith(math.Abs)

func classic(edges ...float64) exporter {
	return func(t *testing.T, s *promtest.InProcessServer, labels string, second float64, c calls) {
		summary(t, s, labels, second, c)
		for _, edge := range slices.Concat(edges, []float64{math.Inf(1)}) {
			count, _ := c.within(edge)
			s.AddSamples(t, fmt.Sprintf(`d_bucket{%s,le="%v"}`, labels, edge), promtest.Sample{SecondsAfterDeployment: second, Value: count})
		}
	}
}

func ranges(t *testing.T, s *promtest.InProcessServer, labels string, second float64, c calls) {
	summary(t, s, labels, second, c)
	for seconds, count := range c {
		i := math.Ceil(18 * math.Log10(seconds))
		series := fmt.Sprintf(`d_bucket{%s,vmrange="%.3e...%.3e"}`, labels, math.Pow(10, (i-1)/18), math.Pow(10, i/18))
		s.AddSamples(t, series, promtest.Sample{SecondsAfterDeployment: second, Value: count})
	}
}

func native(t *testing.T, s *promtest.InProcessServer, labels string, second float64, c calls) {
	h := &histogram.FloatHistogram{PositiveSpans: []histogram.Span{{Offset: -8, Length: 16}}, PositiveBuckets: make([]float64, 16)}
	h.Count, h.Sum = c.within(math.Inf(1))
	for seconds, count := range c {
		h.PositiveBuckets[8+int(math.Ceil(math.Log2(seconds)))] += count
	}
	s.AddHistogramSample(t, "d{"+labels+"}", second, h)
}

// release has 25 minutes of version 1, and 12 of version 2.
type release struct {
	before, after, control traffic
	old, changed           exporter
	slowMinutes            int // then version 2 is like version 1; 0: never
	max                    string
	isRaised               bool
}

func (r release) store(t *testing.T, server *promtest.InProcessServer) {
	counters := map[string]calls{}
	serve := func(version string, minute int, export exporter, now traffic) {
		for route, c := range now {
			labels := fmt.Sprintf("version=%q,path=%q", version, route)
			if counters[labels] == nil {
				counters[labels] = calls{}
			}
			for seconds, count := range c {
				counters[labels][seconds] += count
			}
			export(t, server, labels, float64(60*minute-1), counters[labels])
		}
	}
	if r.changed == nil {
		r.changed = r.old
	}
	for minute := -25; minute <= 0; minute++ {
		serve("1", minute, r.old, r.before)
	}
	for minute := 1; minute <= 12; minute++ {
		serve("1", minute, r.old, r.control)
		if serve("2", minute, r.changed, r.after); minute == r.slowMinutes {
			r.after = r.before
		}
	}
}

// judge returns the last evaluation, and the most power of any breach.
func (r release) judge(t *testing.T) (last rules.Evaluation, power rules.Power) {
	server, setting := promtest.NewInProcessServer(t), promtest.NewRuleSettings("latency")
	r.store(t, server)
	setting.SeriesSelection = rules.SeriesSelection{VersionLabel: "version", RouteLabels: []string{"path"}}
	setting.EvaluationInterval, setting.WarmUpDuration, setting.BakeDuration = rules.Duration(time.Minute), rules.Duration(4*time.Minute), rules.Duration(30*time.Minute)
	setting.IsRaised = r.isRaised
	o, d := &latency.Options{HistogramSelector: "d", Quantile: 0.99}, rules.Deployment{Version: "2", OccurredAt: promtest.DeploymentTime}
	if r.max != "" {
		o.MaxLatencyAtQuantile = quantity.MustParse(r.max)
	}
	if r.control != nil {
		d.PreviousVersion, d.Strategy = "1", rules.StrategyCanary
	}
	rule := promtest.BuildRule(t, o, setting)
	evidence := rule.NewEvidence(d)
	server.AnswerBaselineRequests(t, evidence, d.OccurredAt.Add(-24*time.Minute))
	queries := append(rule.Queries(d), evidence.(interface{ FurtherQueries() []rules.Query }).FurtherQueries()...)
	for minute := 1.0; minute <= 12; minute++ {
		at := promtest.TimeAfterDeployment(60 * minute)
		all := []rules.Evaluation{evidence.AddQueryResultsAndEvaluate(at, server.RunQueries(t, at, queries))}
		rules.CombineTestsAndMarkBreaches(all, 0)
		if last = all[0]; last.Verdict == rules.VerdictBreached {
			power = max(power, last.MaxPower)
		}
	}
	return last, power
}

func TestTheWholeDistributionIsJudged(t *testing.T) {
	const none, ask, auto = rules.PowerNone, rules.PowerAsk, rules.PowerAuto
	buckets := classic(0.05, 0.1, 0.5, 1, 2.5, 60)
	withReports := func(seconds, report float64) traffic { return traffic{"/": {seconds: 970, report: 30}} }
	withExports := func(n float64) traffic { return traffic{"/": {0.03: 900}, "/export": {0.8: n}} }
	usual, slow, slowTail := withReports(0.03, 2), withReports(0.6, 2), traffic{"/": {0.03: 700, 9: 300}}
	for name, test := range map[string]struct {
		release
		want rules.Power
		why  string
	}{
		"a clearly slower middle":        {release{old: buckets, after: slow}, auto, "Most requests take over 500ms, usually under 50ms. Requests take 642ms, up from 89"},
		"a small shift asks":             {release{old: summary, after: withReports(0.08, 2)}, ask, "138ms, up from"},
		"a cache takes the fast ones":    {release{old: summary, after: traffic{"/": {0.03: 170, 2: 30}}}, ask, ""},
		"more reports, without routes":   {release{old: classic(0.05, 60), before: traffic{"": usual["/"]}, after: traffic{"": {0.03: 970, 2: 200}}}, ask, ""},
		"a control lets it roll back":    {release{old: buckets, after: withReports(0.08, 2), control: usual}, auto, "1, same minutes: 89"},
		"so does a raised rule":          {release{old: summary, after: withReports(0.08, 2), isRaised: true}, auto, ""},
		"the control is as slow":         {release{old: buckets, after: slow, control: slow}, none, ""},
		"a cold start":                   {release{old: summary, after: slow, slowMinutes: 5}, none, "only the mean is judged"},
		"reports hide it from the mean":  {release{old: buckets, before: withReports(0.03, 50), after: withReports(0.2, 50)}, auto, "over 100ms, usually under 50ms"},
		"requests only cross an edge":    {release{old: buckets, before: withReports(0.049, 2), after: withReports(0.051, 2)}, none, ""},
		"a slow route is called more":    {release{old: buckets, before: withExports(30), after: withExports(2000)}, none, ""},
		"a slow route is new":            {release{old: buckets, after: traffic{"/": usual["/"], "/new": {0.8: 900}}}, none, ""},
		"renamed routes ask at most":     {release{old: summary, after: traffic{"/v2": slow["/"]}, control: usual}, ask, ""},
		"all are in the first bucket":    {release{old: classic(5, 10), after: slow}, auto, "642ms, up from"},
		"all are beyond the last bucket": {release{old: classic(0.001), after: usual}, none, "longer than the histogram's last bucket"},
		"the tail's edge is gone":        {release{old: buckets, changed: classic(0.05, 60), after: withReports(0.03, 20)}, auto, "can't compare at 2.5s"},
		"no edge is left for the tail":   {release{old: buckets, changed: classic(0.02), after: usual}, none, "Can't compare"},
		"a bucket is added at max":       {release{old: buckets, changed: classic(1.5, 2.5), after: usual, max: "1.5s"}, none, "take longer than 2.5s"},
		"the sum is not a number":        {release{old: summary, changed: summaryWith(func(float64) float64 { return math.NaN() }), after: usual}, none, "the mean isn't judged"},
		"the sum falls":                  {release{old: summary, changed: summaryWith(func(s float64) float64 { return 1e6 - s }), after: usual}, none, "the mean isn't judged"},
		"a native tail needs no max":     {release{old: native, after: slowTail}, auto, "30% of requests take longer than 2s"},
		"classic becomes native":         {release{old: buckets, changed: native, after: usual}, none, ""},
		"and slower":                     {release{old: buckets, changed: native, after: slow}, auto, "642ms, up from"},
		"native becomes classic":         {release{old: native, changed: buckets, after: usual}, none, ""},
		"a native middle":                {release{old: native, after: slow}, auto, "Most requests take over"},
		"a native mix of routes":         {release{old: native, before: withExports(30), after: withExports(2000)}, none, ""},
		"the tail of ranges":             {release{old: ranges, after: slowTail}, auto, "30% of requests take longer than 2.2s"},
		"the middle of ranges":           {release{old: ranges, after: slow}, auto, "Most requests take over 464ms"},
	} {
		t.Run(name, func(t *testing.T) {
			if test.before == nil {
				test.before = usual
			}
			last, power := test.judge(t)
			if power != test.want || !strings.Contains(last.Reason, test.why) {
				t.Errorf("%v, want %v: %s", power, test.want, last.Reason)
			}
			if passes := last.BakeEndVerdictIfInconclusive == rules.VerdictHealthy; passes != (power == none && !strings.Contains(test.why, "isn't judged")) {
				t.Errorf("passes: %v", passes)
			}
			if power == ask && last.MaxPowerReason == "" {
				t.Error("silence could roll back")
			}
		})
	}
}

// Axiom 11, for buckets that are added, removed or both.
func TestOtherBucketsNeverBreachAHealthyVersion(t *testing.T) {
	for seed := range uint64(10) {
		random := rand.New(rand.NewPCG(seed, 11))
		c, width := calls{}, 0.3+random.Float64()
		for z := -3.0; z < 4; z += 0.05 {
			c[0.1*math.Exp(width*z)] = math.Ceil(1000 * math.Exp(-z*z/2))
		}
		var old, changed []float64
		for z := 0.5; z < 4; z += 0.3 * random.Float64() {
			edge := 0.1 * math.Exp(width*z)
			if random.IntN(5) == 0 {
				old = append(old, edge)
			}
			if seed%2 == 0 || random.IntN(2) == 0 {
				changed = append(changed, edge)
			}
		}
		last, power := (release{before: traffic{"/": c}, after: traffic{"/": c}, old: classic(old...), changed: classic(changed...)}).judge(t)
		looksSlower := slices.ContainsFunc(last.Comparisons, func(c rules.ComparisonResult) bool {
			return c.MissingReason == "" && *last.MeasuredValue > 1.01*c.ControlLevelOrLimit
		})
		if power != rules.PowerNone || looksSlower {
			t.Errorf("from %.3f to %.3f: %s", old, changed, last.Reason)
		}
	}
}
