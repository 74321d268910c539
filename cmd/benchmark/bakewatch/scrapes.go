package bakewatch

import (
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/cmd/benchmark/simulator"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/compare"
	"github.com/bakewatch/bakewatch/rules/eprocess"
)

const scrapeInterval = simulator.ScrapeIntervalSeconds * time.Second

// NewDetectorFactory is the simulator.DetectorFactory of a plan with one error-rate rule without options.
func NewDetectorFactory(h *simulator.ServiceHistory) func(simulator.DeploymentCase) simulator.DetectorRun {
	start := NewSimulatedWatchFactory([]*simulator.ServiceHistory{h})
	return func(c simulator.DeploymentCase) simulator.DetectorRun { return singleRuleWatch{start(c)} }
}

// NewSimulatedWatchFactory is for a plan with one rule for each history, and up to three rules. The service is known to
// start cleanly.
func NewSimulatedWatchFactory(histories []*simulator.ServiceHistory) func(simulator.DeploymentCase) *SimulatedWatch {
	var past []*history
	for _, h := range histories {
		past = append(past, toHistory(h))
	}
	alone := mustBuildProductionRule(watchedService, scrapeInterval)
	withReference, err := alone.WithReferenceServices([]compare.ReferenceRule{{Service: referenceService, Rule: mustBuildProductionRule(referenceService, scrapeInterval)}})
	if err != nil {
		panic(err)
	}
	return func(c simulator.DeploymentCase) *SimulatedWatch {
		rule := alone
		if c.Control == simulator.ControlOtherService {
			rule = withReference
		}
		return startWatch(rule, past, []rules.StartupRecord{{CleanInARow: 40}})
	}
}

// ObserveAndCheckAlarm takes the next scrape of each rule, in the order of the histories. It returns whether Bakewatch
// now decides to roll back, or asks people.
func (w *SimulatedWatch) ObserveAndCheckAlarm(scrapes ...simulator.ScrapeDelta) (alarm bool) {
	if w.laneDriver.isWatchClosed {
		return false
	}
	for i, s := range scrapes {
		if s.IsMissing {
			w.addCounts(i, s.SecondsSinceDeployment, eprocess.MissingCounts, eprocess.MissingCounts, eprocess.MissingCounts)
		} else {
			w.addCounts(i, s.SecondsSinceDeployment, toCounts(s.NewVersionCounts), toCounts(s.OldVersionCounts), toCounts(s.OtherServiceCounts))
		}
	}
	return w.judge(scrapes[0].SecondsSinceDeployment)
}

func toHistory(h *simulator.ServiceHistory) *history {
	convert := func(list []simulator.RequestCounts) []rules.QueryResult {
		counts := make([]eprocess.Counts, len(list))
		for i, c := range list {
			counts[i] = toCounts(c)
		}
		return toQueryResults(counts)
	}
	lastHour := h.LastDayCountsByScrape[len(h.LastDayCountsByScrape)-60*simulator.ScrapesPerMinute:]
	return &history{
		byMinute: convert(h.CountsByMinute), byEvaluation: convert(lastHour),
		reference: sync.OnceValue(func() *history { return toHistory(h.ReferenceServiceHistory()) }),
	}
}

func toCounts(c simulator.RequestCounts) eprocess.Counts {
	return eprocess.Counts{Total: float64(c.Total), Bad: float64(c.Bad)}
}
