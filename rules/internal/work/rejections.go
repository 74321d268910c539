package work

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/counting"
	"github.com/bakewatch/bakewatch/rules/quantity"
	"github.com/bakewatch/bakewatch/rules/threshold"
)

const (
	// surgeShare is how many of the answers that are usually good must have become 4xx.
	surgeShare = 0.25
	// minLostShare is how far good answers must fall, as a share of the rise of 4xx. It leaves room for growing traffic.
	minLostShare = 0.7
)

// rejections finds 4xx that take the place of good answers. Those of a scanner come on top of them.
type rejections struct {
	usualRate, usualShare float64
	hasUsual              bool
	window                counting.Window
	surge                 answers // since it began
	lasted                time.Duration
	err                   error
}

// answers are counts of the version and of the whole service.
type answers struct{ version, versionRejected, service, serviceRejected, expected float64 }

func (a answers) plus(row []float64) answers {
	return answers{a.version + row[0], a.versionRejected + row[1], a.service + row[2], a.serviceRejected + row[3], a.expected + row[4]}
}

// learn leaves out the worst third of the minutes, because the version may have been live before it was announced.
func (r *rejections) learn(request rules.BaselineRequest, results []rules.QueryResult, all rates, excluded []rules.TimeRange) {
	var counts []float64
	for i, result := range results {
		count, _, err := threshold.ReadCount(result, "4xx")
		at := request.From.Add(time.Duration(i) * request.Step)
		if r.err = cmp.Or(r.err, result.Err); err == nil && !(rules.TimeRange{From: at.Add(-request.Step), To: at}).OverlapsAny(excluded) {
			counts = append(counts, count)
		}
	}
	if slices.Sort(counts); len(counts) > 0 {
		r.usualRate = counts[len(counts)*2/3] / request.Step.Seconds()
	}
	r.usualShare = r.usualRate / mean(all.values)
	r.hasUsual = r.err == nil && r.usualShare < 1
}

func (e *evidence) addRejections(got []rules.QueryResult, version, service float64) {
	if len(got) <= serviceRejected {
		return
	}
	r := &e.rejections
	own, _, errOwn := threshold.ReadCount(got[versionRejected], "4xx")
	all, _, errAll := threshold.ReadCount(got[serviceRejected], "4xx")
	if r.err = cmp.Or(got[versionRejected].Err, got[serviceRejected].Err, errOwn, errAll); r.err != nil {
		return
	}
	row := []float64{version, min(own, version), service, min(max(own, all), service), e.expectedRate() * e.interval.Seconds()}
	r.surge, r.lasted = r.surge.plus(row), r.lasted+e.interval
	r.window.Add(e.at, rules.Duration(max(e.interval, min(time.Minute, e.patience/2))), row...)
	var recent answers
	r.window.ForEachRow(row, func() { recent = recent.plus(row) })
	if recent.versionRejected < r.surgeLevel()*recent.version || r.surge.versionRejected == 0 {
		r.surge, r.lasted = answers{}, 0
	}
}

func (r *rejections) surgeLevel() float64 { return r.usualShare + surgeShare*(1-r.usualShare) }

// displaced returns how many good answers of the version have become 4xx.
func (r *rejections) displaced() float64 {
	a := r.surge
	if a.version == 0 {
		return 0
	}
	// When users leave, the same 4xx are a larger share.
	usual := max(r.usualShare, r.usualRate*r.lasted.Seconds()/a.service)
	others := a.service - a.version
	hasControl := others >= max(minExpectedToBreach, a.version)
	if hasControl { // a canary's losses would hide in the usual ups and downs, but a scanner hits all versions
		usual = max(usual, (a.serviceRejected-a.versionRejected)/others)
	}
	excess, lost := a.versionRejected-usual*a.version, (1-r.usualShare)*a.expected-(a.service-a.serviceRejected)
	// The expected requests are a lower bound, and may be far below the real ones. Losing half of even those is enough.
	enough := min(minLostShare*excess, max(minExpectedToBreach, (1-r.usualShare)*a.expected/2))
	if excess < max(surgeShare*(1-usual)*a.version, 4*math.Sqrt(usual*a.version)) || !hasControl && lost < enough {
		return 0
	}
	return excess
}

func (e *evidence) withRejections(result rules.Evaluation) rules.Evaluation {
	r := &e.rejections
	if r.err != nil {
		result.Reason += " Its 4xx are unknown. " + rules.DescribeQueryError(r.err)
		return result
	}
	displaced := r.displaced()
	if displaced < minExpectedToDoubt || result.Verdict == rules.VerdictBreached || e.removesTraffic || !e.habit.isKnown {
		return result
	}
	result.Verdict, result.Sign, result.ShownQueryNumber = rules.VerdictInconclusive, rules.SignDoubt, 1+versionRejected
	result.Reason = fmt.Sprintf("%s of requests get a 4xx instead of a good answer (%s of %s). Usual: %s.",
		quantity.Format(r.surge.versionRejected/r.surge.version, quantity.UnitRatio), formatCount(r.surge.versionRejected), formatCount(r.surge.version),
		quantity.Format(r.usualShare, quantity.UnitRatio))
	if displaced < minExpectedToBreach || r.lasted < e.patience {
		return result
	}
	if result.Verdict, result.Sign = rules.VerdictBreached, ""; !e.settings.IsRaised {
		result.LimitPower(rules.PowerAsk, "A 4xx may be the client's fault.")
	}
	return result
}
