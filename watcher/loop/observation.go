package loop

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/counting"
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
	ruleStates                   []*ruleState
	planFalseAlarmRate           rules.Probability
	lastEvaluations              []rules.Evaluation
	consecutiveHealthyRoundCount int       // consecutive rounds without a breach
	healthyRoundsCountedUntil    time.Time // the last instant counted in consecutiveHealthyRoundCount
	metricsLostSince             time.Time
	pagedMetricsLoss             *metricsLoss
	nextTrafficCheckAt           time.Time // farFuture: a check is running, or none is needed
	nextVersionMatchAt           time.Time // likewise
	isFirstVersionMatchRunning   bool
	seenVersions                 []rules.SeenVersion
}

// ruleState is the evidence of one rule, and how far it has been evaluated.
type ruleState struct {
	ruleName              string
	isShadow              bool
	queries               []rules.CompactQuery
	evidence              rules.Evidence
	nextInstantToEvaluate time.Time // the first instant that is not evaluated yet
	lastEvaluation        ownEvaluation
	lastEvaluationError   error // of the last evaluation
	isQueryRunning        bool
	hasJustCaughtUp       bool              // its last results were for several instants
	waitsForItsTurn       bool              // to catch up; then it isn't blind, although its last query timed out
	awaitedCheck          *environmentCheck // nil: no breach is held back
	lastAttemptedInstant  time.Time         // the last instant that was queried, or was due while a query ran
	evaluationInterval    time.Duration
	pendingBaseline       *baselineLearning // nil: it is learned, or the rule needs none
	usesSequentialTest    bool              // evaluations include a sequential test
	lastEValue            float64           // the test's e-value at the last verdict
	breachTracker         breachTracker
	curveRecorder         rules.CurveRecorder
}

// newWatchEvaluator starts the evidence about the judged deployment. If the plan's rules can't be
// built, because another version of Bakewatch opened the watch, all of them are blind.
func newWatchEvaluator(w *watcher.Watch, past watcher.Ledger, build func(rules.Plan) ([]rules.Rule, error)) *watchEvaluator {
	d := w.CurrentlyJudgedDeployment()
	s := &watchEvaluator{evaluationSchedule: newEvaluationSchedule(w), watchSeq: w.Seq, verifiesRollback: w.RollbackResult != nil, placeholderValues: d.PlaceholderValues(), planFalseAlarmRate: w.Plan.FalseAlarmRate}
	built, err := build(*w.Plan)
	if err == nil && len(built) != len(w.Plan.Rules) {
		err = errRuleNotBuilt
	}
	if err != nil {
		for _, spec := range w.Plan.Rules {
			s.ruleStates = append(s.ruleStates, newBlindRuleState(spec, fmt.Errorf("building the plan's rules failed: %w", err)))
		}
		return s
	}
	for i, rule := range built {
		spec := w.Plan.Rules[i]
		state := s.newRuleState(spec, rule, d)
		if learner, is := state.evidence.(rules.EvidenceUsingStartups); is {
			learner.LearnStartups(past.StartupsOfHealthyVersions(spec.Name))
		}
		if s.verifiesRollback && d.OccurredAt.Equal(w.RollbackEndedAt) { // after a fallback, the same version is evaluated from its start
			state.curveRecorder = rules.NewCurveRecorderAfterRollback(watcher.CurveOfRule(spec.Name, w.Ruling.Evaluations), w.RollbackEndedAt)
		}
		s.ruleStates = append(s.ruleStates, state)
	}
	return s
}

// newRuleState starts the evidence of one rule. A rule that panics is blind.
func (s *watchEvaluator) newRuleState(spec rules.RuleSpec, rule rules.Rule, d rules.Deployment) (f *ruleState) {
	defer func() {
		if p := recover(); p != nil {
			f = newBlindRuleState(spec, fmt.Errorf("it panicked: %v", p))
		}
	}()
	f = &ruleState{
		ruleName: spec.Name, isShadow: spec.EnforcementMode == rules.ModeShadow, evaluationInterval: s.interval,
		queries: rules.CompactQueries(rule.Queries(d)), evidence: s.newEvidenceForRule(rule, d), nextInstantToEvaluate: s.firstInstantAfter(d.OccurredAt),
		lastEvaluation: newOwnEvaluation(newPendingEvaluation(spec.Name)), lastEValue: 1,
	}
	if historical, is := f.evidence.(rules.EvidenceNeedingBaseline); is {
		f.prepareBaselineLearning(historical)
		// A plain limit works without its past. A comparison may begin with an optional request too.
		_, isComparison := f.evidence.(rules.EvidenceUsingStartups)
		f.usesSequentialTest = isComparison || f.pendingBaseline == nil || !f.pendingBaseline.currentRequest.IsOptional()
	}
	f.breachTracker = newBreachTracker(rule, f.evidence, d)
	return f
}

// newEvidenceForRule uses a rule's own evidence for verifying rollbacks, if it has any: it checks the
// target against limits alone.
func (s *watchEvaluator) newEvidenceForRule(rule rules.Rule, d rules.Deployment) rules.Evidence {
	if verifier, is := rule.(rules.RuleWithOwnRollbackVerification); is && s.verifiesRollback {
		return verifier.NewVerificationEvidence(d)
	}
	return rule.NewEvidence(d)
}

func newPendingEvaluation(rule string) rules.Evaluation {
	return rules.Evaluation{RuleName: rule, MaxPower: rules.PowerAuto, Reason: "Not evaluated yet."}
}

// farFuture is later than every evaluation.
var farFuture = time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC)

func newBlindRuleState(spec rules.RuleSpec, err error) *ruleState {
	f := &ruleState{ruleName: spec.Name, isShadow: spec.EnforcementMode == rules.ModeShadow}
	f.makeBlindForever(err)
	return f
}

// makeBlindForever makes the rule blind until the watch ends.
func (f *ruleState) makeBlindForever(err error) {
	f.pendingBaseline, f.nextInstantToEvaluate, f.lastEvaluationError = nil, farFuture, err
	f.lastEvaluation = newOwnEvaluation(f.newBlindEvaluation(err))
}

func (f *ruleState) newBlindEvaluation(err error) rules.Evaluation {
	return rules.Evaluation{RuleName: f.ruleName, Verdict: rules.VerdictBlind, MaxPower: rules.PowerAuto, Reason: "The rule can't be evaluated: " + err.Error() + "."}
}

// isCurrentForWatch reports whether the observation is about the deployment that the watch judges now. A later
// event may have changed its slot, for example.
func (s *watchEvaluator) isCurrentForWatch(w *watcher.Watch) bool {
	if s == nil || w == nil {
		return false
	}
	if w != s.lastMatchingWatch && s.watchSeq == w.Seq && s.verifiesRollback == (w.RollbackResult != nil) && maps.Equal(s.placeholderValues, w.CurrentlyJudgedDeployment().PlaceholderValues()) {
		s.lastMatchingWatch = w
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
	case f.nextInstantToEvaluate.After(last), f.lastEvaluationError != nil && !last.After(f.lastAttemptedInstant):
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

// evaluateInstant evaluates the rule at one instant. If the server failed, the same instant is
// queried again. If it never has a result, for example because series don't match while pods
// change, it is skipped, so that it can't block later ones.
func (f *ruleState) evaluateInstant(at time.Time, results []rules.QueryResult) {
	f.lastEvaluationError = f.firstErrorOfRequiredQuery(results)
	if f.lastEvaluationError != nil {
		f.lastEvaluation = newOwnEvaluation(rules.Evaluation{RuleName: f.ruleName, Verdict: rules.VerdictForError(f.lastEvaluationError), MaxPower: rules.PowerAuto, EvaluatedInstant: at, Reason: rules.DescribeQueryError(f.lastEvaluationError)})
		if !f.mustRetryLastInstant() {
			f.nextInstantToEvaluate = at.Add(f.evaluationInterval)
		}
		return
	}
	e := f.evidence.AddQueryResultsAndEvaluate(at, results)
	e.RuleName, e.EvaluatedInstant, e.PromQL = f.ruleName, at, counting.ShownQueryText(e, f.queries)
	f.lastEvaluation, f.usesSequentialTest = newOwnEvaluation(e), f.usesSequentialTest || e.SequentialTest != nil
	f.breachTracker.updateTroubleStart(e, f.evaluationInterval)
	f.nextInstantToEvaluate = at.Add(f.evaluationInterval)
}

// mustRetryLastInstant reports whether the last instant must be queried again.
func (f *ruleState) mustRetryLastInstant() bool {
	if f.lastEvaluationError == nil {
		return false
	}
	failed, ok := errors.AsType[*rules.QueryError](f.lastEvaluationError)
	return !ok || failed.Reason.IsTransient()
}

func (f *ruleState) hasTimedOut() bool {
	failed, isKnown := errors.AsType[*rules.QueryError](f.lastEvaluationError)
	return isKnown && failed.Reason == rules.QueryTimedOut
}

// evaluateBatch evaluates the rule at every instant of a batch: results[i][j] is query i at the j-th
// instant. It stops at an instant that must be queried again. It overwrites the buffer.
func (f *ruleState) evaluateBatch(b queryBatch, results [][]rules.QueryResult, buffer []rules.QueryResult) {
	defer f.makeBlindOnPanic()
	at, step := b.from, b.step
	f.hasJustCaughtUp = step != 0
	for j := 0; !at.After(b.to); j++ {
		row := buffer[:0]
		for _, ofQuery := range results {
			row = append(row, ofQuery[j])
		}
		f.evaluateInstant(at, row)
		f.curveRecorder.Record(f.lastEvaluation.unmarked())
		if f.mustRetryLastInstant() || step == 0 {
			return
		}
		at = at.Add(step)
	}
}

// makeBlindOnPanic makes a rule blind that panics.
func (f *ruleState) makeBlindOnPanic() {
	if p := recover(); p != nil {
		f.lastEvaluationError = fmt.Errorf("it panicked: %v", p)
		f.lastEvaluation = newOwnEvaluation(f.newBlindEvaluation(f.lastEvaluationError))
	}
}

// noRuleDueUntil returns the latest instant, or the zero time while a rule still has instants to
// catch up with. Nothing is queried before a later instant. Rules that failed, or wait for their
// baseline or their results, don't count: they continue at the next instant, or when these arrive.
func (s *watchEvaluator) noRuleDueUntil(now time.Time) time.Time {
	last := s.latestEvaluableInstant(now)
	for _, f := range s.ruleStates {
		if f.lastEvaluationError == nil && !f.isQueryRunning && !f.nextInstantToEvaluate.After(last) && (f.pendingBaseline == nil || !f.pendingBaseline.isQueued) {
			return time.Time{}
		}
	}
	return last
}

func (s *watchEvaluator) isAnyRuleQuerying() bool {
	return slices.ContainsFunc(s.ruleStates, func(f *ruleState) bool { return f.isQueryRunning })
}

// firstErrorOfRequiredQuery returns the first error of a query that isn't optional.
func (f *ruleState) firstErrorOfRequiredQuery(results []rules.QueryResult) error {
	for i, r := range results {
		if r.Err != nil && !f.queries[i].Expand().IsOptional {
			return r.Err
		}
	}
	return nil
}

// updateAndBuildEvaluationRound returns the current evaluations. It is called once per evaluated instant.
func (s *watchEvaluator) updateAndBuildEvaluationRound(now time.Time) *watcher.EvaluationRound {
	last, blind, behind, calm := s.latestEvaluableInstant(now), false, false, len(s.ruleStates) > 0
	s.lastEvaluations = s.evaluationsWithMarkedBreaches(last)
	for i, f := range s.ruleStates {
		if f.isShadow {
			continue
		}
		verdict := s.lastEvaluations[i].Verdict
		blind = blind || verdict == rules.VerdictBlind
		behind = behind || f.noVerdictYetReason(last) != ""
		calm = calm && (verdict == rules.VerdictHealthy || verdict == rules.VerdictLowTraffic)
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

var errRuleNotBuilt = errors.New("a rule is missing")
