package latency_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/errorrate"
	"github.com/bakewatch/bakewatch/rules/internal/promtest"
	"github.com/bakewatch/bakewatch/rules/latency"
)

// startingPod serves 5 requests a second. Its bad ones both fail and are slow. Times are minutes after the deployment.
type startingPod struct{ from, to, coldFor, coldShare, share float64 }

func (p startingPod) store(t *testing.T, s *promtest.InProcessServer, name int, random *rand.Rand, hasBuckets bool) {
	version, series := "1", map[string][]promtest.Sample{}
	if p.from >= 0 {
		version = "2"
	}
	var bad, all float64
	for at := p.from + 0.25; at <= p.to; at += 0.25 {
		share := 0.002 + p.share
		if at <= p.from+p.coldFor {
			share += p.coldShare
		}
		for range 75 {
			all, bad = all+1, bad+math.Floor(random.Float64()+share)
		}
		values := map[string]float64{"failed{": bad, "d_count{": all, "d_sum{": 0.05*all + 0.75*bad}
		if hasBuckets {
			values[`d_bucket{le="0.1",`], values[`d_bucket{le="1.0",`], values[`d_bucket{le="+Inf",`] = all-bad, all, all
		}
		for metric, value := range values {
			series[metric] = append(series[metric], promtest.Sample{SecondsAfterDeployment: 60 * at, Value: value})
		}
	}
	for metric, samples := range series {
		end := promtest.Sample{SecondsAfterDeployment: 60*p.to + 15, Value: promtest.StaleMarker}
		s.AddSamples(t, fmt.Sprintf(`%sinstance="%d",version=%q}`, metric, name, version), append(samples, end)...)
	}
}

// judgeStarts returns the minutes of the question and the rollback; 0: never.
func judgeStarts(t *testing.T, measure string, pods []startingPod, minutes float64, seed uint64) (question, rollback float64, last rules.Evaluation) {
	s, random := promtest.NewInProcessServer(t), rand.New(rand.NewPCG(seed, 1))
	for i, p := range pods {
		p.store(t, s, i, random, measure == "tail")
	}
	settings := promtest.NewRuleSettings(measure)
	settings.SeriesSelection.VersionLabel, settings.BakeDuration = "version", rules.Duration(30*time.Minute)
	settings.WarmUpDuration, settings.WarmUpSource = rules.Duration(5*time.Minute), rules.WarmUpFromStarts
	var options rules.RuleOptions = &latency.Options{HistogramSelector: "d", Quantile: 0.99}
	if measure == "errors" {
		options = &errorrate.Options{ErrorsSelector: "failed", RequestsSelector: "d_count"}
	}
	if measure == "callers" {
		options = &errorrate.Options{ErrorsSelector: "failed", RequestsSelector: "d_count", CallerErrors: "refused"}
	}
	rule, d := promtest.BuildRule(t, options, settings), rules.Deployment{Service: "shop", Version: "2", OccurredAt: promtest.DeploymentTime}
	e := rule.NewEvidence(d)
	s.AnswerBaselineRequests(t, e, promtest.TimeAfterDeployment(60*pods[0].from))
	queries := append(rule.Queries(d), e.(interface{ FurtherQueries() []rules.Query }).FurtherQueries()...)
	for minute := 0.25; minute <= minutes && rollback == 0; minute += 0.25 {
		at := promtest.TimeAfterDeployment(60 * minute)
		if last = e.AddQueryResultsAndEvaluate(at, s.RunQueries(t, at, queries)); last.SequentialTest == nil || last.SequentialTest.EValue < rules.RequiredMeanEValue(0) {
			continue
		}
		if question == 0 {
			question = minute
		}
		if last.MaxPower == rules.PowerAuto {
			rollback = minute
		}
	}
	return question, rollback, last
}

// podsEvery returns pods that start one after another, each like the first.
func podsEvery(minutes float64, count int, p startingPod) (pods []startingPod) {
	for range count {
		pods = append(pods, p)
		p.from, p.to = p.from+minutes, p.to+minutes
	}
	return pods
}
