package loop

import (
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/evaluate"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// watchEvaluator holds the evidence about the open watch. It lives in memory only. After a restart it
// is rebuilt from Prometheus, and must come to the same evaluations.
type watchEvaluator struct {
	evaluationSchedule
	watchSeq                     uint64
	verifiesRollback             bool // the rollback's target is evaluated, not the watched version
	placeholderValues            map[string]string
	lastMatchingWatch            *watcher.Watch // a watch never changes, so it needs no second look
	plan                         *evaluate.Plan
	ruleStates                   []*ruleState // one for each of plan.Rules
	lastEvaluations              []rules.Evaluation
	consecutiveHealthyRoundCount int       // consecutive rounds without a breach
	healthyRoundsCountedUntil    time.Time // the last instant counted in consecutiveHealthyRoundCount
	metricsLostSince             time.Time
	targetRetry                  secondTry
	pagedMetricsLoss             *metricsLoss
	nextVersionMatchAt           time.Time // farFuture: a match is running, or none is needed
}

// ruleState is the evidence of one rule, and how far it has been evaluated.
type ruleState struct {
	*evaluate.Rule
	nextInstantToEvaluate time.Time // the first instant that is not evaluated yet
	isQueryRunning        bool
	hasJustCaughtUp       bool              // its last results were for several instants
	waitsForItsTurn       bool              // to catch up; then it isn't blind, although its last query timed out
	awaitedCheck          *environmentCheck // nil: no breach is held back
	lastAttemptedInstant  time.Time         // the last instant that was queried, or was due while a query ran
	evaluationInterval    time.Duration
	pendingBaseline       *baselineLearning // nil: it is learned, or the rule needs none
	waitsForPastSince     time.Time
	successor             *ruleState // nil: this is no stand-in
	needsWholePast        bool       // it skips no optional baseline
	breachTracker         breachTracker
	curveRecorder         rules.CurveRecorder
}

// newWatchEvaluator starts the evidence about the judged deployment.
func newWatchEvaluator(w *watcher.Watch, past watcher.Ledger, build func(rules.Plan) ([]rules.Rule, error)) *watchEvaluator {
	d := w.CurrentlyJudgedDeployment()
	s := &watchEvaluator{evaluationSchedule: newEvaluationSchedule(w), watchSeq: w.Seq, verifiesRollback: w.RollbackResult != nil, placeholderValues: d.PlaceholderValues()}
	s.plan = evaluate.Start(evaluate.Config{Plan: w.Plan, Deployment: d, Build: build, Startups: past.StartupsOfHealthyVersions, VerifiesRollback: s.verifiesRollback})
	for _, rule := range s.plan.Rules {
		state := s.newRuleState(rule, d.OccurredAt)
		if s.verifiesRollback && d.OccurredAt.Equal(w.RollbackEndedAt) { // after a fallback, the same version is evaluated from its start
			state.curveRecorder = rules.NewCurveRecorderAfterRollback(watcher.CurveOfRule(rule.Name, w.Ruling.Evaluations), w.RollbackEndedAt)
		}
		s.ruleStates = append(s.ruleStates, state)
	}
	s.follow(w)
	return s
}

func (s *watchEvaluator) follow(w *watcher.Watch) {
	rollout := w.Rollout()
	if s.verifiesRollback {
		rollout = rules.Rollout{EndedAt: w.RollbackEndedAt}
	}
	s.lastMatchingWatch = w
	s.plan.FollowRollout(rollout)
}

func (s *watchEvaluator) newRuleState(rule *evaluate.Rule, deployedAt time.Time) *ruleState {
	f := &ruleState{
		Rule: rule, evaluationInterval: s.interval, nextInstantToEvaluate: s.firstInstantAfter(deployedAt),
		breachTracker: breachTracker{instanceLocator: rule.Locator, deployedAt: deployedAt},
	}
	f.scheduleNextStep(false)
	return f
}

// scheduleNextStep notes what the rule needs next: a baseline, its instants, or nothing ever again.
func (f *ruleState) scheduleNextStep(holdsLongResults bool) {
	f.pendingBaseline = nil
	switch {
	case f.IsBroken:
		f.nextInstantToEvaluate = farFuture
	case f.Baseline != nil:
		f.pendingBaseline = &baselineLearning{Baseline: f.Baseline, holdsLongResults: holdsLongResults}
	}
}

// farFuture is later than every evaluation.
var farFuture = time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC)

// isCurrentForWatch reports whether the observation is about the deployment that the watch judges now. A later
// event may have changed its slot, for example.
func (s *watchEvaluator) isCurrentForWatch(w *watcher.Watch) bool {
	if s == nil || w == nil {
		return false
	}
	if w != s.lastMatchingWatch && s.watchSeq == w.Seq && s.verifiesRollback == (w.RollbackResult != nil) && maps.Equal(s.placeholderValues, w.CurrentlyJudgedDeployment().PlaceholderValues()) {
		s.follow(w)
	}
	return w == s.lastMatchingWatch
}

// markQueryRunningIfDue returns the instants that the rule must be evaluated at now.
func (f *ruleState) markQueryRunningIfDue(last time.Time) (b queryBatch, isDue bool) {
	switch {
	case f.pendingBaseline != nil:
		return b, false // evaluations wait for the baseline
	case f.isQueryRunning:
		f.lastAttemptedInstant = last
		return b, false // it catches up later
	case f.nextInstantToEvaluate.After(last), f.Err != nil && !last.After(f.lastAttemptedInstant):
		return b, false // up to date, or already tried at this instant: don't overload a server in trouble
	}
	return f.markQueryRunning(last), true
}

func (f *ruleState) markQueryRunning(last time.Time) queryBatch {
	first, step := f.nextInstantToEvaluate, f.evaluationInterval
	f.lastAttemptedInstant, f.isQueryRunning = last, true
	if !last.After(first) {
		return queryBatch{from: first, to: first, timeout: step}
	}
	if longest := first.Add((maxInstantsPerCatchUpQuery - 1) * step); last.After(longest) {
		last = longest
	}
	return queryBatch{from: first, to: last, step: step, timeout: rangeQueryTimeout}
}

// evaluateInstant evaluates the rule at one instant, and goes on to the next unless this one must be queried again.
func (f *ruleState) evaluateInstant(at time.Time, results []rules.QueryResult) {
	f.Add(at, results)
	if f.Err == nil {
		f.breachTracker.updateTroubleStart(f.Last, f.evaluationInterval)
	}
	if !f.MustRetry() {
		f.nextInstantToEvaluate = at.Add(f.evaluationInterval)
	}
	if !f.Last.EvaluatedInstant.IsZero() { // it is zero after a panic
		f.curveRecorder.Record(f.Last)
	}
}

func (f *ruleState) hasTimedOut() bool {
	failed, isKnown := errors.AsType[*rules.QueryError](f.Err)
	return isKnown && failed.Reason == rules.QueryTimedOut
}

// evaluateBatch evaluates the rule at every instant of a batch: results[i][j] is query i at the j-th
// instant. It stops at an instant that must be queried again. It overwrites the buffer.
func (f *ruleState) evaluateBatch(b queryBatch, results [][]rules.QueryResult, buffer []rules.QueryResult) {
	defer f.BlindOnPanic()
	at, step := b.from, b.step
	f.hasJustCaughtUp = step != 0
	for j := 0; !at.After(b.to); j++ {
		row := buffer[:0]
		for _, ofQuery := range results {
			row = append(row, ofQuery[j])
		}
		f.evaluateInstant(at, row)
		if f.MustRetry() || step == 0 {
			return
		}
		at = at.Add(step)
	}
}

// noRuleDueUntil returns the latest instant, or the zero time while a rule still has instants to
// catch up with. Nothing is queried before a later instant. Rules that failed, or wait for their
// baseline or their results, don't count: they continue at the next instant, or when these arrive.
func (s *watchEvaluator) noRuleDueUntil(now time.Time) time.Time {
	last := s.latestEvaluableInstant(now)
	for _, f := range s.ruleStates {
		if f.Err == nil && !f.isQueryRunning && !f.nextInstantToEvaluate.After(last) && (f.pendingBaseline == nil || !f.pendingBaseline.isQueued) {
			return time.Time{}
		}
	}
	return last
}

func (s *watchEvaluator) isAnyRuleQuerying() bool {
	return slices.ContainsFunc(s.ruleStates, func(f *ruleState) bool { return f.isQueryRunning })
}

// noVerdictYetReason says why the rule has no verdict yet although its queries succeed; empty: it has
// one.
func (f *ruleState) noVerdictYetReason(last time.Time) string {
	switch {
	case f.Err != nil && !f.waitsForItsTurn:
	case f.pendingBaseline != nil:
		return "Reading the baseline."
	case last.Sub(f.nextInstantToEvaluate) >= f.evaluationInterval:
		return "Catching up with missed evaluations."
	}
	return ""
}

// updateAndBuildEvaluationRound returns the current evaluations. It is called once per evaluated instant.
func (s *watchEvaluator) updateAndBuildEvaluationRound(now time.Time) *watcher.EvaluationRound {
	last, blind, behind, calm := s.latestEvaluableInstant(now), false, false, len(s.ruleStates) > 0
	s.lastEvaluations = s.plan.Combine(func(i int) string { return s.ruleStates[i].noVerdictYetReason(last) })
	for i, f := range s.ruleStates {
		if f.IsShadow {
			continue
		}
		verdict := s.lastEvaluations[i].Verdict
		blind = blind || verdict == rules.VerdictBlind
		behind = behind || f.noVerdictYetReason(last) != ""
		calm = calm && (verdict == rules.VerdictHealthy || verdict == rules.VerdictLowTraffic || s.lastEvaluations[i].Sign == rules.SignNotJudged)
	}
	s.updateHealthyRoundsAndMetricsLoss(now, last, blind, calm)
	return &watcher.EvaluationRound{
		WatchSeq: s.watchSeq, VerifiesRollback: s.verifiesRollback, Evaluations: s.lastEvaluations, HasEvaluationOfPreviousRound: s.isAnyRuleQuerying(), CatchingUp: behind, ConsecutiveHealthyRounds: s.consecutiveHealthyRoundCount, MetricsLostSince: s.metricsLostSince,
	}
}

func (s *watchEvaluator) updateHealthyRoundsAndMetricsLoss(now, last time.Time, blind, calm bool) {
	switch {
	case !calm:
		s.consecutiveHealthyRoundCount, s.healthyRoundsCountedUntil = 0, last
	case last.After(s.healthyRoundsCountedUntil) && !s.isAnyRuleQuerying():
		s.consecutiveHealthyRoundCount, s.healthyRoundsCountedUntil = s.consecutiveHealthyRoundCount+1, last
	}
	switch {
	case !blind:
		s.metricsLostSince = time.Time{}
	case s.metricsLostSince.IsZero():
		s.metricsLostSince = now
	}
}
