package bakewatch

import (
	"time"

	"github.com/bakewatch/bakewatch/cmd/benchmark/simulator"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eprocess"
)

// defaultBaselineOptions tolerates what worse_by tolerates by default.
var defaultBaselineOptions = eprocess.BaselineOptions{StepsPerMinute: simulator.ScrapesPerMinute, AddRegressionMargin: rules.DefaultRegressionMargin.AddTo}

type learnedHistory struct {
	baseline       eprocess.Baseline
	hasBaseline    bool
	earlierTrouble eprocess.EarlierTrouble
}

func learnHistory(h *simulator.ServiceHistory) learnedHistory {
	const ignoredMinutes = int(rules.MaxDeployAnnouncementDelay / time.Minute)
	scrapes, minutes := toEprocessCountsList(h.LastDayCountsByScrape[len(h.LastDayCountsByScrape)-2*simulator.ScrapesPerBake:]), toEprocessCountsList(h.CountsByMinute)
	scrapes, minutes = scrapes[:len(scrapes)-ignoredMinutes*simulator.ScrapesPerMinute], minutes[:len(minutes)-ignoredMinutes]
	m, ok := eprocess.EstimateBaseline(minutes, defaultBaselineOptions)
	if !ok {
		return learnedHistory{}
	}
	last := scrapes[max(0, len(scrapes)-simulator.ScrapesPerBake):]
	return learnedHistory{m, ok, m.FindEarlierTrouble(last, rules.RequiredMeanEValue(0))}
}

func toEprocessCountsList(counts []simulator.RequestCounts) []eprocess.Counts {
	out := make([]eprocess.Counts, len(counts))
	for i, c := range counts {
		out[i] = toEprocessCounts(c)
	}
	return out
}

func toEprocessCounts(c simulator.RequestCounts) eprocess.Counts {
	return eprocess.Counts{Total: float64(c.Total), Bad: float64(c.Bad)}
}

// NewDetectorFactory is the simulator.DetectorFactory of a plan with one error-rate rule without options.
func NewDetectorFactory(h *simulator.ServiceHistory) func(simulator.DeploymentCase) simulator.DetectorRun {
	startWatch := NewSimulatedWatchFactory([]*simulator.ServiceHistory{h})
	return func(c simulator.DeploymentCase) simulator.DetectorRun { return singleRuleWatch{startWatch(c)} }
}

// NewSimulatedWatchFactory is for a plan with one rule for each history, and up to three rules.
func NewSimulatedWatchFactory(histories []*simulator.ServiceHistory) func(simulator.DeploymentCase) *SimulatedWatch {
	own, others := make([]learnedHistory, len(histories)), make([]learnedHistory, len(histories))
	for i, h := range histories {
		own[i] = learnHistory(h)
	}
	hasLearnedOthers := false
	return func(c simulator.DeploymentCase) *SimulatedWatch {
		if c.Control == simulator.ControlOtherService && !hasLearnedOthers {
			hasLearnedOthers = true
			for i, h := range histories {
				others[i] = learnHistory(h.ReferenceServiceHistory())
			}
		}
		w := &SimulatedWatch{laneDriver: newLaneDriver(len(histories)), evaluations: make([]rules.Evaluation, len(histories))}
		for i := range histories {
			w.simulatedRules = append(w.simulatedRules, newSimulatedRule(c.Control, own[i], others[i]))
		}
		return w
	}
}

// simulatedRule does what the production rule does for a service that is known to start cleanly, but many times as fast.
// TestBenchmarkJudgesLikeTheProductionRule compares the two.
type simulatedRule struct {
	eprocessJudge         *eprocess.Judge
	controlKind           simulator.ControlKind
	otherServiceHistory   learnedHistory
	newVersionCounts      []eprocess.Counts
	otherServiceCounts    []eprocess.Counts
	hasNewVersionRequests bool
	ownHistory            learnedHistory
	countsSinceWarmUp     eprocess.Counts
}

func newSimulatedRule(control simulator.ControlKind, own, other learnedHistory) *simulatedRule {
	setup := eprocess.JudgeConfig{
		TestSettings: eprocess.TestSettings{RequiredEValue: rules.RequiredMeanEValue(0), StepsPerBake: simulator.ScrapesPerBake},
		History:      own.baseline, HasHistory: own.hasBaseline, SmallestRegressionShare: defaultBaselineOptions.AddRegressionMargin(own.baseline.UsualShare),
	}
	setup.HasReferenceServices = control == simulator.ControlOtherService && other.hasBaseline
	if own.hasBaseline {
		setup.Baselines = []eprocess.Baseline{own.baseline}
		if control.OldToNewTrafficRatio() > 0 {
			setup.ControlBaselines = setup.Baselines // the history is the old version's
		}
	}
	return &simulatedRule{eprocessJudge: eprocess.NewJudge(setup), controlKind: control, otherServiceHistory: other, ownHistory: own}
}

func (r *simulatedRule) observeScrape(s simulator.ScrapeDelta) {
	version, sharedIncrease := eprocess.MissingCounts, 0.0
	controls := []eprocess.Counts{eprocess.MissingCounts}
	if !s.IsMissing {
		version, controls[0] = toEprocessCounts(s.NewVersionCounts), toEprocessCounts(s.OldVersionCounts)
		r.newVersionCounts = append(r.newVersionCounts, version)
		if time.Duration(s.SecondsSinceDeployment)*time.Second > defaultWarmUp {
			r.countsSinceWarmUp = r.countsSinceWarmUp.Plus(version)
		}
		r.otherServiceCounts = append(r.otherServiceCounts, toEprocessCounts(s.OtherServiceCounts))
		r.hasNewVersionRequests = r.hasNewVersionRequests || s.NewVersionCounts.Total > 0
	}
	if r.controlKind == simulator.ControlOtherService && r.otherServiceHistory.hasBaseline {
		sharedIncrease, _ = eprocess.EstimateSharedIncrease(r.newVersionCounts, eprocess.ReferenceService{RecentCounts: r.otherServiceCounts, Baseline: r.otherServiceHistory.baseline})
	}
	r.eprocessJudge.AddStep(version, controls, sharedIncrease)
}

// fillEvaluation writes the rule's evaluation, before rules.CombineTestsAndMarkBreaches combines it with others.
func (r *simulatedRule) fillEvaluation(e *rules.Evaluation) {
	const scrapesPerWindow = 5 * simulator.ScrapesPerMinute
	f, window := r.eprocessJudge.Finding(), eprocess.SumLast(r.newVersionCounts, scrapesPerWindow)
	if len(r.newVersionCounts) >= scrapesPerWindow && !f.IsSuspicious(rules.RequiredMeanEValue(0)) {
		r.ownHistory.earlierTrouble.ForgetIfOver(window, r.ownHistory.baseline)
	}
	e.Verdict, e.IsProvenHealthy, e.MaxPower, e.BakeEndVerdictIfInconclusive = rules.VerdictInconclusive, f.IsProvenHealthy, rules.PowerAuto, rules.VerdictLowTraffic
	switch {
	case !r.hasNewVersionRequests:
		e.Verdict, e.BakeEndVerdictIfInconclusive = rules.VerdictNoData, rules.VerdictNoData
	case f.IsSuspicious(rules.RequiredMeanEValue(0)), !f.UsesReferenceServices && r.ownHistory.hasBaseline && r.ownHistory.baseline.IsUnusual(r.countsSinceWarmUp):
		e.BakeEndVerdictIfInconclusive = rules.VerdictInconclusive
	case f.IsProvenHealthy:
		e.Verdict = rules.VerdictHealthy
	}
	if f.HasEnoughTraffic && e.BakeEndVerdictIfInconclusive == rules.VerdictLowTraffic {
		e.BakeEndVerdictIfInconclusive = rules.VerdictHealthy
	}
	if f.BadStepsUntilRollback > 0 || r.ownHistory.earlierTrouble.IsOngoing && f.HasNoUsableControl {
		e.MaxPower = rules.PowerAsk
	}
	isControlBetter := !f.HasNoUsableControl && !f.Controls[0].IsAffected && f.Controls[0].EValue >= rules.RequiredMeanEValue(0)
	if !isControlBetter && r.ownHistory.earlierTrouble.ExplainsShare(window.BadShare()) {
		e.Attribution.Cause = rules.CauseAffectsAllVersions
		e.MaxPower = min(e.MaxPower, e.Attribution.Cause.MaxPower())
	}
	if e.SequentialTest == nil {
		e.SequentialTest = &rules.SequentialTest{}
	}
	e.SequentialTest.EValue = f.EValue
}
