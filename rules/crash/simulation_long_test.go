//go:build long

package crash_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/promtest"
)

// simulatedFleet is a healthy service whose pods crash now and then.
type simulatedFleet struct {
	podCount            int
	crashesPerWeek      float64 // of all pods together
	repeatCrashChance   float64 // the probability that a restarted pod crashes again at once
	nodeFailuresPerWeek float64 // each affects a third of the pods
}

const (
	oneWeek            = 7 * 24 * time.Hour
	evaluationInterval = promtest.EvaluationInterval
)

// simulateRestartsByEvaluation returns the restarts during the span, by evaluation.
func (f simulatedFleet) simulateRestartsByEvaluation(random *rand.Rand, span time.Duration) map[int]float64 {
	restarts := map[int]float64{}
	for _, at := range drawEventTimes(random, f.crashesPerWeek, span) {
		for pause := 10 * time.Second; ; pause = min(5*time.Minute, 2*pause) {
			restarts[int(at/evaluationInterval)]++
			if random.Float64() >= f.repeatCrashChance {
				break
			}
			at += pause + 3*time.Second
		}
	}
	for _, at := range drawEventTimes(random, f.nodeFailuresPerWeek, span) {
		for range max(1, f.podCount/3) {
			restarts[int((at+time.Duration(20*random.Float64()*float64(time.Second)))/evaluationInterval)]++
		}
	}
	return restarts
}

// drawEventTimes draws the times of random events.
func drawEventTimes(random *rand.Rand, perWeek float64, span time.Duration) (at []time.Duration) {
	if perWeek == 0 {
		return nil
	}
	for t := 0.0; ; {
		t += random.ExpFloat64() / perWeek * float64(oneWeek)
		if t >= float64(span) {
			return at
		}
		at = append(at, time.Duration(t))
	}
}

// newQueryResults returns the results about one version.
func newQueryResults(restarts float64, pods int, step time.Duration) []rules.QueryResult {
	return []rules.QueryResult{
		{Samples: []rules.Sample{{Value: restarts}}},
		{Samples: []rules.Sample{{Value: float64(pods) * step.Seconds()}}},
	}
}

// simulatedHistory has the results for one week.
type simulatedHistory struct{ resultsByMinute, resultsByInterval [][]rules.QueryResult }

func (f simulatedFleet) simulateHistory(random *rand.Rand) (h simulatedHistory) {
	crashed := f.simulateRestartsByEvaluation(random, oneWeek)
	h.resultsByMinute, h.resultsByInterval = make([][]rules.QueryResult, 2), make([][]rules.QueryResult, 2)
	add := func(to [][]rules.QueryResult, restarts float64, step time.Duration) {
		for i, r := range newQueryResults(restarts, f.podCount, step) {
			to[i] = append(to[i], r)
		}
	}
	all := int(oneWeek / evaluationInterval)
	for k := 0; k < all; k += 4 {
		add(h.resultsByMinute, crashed[k]+crashed[k+1]+crashed[k+2]+crashed[k+3], time.Minute)
	}
	for k := all - 120; k < all; k++ {
		add(h.resultsByInterval, crashed[k], evaluationInterval)
	}
	return h
}

// newLearnedEvidence returns evidence that has learned the baseline.
func (h simulatedHistory) newLearnedEvidence(t *testing.T, rule rules.Rule) rules.Evidence {
	t.Helper()
	evidence := rule.NewEvidence(newDeployment()).(rules.EvidenceNeedingBaseline)
	for range 3 {
		want, more := evidence.NextBaselineRequest()
		if !more {
			return evidence
		}
		past := h.resultsByMinute
		if want.Step == evaluationInterval {
			past = h.resultsByInterval
		}
		if want.InstantCount() > len(past[0]) {
			t.Fatalf("the evidence requests %d instants, every %s", want.InstantCount(), want.Step)
		}
		evidence.LearnBaseline([][]rules.QueryResult{past[0][:want.InstantCount()], past[1][:want.InstantCount()]}, nil)
	}
	t.Fatal("there are too many requests")
	return nil
}

// simulateBakeUntilBreach returns the number of the first evaluation with a breach, or 0. The previous version
// has some pods, or none.
func simulateBakeUntilBreach(evidence rules.Evidence, fresh simulatedFleet, crashed map[int]float64, previousPods int, previousCrashed map[int]float64) int {
	for k := range 120 {
		got := newQueryResults(crashed[k], fresh.podCount, evaluationInterval)
		if previousPods > 0 {
			got = append(got, newQueryResults(previousCrashed[k], previousPods, evaluationInterval)...)
		}
		evaluations := []rules.Evaluation{evidence.AddQueryResultsAndEvaluate(promtest.DeploymentTime.Add(time.Duration(k+1)*evaluationInterval), got)}
		rules.CombineTestsAndMarkBreaches(evaluations, 0)
		if evaluations[0].Verdict == rules.VerdictBreached {
			return k + 1
		}
	}
	return 0
}

// Bakes without crashes are skipped: they can't have a breach.
func TestFalseAlarmRate(t *testing.T) {
	const weeks, bakesPerWeek = 20, 100
	for name, test := range map[string]struct {
		fleet        simulatedFleet
		previousPods int     // pods of the previous version
		maxPer1000   float64 // false alarms in 1,000 deployments
	}{
		"once a week":                             {simulatedFleet{podCount: 10, crashesPerWeek: 1}, 0, 1},
		"once a day":                              {simulatedFleet{podCount: 10, crashesPerWeek: 7}, 0, 1},
		"seven times a day":                       {simulatedFleet{podCount: 10, crashesPerWeek: 50}, 0, 1},
		"40 times a day, one pod":                 {simulatedFleet{podCount: 1, crashesPerWeek: 300}, 0, 1},
		"a fifth crashes again":                   {simulatedFleet{podCount: 3, crashesPerWeek: 50, repeatCrashChance: 0.2}, 0, 1},
		"node failures":                           {simulatedFleet{podCount: 10, crashesPerWeek: 7, nodeFailuresPerWeek: 7}, 0, 1},
		"with a previous version":                 {simulatedFleet{podCount: 3, crashesPerWeek: 50, repeatCrashChance: 0.2}, 3, 1},
		"a canary":                                {simulatedFleet{podCount: 1, crashesPerWeek: 7, repeatCrashChance: 0.2}, 9, 1},
		"in runs of two, on average":              {simulatedFleet{podCount: 10, crashesPerWeek: 50, repeatCrashChance: 0.5}, 0, 3},
		"in runs of two, with a previous version": {simulatedFleet{podCount: 10, crashesPerWeek: 50, repeatCrashChance: 0.5}, 10, 1},
		"in runs of two, and often":               {simulatedFleet{podCount: 10, crashesPerWeek: 300, repeatCrashChance: 0.5}, 0, 3},
		"in runs of two, of a canary":             {simulatedFleet{podCount: 1, crashesPerWeek: 50, repeatCrashChance: 0.5}, 9, 3},
		"in runs of two, but once a week":         {simulatedFleet{podCount: 10, crashesPerWeek: 1, repeatCrashChance: 0.5}, 0, 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			setting := newComparisonSettings(rules.ControlBeforeDeployment)
			if test.previousPods > 0 {
				setting = newComparisonSettings()
			}
			rule := promtest.BuildRule(t, newOptions(), setting)
			bakes := bakesPerWeek
			if test.fleet.crashesPerWeek > 100 { // nearly all have crashes, which takes time
				bakes = bakesPerWeek / 4
			}
			alarms, crashing := 0, 0
			for seed := range uint64(weeks) {
				random := rand.New(rand.NewPCG(seed, uint64(test.fleet.crashesPerWeek)))
				before := test.fleet.simulateHistory(random)
				others := test.fleet
				others.crashesPerWeek *= float64(test.previousPods) / float64(test.fleet.podCount)
				for range bakes {
					crashed := test.fleet.simulateRestartsByEvaluation(random, 30*time.Minute)
					if len(crashed) == 0 {
						continue
					}
					crashing++
					if simulateBakeUntilBreach(before.newLearnedEvidence(t, rule), test.fleet, crashed, test.previousPods, others.simulateRestartsByEvaluation(random, 30*time.Minute)) > 0 {
						alarms++
					}
				}
			}
			rate := 1000 * float64(alarms) / float64(weeks*bakes)
			if rate > test.maxPer1000 {
				t.Errorf("%d false alarms in %d deployments, %d of which had crashes: %.1f in 1,000", alarms, weeks*bakes, crashing, rate)
			}
		})
	}
}
