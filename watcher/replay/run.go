package replay

import (
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// DeploymentResult says what Bakewatch would have done about one deployment.
type DeploymentResult struct {
	RecordingName      string
	Deployment         DeploymentToReplay
	HighestRulingPower rules.Power // the highest power of any ruling
	// AskedAfter and RollbackDecidedAfter are the times from the deployment to the question and to the decision to
	// roll back; 0 if there was none.
	AskedAfter, RollbackDecidedAfter time.Duration
	// BreachedRuleName and BreachReason are those of the detection or, without one, of the first notification.
	BreachedRuleName, BreachReason string
	OutcomeUnlessRolledBack        watcher.WatchOutcome // empty if it was rolled back, or the recording ended first
	EvaluationWithHighestEValue    rules.Evaluation     // the one with the most evidence; zero if there is none
	LastEvaluations                []rules.Evaluation   // one for each rule
	OtherDetectorResults           []DetectorResult     // in the order of Config.OtherDetectors
}

// DetectorResult is the result of one detector for one deployment.
type DetectorResult struct {
	DetectedAfter time.Duration // 0 if it wasn't detected
	CouldNotJudge bool          // the recording before the deployment is too short
}

// IsDetected reports whether the deployment would have led to a rollback or a question.
func (f DeploymentResult) IsDetected() bool { return f.HighestRulingPower >= rules.PowerAsk }

// DetectedAfter returns the time from the deployment to its detection, or 0.
func (f DeploymentResult) DetectedAfter() time.Duration {
	if f.AskedAfter > 0 {
		return f.AskedAfter
	}
	return f.RollbackDecidedAfter
}

// PrepareRecordingForReplay splits the rows for the evaluation interval. ReplayDeployment does that too, but a
// prepared recording saves time if it has many deployments. It returns an error if the interval and the
// bake duration don't fit.
func (c Config) PrepareRecordingForReplay(r ServiceRecording) (ServiceRecording, error) {
	if err := c.validate(r); err != nil {
		return ServiceRecording{}, err
	}
	return r.withShorterRows(c.evaluationIntervalForRecording(r)), nil
}

// ReplayDeployment returns what Bakewatch would have done about a deployment.
func (c Config) ReplayDeployment(r ServiceRecording, d DeploymentToReplay) (DeploymentResult, error) {
	r, err := c.PrepareRecordingForReplay(r)
	if err != nil {
		return DeploymentResult{}, err
	}
	c.EvaluationInterval = c.evaluationIntervalForRecording(r)
	return c.replayDeploymentInPreparedRecording(r, d, c.buildPlan(r))
}

func (c Config) replayDeploymentInPreparedRecording(r ServiceRecording, d DeploymentToReplay, plan rules.Plan) (DeploymentResult, error) {
	w := &replayedWatch{config: c, recording: r, plan: plan, deploymentResult: DeploymentResult{RecordingName: r.Name, Deployment: d}}
	if err := w.startRulesDetectorsAndWatch(); err != nil {
		return DeploymentResult{}, err
	}
	// The watch ends earlier: a bake is extended at most twice, and a breach is decided within half an hour after it.
	last := d.DeployedAt.Add(4*c.BakeDuration + time.Hour)
	for at := w.firstEvaluationAt(); !at.After(last); at = at.Add(c.EvaluationInterval) {
		w.updateOtherDetectors(at)
		if w.isOpenAndUndecided() {
			w.evaluateRulesAndUpdateLane(at)
		}
	}
	return w.deploymentResult, nil
}

type replayedWatch struct {
	config            Config
	recording         ServiceRecording
	plan              rules.Plan
	lane              watcher.Lane
	evaluator         *judge.Plan
	views             []view // of each rule
	otherDetectorRuns []detectorRun
	deploymentResult  DeploymentResult
}

// startRulesDetectorsAndWatch assumes that the previous version passed, so that there is a rollback target.
func (w *replayedWatch) startRulesDetectorsAndWatch() error {
	deployment := rules.Deployment{
		EventID: w.deploymentResult.Deployment.Name, Service: w.recording.Name, Environment: recordingSourceName, Version: deployedVersionName, PreviousVersion: previousVersionName,
		Step: rules.DeploymentFinished, Strategy: rules.StrategyRolling, OccurredAt: w.deploymentResult.Deployment.DeployedAt.UTC(),
	}
	w.lane = watcher.Lane{ID: deployment.LaneID(), Ledger: watcher.NewLedgerAfterPass(previousVersionName)}
	w.evaluator = judge.Start(judge.Config{Plan: &w.plan, Deployment: deployment, Build: buildRules, Startups: w.earlierStartups})
	for i, rule := range w.evaluator.Rules {
		if rule.IsBroken {
			return fmt.Errorf("replay: %w", rule.Err)
		}
		w.views = append(w.views, w.recording.viewOf(w.plan.Rules[i]))
		rule.LearnPast(w.views[i].past(deployment.OccurredAt, w.config.EvaluationInterval))
	}
	w.startOtherDetectors()
	w.applyInput(watcher.LaneInput{Now: deployment.OccurredAt, DeploymentEvent: &watcher.DeploymentEventWithPlan{Deployment: deployment, Plan: &w.plan}})
	return nil
}

func (w *replayedWatch) earlierStartups(ruleName string) []rules.StartupRecord {
	for _, m := range w.recording.Measures {
		if m.RuleName == ruleName {
			return m.startupsBefore(w.deploymentResult.Deployment.DeployedAt, w.recording.KnownDeployments)
		}
	}
	return nil
}

// firstEvaluationAt returns the time of the first evaluation. Evaluations are at the ends of rows.
func (w *replayedWatch) firstEvaluationAt() time.Time {
	at := w.deploymentResult.Deployment.DeployedAt
	from, _ := w.recording.TimeRange()
	since := at.Sub(from) % w.config.EvaluationInterval
	if since < 0 {
		since += w.config.EvaluationInterval
	}
	return at.Add(w.config.EvaluationInterval - since)
}

func (w *replayedWatch) isOpenAndUndecided() bool {
	return w.lane.OpenWatch != nil && w.lane.OpenWatch.RollbackDecision == nil
}

func (w *replayedWatch) evaluateRulesAndUpdateLane(at time.Time) {
	for i, rule := range w.evaluator.Rules {
		rule.AddStep(w.views[i].step(at, w.config.EvaluationInterval))
	}
	evaluations := w.evaluator.Combine(nil)
	for i := range evaluations {
		evaluations[i].PromQL = rules.QueryText{} // no server has the recording
	}
	for _, a := range evaluations {
		if a.SequentialTest.OnHoldReason == "" && (w.deploymentResult.EvaluationWithHighestEValue.SequentialTest == nil || a.SequentialTest.EValue > w.deploymentResult.EvaluationWithHighestEValue.SequentialTest.EValue) {
			w.deploymentResult.EvaluationWithHighestEValue = a
		}
	}
	w.deploymentResult.LastEvaluations = evaluations
	w.applyInput(watcher.LaneInput{Now: at, EvaluationRound: &watcher.EvaluationRound{WatchSeq: w.lane.OpenWatch.Seq, Evaluations: evaluations}})
}

func (w *replayedWatch) startOtherDetectors() {
	at, step := w.deploymentResult.Deployment.DeployedAt, w.config.EvaluationInterval
	first := w.firstEvaluationAt()
	if first.Sub(at) < step { // the deployment divides the first one
		first = first.Add(step)
	}
	w.deploymentResult.OtherDetectorResults = make([]DetectorResult, len(w.config.OtherDetectors))
	w.otherDetectorRuns = make([]detectorRun, len(w.config.OtherDetectors))
	for i, detector := range w.config.OtherDetectors {
		series := w.recording.seriesFor(detector, at)
		w.otherDetectorRuns[i] = detectorRun{detector.StartRun(newDetectorInput(series, at, first, step)), series}
		w.deploymentResult.OtherDetectorResults[i].CouldNotJudge = w.otherDetectorRuns[i].RunningDetector == nil
	}
}

// updateOtherDetectors stops at the end of the bake and of the recording, because some detectors take
// missing data for a failure.
func (w *replayedWatch) updateOtherDetectors(at time.Time) {
	since := at.Sub(w.deploymentResult.Deployment.DeployedAt)
	if _, end := w.recording.TimeRange(); at.After(end) || since > w.config.BakeDuration || since < w.config.EvaluationInterval {
		return
	}
	for i, found := range w.deploymentResult.OtherDetectorResults {
		run := w.otherDetectorRuns[i]
		if !found.CouldNotJudge && found.DetectedAfter == 0 && run.ObserveAndCheckAlarm(observeSeries(run.series, at, w.config.EvaluationInterval)) {
			w.deploymentResult.OtherDetectorResults[i].DetectedAfter = since
		}
	}
}

func (w *replayedWatch) applyInput(in watcher.LaneInput) {
	for {
		e, ok := w.lane.NextEntry(in)
		if !ok || w.lane.SuspendedReason != "" {
			return
		}
		e.Seq = w.lane.LastEntrySeq + 1
		w.lane = w.lane.WithEntryApplied(e)
		w.updateResultFromEntry(e)
	}
}

func (w *replayedWatch) updateResultFromEntry(e watcher.Entry) {
	f := &w.deploymentResult
	since := e.At.Sub(f.Deployment.DeployedAt)
	switch e.Kind {
	case watcher.EntryRulingChanged, watcher.EntryRollbackDecided:
		if !f.IsDetected() && e.Ruling.Power > f.HighestRulingPower && len(e.Ruling.Reasons) > 0 {
			f.BreachedRuleName, f.BreachReason = e.Ruling.DecidingRuleName, e.Ruling.Reasons[0]
		}
		f.HighestRulingPower = max(f.HighestRulingPower, e.Ruling.Power)
		if e.Kind == watcher.EntryRollbackDecided {
			f.RollbackDecidedAfter = since
		} else if e.Ruling.Power == rules.PowerAsk && f.AskedAfter == 0 {
			f.AskedAfter = since
		}
	case watcher.EntryWatchClosed:
		f.OutcomeUnlessRolledBack = e.Outcome
	case watcher.EntryWatchOpened, watcher.EntryStepReported, watcher.EntryVerdicts, watcher.EntryVoted, watcher.EntryRemindedOrEscalated, watcher.EntryBudgetCharged, watcher.EntryRollbackIntended, watcher.EntryRollbackEnded,
		watcher.EntryRollbackVerification, watcher.EntryNotificationDeliveryEnded, watcher.EntryNoted, watcher.EntryCandidatePrepared:
	}
}
