package bakewatch

import (
	"errors"
	"time"

	"github.com/bakewatch/bakewatch/cmd/benchmark/simulator"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/compare"
	"github.com/bakewatch/bakewatch/rules/eprocess"
	"github.com/bakewatch/bakewatch/rules/promql"
	"github.com/bakewatch/bakewatch/rules/threshold"
)

const (
	defaultWarmUp         = 5 * time.Minute
	rememberedDeployments = 20 // by a lane

	watchedService, referenceService = "shop", "search"
)

// defaultBaselineOptions tolerates what worse_by tolerates by default.
var defaultBaselineOptions = eprocess.BaselineOptions{StepsPerMinute: simulator.ScrapesPerMinute, AddRegressionMargin: rules.DefaultRegressionMargin.AddTo}

// CountsAroundDeployment is what a service counted before and after a deployment. All lists are oldest first.
type CountsAroundDeployment struct {
	EvaluationInterval time.Duration
	HistoryByMinute    []eprocess.Counts
	// These are by evaluation. RecentHistory needs 35 minutes. OldVersion is empty if that version is gone.
	RecentHistory, NewVersion, OldVersion []eprocess.Counts
	EarlierDeploymentMinutesAgo           []int // of healthy versions
}

// DecisionTimes say what Bakewatch did about a deployment.
type DecisionTimes struct {
	// Seconds after the deployment; 0: never. A rollback without a question counts as both.
	SecondsToQuestion, SecondsToRollback int
	Passed                               bool
}

// JudgeWithDefaultPlan runs the production rule and state machine until the watch is decided or the counts end. The plan has one
// error-rate rule and may roll back automatically. People who are asked don't answer.
func (d CountsAroundDeployment) JudgeWithDefaultPlan() (times DecisionTimes) {
	w := startWatch(mustBuildProductionRule(watchedService, d.EvaluationInterval), []*history{d.history()}, d.recordEarlierStartups())
	lane := &w.laneDriver
	for i := 0; i < len(d.NewVersion) && !lane.isWatchClosed && times.SecondsToRollback == 0; i++ {
		old := eprocess.MissingCounts
		if len(d.OldVersion) > 0 {
			old = d.OldVersion[i]
		}
		seconds := (i + 1) * int(d.EvaluationInterval.Seconds())
		w.addCounts(0, seconds, d.NewVersion[i], old)
		if w.judge(seconds) && times.SecondsToQuestion == 0 {
			times.SecondsToQuestion = seconds
		}
		if lane.watchOutcome.RolledBackWithoutAsking {
			times.SecondsToRollback = seconds
		}
	}
	times.Passed = lane.watchOutcome.Passed
	return times
}

func (d CountsAroundDeployment) recordEarlierStartups() []rules.StartupRecord {
	if len(d.EarlierDeploymentMinutesAgo) == 0 {
		return nil
	}
	var warmUp eprocess.WarmUp
	warmMinutes := append([]eprocess.Counts(nil), d.HistoryByMinute...)
	for _, ago := range d.EarlierDeploymentMinutesAgo {
		clear(warmMinutes[len(warmMinutes)-ago:][:rules.StartupRecordMinutes])
	}
	usual, _ := eprocess.EstimateBaseline(warmMinutes, defaultBaselineOptions)
	for _, ago := range d.EarlierDeploymentMinutesAgo {
		if record := warmUp.RecordStartup(d.HistoryByMinute[len(d.HistoryByMinute)-ago:][:rules.StartupRecordMinutes], usual); record != nil {
			warmUp.EarlierStartups = append(warmUp.EarlierStartups, *record)
		}
	}
	return warmUp.EarlierStartups
}

func (d CountsAroundDeployment) history() *history {
	h := &history{byMinute: toQueryResults(d.HistoryByMinute), byEvaluation: toQueryResults(d.RecentHistory)}
	for _, ago := range d.EarlierDeploymentMinutesAgo[max(0, len(d.EarlierDeploymentMinutesAgo)-rememberedDeployments):] {
		h.excluded = append(h.excluded, rules.PeriodAroundDeployment(simulatedDeploymentTime.Add(-time.Duration(ago)*time.Minute)))
	}
	return h
}

// toQueryResults returns for each of the counts two samples, the bad events and all events, or none if they are missing.
func toQueryResults(counts []eprocess.Counts) []rules.QueryResult {
	results, samples := make([]rules.QueryResult, len(counts)), make([][2]rules.Sample, len(counts))
	for i, c := range counts {
		if c.IsKnown() {
			samples[i][0].Value, samples[i][1].Value, results[i].Samples = c.Bad, c.Total, samples[i][:]
		}
	}
	return results
}

var errNoSeries = rules.NewQueryError(rules.QueryResultEmpty, "no series")

// mustBuildProductionRule returns a rule whose only query is the name of the service.
func mustBuildProductionRule(service string, interval time.Duration) *compare.Rule {
	requests, errSelector := promql.ParseSelector("requests_total")
	scope, errScope := promql.NewSeriesScope(rules.SeriesSelection{VersionLabel: "version"})
	rule, errRule := compare.NewRule(compare.Config{
		Settings: rules.RuleSettings{
			RuleSpec:           rules.RuleSpec{Name: ruleNameOfIndex(0), Window: rules.Duration(5 * time.Minute), WarmUpDuration: rules.Duration(defaultWarmUp)},
			EvaluationInterval: rules.Duration(interval), BakeDuration: rules.Duration(simulator.BakeSeconds * time.Second),
		},
		CountedEventsNoun: "errors", TotalEventsNoun: "requests", Scope: scope, Selectors: []*promql.Selector{requests},
		BuildQueries: func(promql.ComparisonArm, rules.Duration) []rules.Query {
			return []rules.Query{{PromQLTemplate: service}}
		},
		ReadResults: func(got []rules.QueryResult, _ float64) (threshold.Observation, error) {
			if len(got[0].Samples) == 0 {
				return threshold.Observation{}, errNoSeries
			}
			return threshold.Observation{BadEvents: got[0].Samples[0].Value, TotalEvents: got[0].Samples[1].Value}, nil
		},
	})
	if err := errors.Join(errSelector, errScope, errRule); err != nil {
		panic(err)
	}
	return rule
}
