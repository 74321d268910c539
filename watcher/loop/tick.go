package loop

import (
	"context"
	"time"

	"github.com/bakewatch/bakewatch/watcher"
)

// dueWork is what one tick finds to do in all lanes. Lanes that ask Prometheus the same share a request.
type dueWork struct {
	now              time.Time
	ruleBatches      map[queryBatch][]ruleRef
	versionMatches   map[versionMatchBatch][]versionMatch
	missedInstant    time.Time // zero: no rule is late
	openWatchCount   int
	questionCount    int
	newEvaluatorsDue int
	writtenLaneCount int // lanes that got entries
}

// hasWrittenPortion leaves further entries to the next tick. If Prometheus is lost, thousands of watches journal that at
// once, and votes and events must not wait for them all.
func (due *dueWork) hasWrittenPortion() bool { return due.writtenLaneCount >= portionSize }

// maxQuietLanesPerTick makes quiet watches take turns. They only wait for a routine query of their live version, and
// loading thousands of them from memory four times a second is slow.
const maxQuietLanesPerTick = 500

// tick evaluates the rules that are due and drives the lanes that wait for time to pass.
func (o *Owner) tick(ctx context.Context, now time.Time) {
	o.dropOldSurveys(now)
	o.retryUnwrittenRollbackEnds(ctx)
	o.submitLanesOfCompleteEnvironmentChecks(ctx)
	due := &dueWork{now: now, ruleBatches: map[queryBatch][]ruleRef{}, versionMatches: map[versionMatchBatch][]versionMatch{}}
	var problems []JournalProblem
	o.tickCount++
	ticksPerTurn := 1 + o.lastOpenWatchCount/maxQuietLanesPerTick
	for i, h := range o.laneStates {
		if h.hasQuestion {
			due.questionCount++
		}
		if now.Before(h.nothingDueUntil) && h.isQuiet && (i+o.tickCount)%ticksPerTurn != 0 {
			due.openWatchCount++
			continue
		}
		lastSeq := h.LastEntrySeq
		o.collectDueWorkOfLane(ctx, h, due)
		if h.LastEntrySeq != lastSeq {
			due.writtenLaneCount++
		}
		o.queueLiveQueryIfDue(h, now)
		o.targetFinder.searchIfDue(o, h, now)
		before := len(problems)
		problems = h.appendJournalProblems(problems)
		h.hasQuestion = h.OpenWatch != nil && h.OpenWatch.Question != nil
		h.isQuiet = len(problems) == before && h.liveVersionTracker.isRoutine(h)
	}
	o.startDueRuleQueries(due)
	o.startDueInstanceQueries()
	o.startVersionMatches(due)
	o.advanceBaselinesOfAllLanes(ctx, now)
	o.publishJournalProblems(problems)
	o.startQueuedLiveQueries()
	o.startDiscoveryIfDue(now)
	o.newLanePoller.startRoundIfDue(o)
	wereEvaluatorsMissing := o.areEvaluatorsMissing // then the last wave still has to start
	o.areEvaluatorsMissing = due.newEvaluatorsDue > portionSize
	o.isTickUnfinished = o.areEvaluatorsMissing || wereEvaluatorsMissing || due.hasWrittenPortion()
	o.lastOpenWatchCount, o.lastQuestionCount = due.openWatchCount, due.questionCount
	o.MetricsRecorder.SetOpenWatches(due.openWatchCount)
	if missed := o.recordMissedTick(due.missedInstant, now); len(due.ruleBatches) > 0 || missed > 0 {
		o.MetricsRecorder.ObserveTickAndMissedEvaluations(o.Now().Sub(now), missed)
	}
}

func (o *Owner) collectDueWorkOfLane(ctx context.Context, h *laneState, due *dueWork) {
	if h.OpenWatch == nil || h.SuspendedReason != "" {
		h.watchEvaluator = nil
		return
	}
	if due.openWatchCount++; due.now.Before(h.nothingDueUntil) {
		return
	}
	if h.OpenWatch.CanChangeWithoutEvaluations() && !due.hasWrittenPortion() {
		_ = o.applyInputAndStartRollback(ctx, h.ID, watcher.LaneInput{})
	}
	if h.watchEvaluator == nil && due.newEvaluatorsDue > portionSize {
		return // the next tick follows at once
	}
	if h.OpenWatch != nil && h.OpenWatch.AreRulesEvaluatedNow() {
		_ = o.runAndSuspendLaneOnRepeatedPanic(ctx, h, func() error {
			if o.ensureCurrentEvaluator(h, due) && !o.waitsForMoreNewWatches(h.watchEvaluator) {
				o.batchDueRulesOrSubmitIfNoneDue(ctx, h, due)
				due.addVersionMatchIfDue(h)
				h.nothingDueUntil = h.timeOfNextDueWork(due.now, tickInterval*time.Duration(o.lastQuestionCount/portionSize))
			}
			return nil
		})
	}
}

// timeOfNextDueWork returns until when ticks may skip a watch that doesn't change. Otherwise, each would load thousands
// of watches from memory to find nothing to do.
//
// Deadlines of questions are checked again after questionPause, so that thousands of them take turns.
func (h *laneState) timeOfNextDueWork(now time.Time, questionPause time.Duration) time.Time {
	w, s := h.OpenWatch, h.watchEvaluator
	if !s.isCurrentForWatch(w) || w.CanChangeWithoutEvaluations() && w.Question == nil || s.lastEvaluations == nil || s.latestEvaluableInstant(now).After(h.noRuleDueUntil) {
		return now
	}
	next := truncateToInterval(now, s.interval).Add(s.interval)
	if at := now.Add(questionPause); w.Question != nil && at.Before(next) {
		next = at
	}
	if s.nextVersionMatchAt.After(now) && s.nextVersionMatchAt.Before(next) {
		next = s.nextVersionMatchAt
	}
	return next
}

// ensureCurrentEvaluator returns false if the watch has to wait for its evaluator. Building one takes time and many
// watches may open at once, so a tick builds only a portion.
func (o *Owner) ensureCurrentEvaluator(h *laneState, due *dueWork) bool {
	if h.watchEvaluator.isCurrentForWatch(h.OpenWatch) {
		return true
	}
	h.watchEvaluator = nil
	schedule := newEvaluationSchedule(h.OpenWatch)
	if !schedule.hasFirstInstantPassed(h.OpenWatch, due.now) {
		return false
	}
	if o.areEventsQueuingUp(due.now) && due.now.Sub(h.OpenWatch.OpenedAt).Abs() < schedule.interval {
		return false // starting thousands of watches would slow down opening the rest; their rules catch up
	}
	if due.newEvaluatorsDue++; due.newEvaluatorsDue > portionSize {
		return false
	}
	h.watchEvaluator, h.noRuleDueUntil = newWatchEvaluator(h.OpenWatch, h.Ledger, o.BuildRules), time.Time{}
	return true
}

// portionsPerWave makes a thousand new watches start together.
const portionsPerWave = 10

// waitsForMoreNewWatches holds back the first queries of a watch while more evaluators are being built. A portion
// alone would have too few queries to be worth shortcuts, and the exact forms overload Prometheus.
func (o *Owner) waitsForMoreNewWatches(s *watchEvaluator) bool {
	return s.lastEvaluations == nil && o.areEvaluatorsMissing && o.tickCount%portionsPerWave != 0
}

// batchDueRulesOrSubmitIfNoneDue adds the watch's due rules to the batches. If none is due, it submits the
// current evaluations, once for each instant.
func (o *Owner) batchDueRulesOrSubmitIfNoneDue(ctx context.Context, h *laneState, due *dueWork) {
	s, isAnyRuleDue := h.watchEvaluator, false
	last := s.latestEvaluableInstant(due.now)
	if !last.After(h.noRuleDueUntil) {
		return
	}
	o.queueRulesForBaselineQuery(h, s, last)
	for _, f := range s.ruleStates {
		if f.hasMissedTick(last) {
			due.missedInstant = last
		}
		if b, isDue := f.markQueryRunningIfDue(last); isDue {
			b.prometheusName, isAnyRuleDue = h.OpenWatch.Plan.PrometheusName, true
			due.ruleBatches[b] = append(due.ruleBatches[b], ruleRef{h, s, f})
		}
	}
	switch {
	case isAnyRuleDue:
		h.noRuleDueUntil = last // the results continue from here
	case !due.hasWrittenPortion():
		o.submitEvaluationsAndStartRollback(ctx, h, s, due.now)
	}
}
