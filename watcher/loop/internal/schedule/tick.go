package schedule

import (
	"context"
	"time"

	"github.com/bakewatch/bakewatch/internal/evaluate"
	"github.com/bakewatch/bakewatch/internal/judge"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/tasks"
)

// dueWork is what one tick finds to do in all lanes. Lanes that ask Prometheus the same share a request.
type dueWork struct {
	now              time.Time
	ruleBatches      map[evaluate.Batch][]*evaluate.Progress
	missedInstant    time.Time // zero: no rule is late
	openWatchCount   int
	questionCount    int
	newEvaluatorsDue int
	writtenLaneCount int // lanes that got entries
}

// hasWrittenPortion leaves further entries to the next tick. If Prometheus is lost, thousands of watches journal that at
// once, and votes and events must not wait for them all.
func (due *dueWork) hasWrittenPortion() bool { return due.writtenLaneCount >= tasks.Portion }

// maxQuietLanesPerTick makes quiet watches take turns. They only wait for a routine query of their live version, and
// loading thousands of them from memory four times a second is slow.
const maxQuietLanesPerTick = 500

// Tick evaluates the rules that are due and drives the lanes that wait for time to pass. It calls visit for each lane
// whose turn it is. A lane that visit calls quiet may be left out of some ticks.
func (s *Scheduler) Tick(ctx context.Context, now time.Time, visit func(*lanes.State) (isQuiet bool)) Report {
	due := &dueWork{now: now, ruleBatches: map[evaluate.Batch][]*evaluate.Progress{}}
	s.tickCount++
	ticksPerTurn := 1 + s.lastOpenWatchCount/maxQuietLanesPerTick
	for i, h := range s.Lanes.All {
		turn := s.turns.Of(h)
		if turn.hasQuestion {
			due.questionCount++
		}
		if now.Before(h.IdleUntil) && turn.isQuiet && (i+s.tickCount)%ticksPerTurn != 0 {
			due.openWatchCount++
			continue
		}
		lastSeq := h.LastEntrySeq
		s.collectDueWorkOfLane(ctx, h, due)
		if h.LastEntrySeq != lastSeq {
			due.writtenLaneCount++
		}
		turn.isQuiet, turn.hasQuestion = visit(h), h.OpenWatch != nil && h.OpenWatch.Question != nil
	}
	s.startDueRuleQueries(due)
	s.advanceBaselines(ctx, now)
	wereEvaluatorsMissing := s.areEvaluatorsMissing // then the last wave still has to start
	s.areEvaluatorsMissing = due.newEvaluatorsDue > tasks.Portion
	isUnfinished := s.areEvaluatorsMissing || wereEvaluatorsMissing || due.hasWrittenPortion()
	s.lastOpenWatchCount, s.lastQuestionCount = due.openWatchCount, due.questionCount
	return Report{OpenWatches: due.openWatchCount, Missed: s.recordMissedTick(due.missedInstant, now), HasQueried: len(due.ruleBatches) > 0, IsUnfinished: isUnfinished}
}

func (s *Scheduler) collectDueWorkOfLane(ctx context.Context, h *lanes.State, due *dueWork) {
	if h.OpenWatch == nil || h.SuspendedReason != "" {
		h.DropEvaluator()
		return
	}
	if due.openWatchCount++; due.now.Before(h.IdleUntil) {
		return
	}
	if h.OpenWatch.CanChangeWithoutEvaluations() && !due.hasWrittenPortion() {
		_ = s.Apply(ctx, h.ID, watcher.LaneInput{})
	}
	if h.Evaluator == nil && due.newEvaluatorsDue > tasks.Portion {
		return // the next tick follows at once
	}
	if h.OpenWatch != nil && (h.OpenWatch.AreRulesEvaluatedNow() || h.IsRollbackRunning()) {
		_ = s.Guard(ctx, h, func() error {
			if s.ensureCurrentEvaluator(h, due) && !s.waitsForMoreNewWatches(h.Evaluator) {
				s.batchDueRulesOrSubmitIfNoneDue(ctx, h, due)
				h.IdleUntil = timeOfNextDueWork(h, due.now, s.MatchVersion(h, due.now), tasks.TickInterval*time.Duration(s.lastQuestionCount/tasks.Portion))
			}
			return nil
		})
	}
}

// timeOfNextDueWork returns until when ticks may skip a watch that doesn't change. Otherwise, each would load thousands
// of watches from memory to find nothing to do.
//
// Deadlines of questions are checked again after questionPause, so that thousands of them take turns.
func timeOfNextDueWork(h *lanes.State, now, nextMatch time.Time, questionPause time.Duration) time.Time {
	w, e := h.OpenWatch, h.Evaluator
	if h.Current() == nil || w.CanChangeWithoutEvaluations() && w.Question == nil || e.Evaluations == nil || e.Latest(now).After(e.NoRuleDueUntil) {
		return now
	}
	next := e.Latest(now).Add(e.Delay + e.Interval)
	if at := now.Add(questionPause); w.Question != nil && at.Before(next) {
		next = at
	}
	if nextMatch.After(now) && nextMatch.Before(next) {
		next = nextMatch
	}
	return next
}

// ensureCurrentEvaluator returns false if the watch has to wait for its evaluator. Building one takes time and many
// watches may open at once, so a tick builds only a portion.
func (s *Scheduler) ensureCurrentEvaluator(h *lanes.State, due *dueWork) bool {
	if h.Current() != nil {
		return true
	}
	if h.DropEvaluator(); !h.HasBegun(due.now) {
		return false
	}
	if s.AreEventsQueuingUp(due.now) && due.now.Sub(h.OpenWatch.OpenedAt).Abs() < judge.GridOf(h.OpenWatch.Plan).Interval {
		return false // starting thousands of watches would slow down opening the rest; their rules catch up
	}
	if due.newEvaluatorsDue++; due.newEvaluatorsDue > tasks.Portion {
		return false
	}
	h.StartEvaluator(s.BuildRules)
	return true
}

// portionsPerWave makes a thousand new watches start together.
const portionsPerWave = 10

// waitsForMoreNewWatches holds back the first queries of a watch while more evaluators are being built. A portion
// alone would have too few queries to be worth shortcuts, and the exact forms overload Prometheus.
func (s *Scheduler) waitsForMoreNewWatches(e *evaluate.Watch) bool {
	return e.Evaluations == nil && s.areEvaluatorsMissing && s.tickCount%portionsPerWave != 0
}

// batchDueRulesOrSubmitIfNoneDue adds the watch's due rules to the batches. If none is due, it submits the
// current evaluations, once for each instant.
func (s *Scheduler) batchDueRulesOrSubmitIfNoneDue(ctx context.Context, h *lanes.State, due *dueWork) {
	e, isAnyRuleDue := h.Evaluator, false
	last := e.Latest(due.now)
	if !last.After(e.NoRuleDueUntil) {
		return
	}
	s.Baselines.Queue(e, last)
	for _, rule := range e.Rules {
		s.followRefusals(rule, last)
		if rule.HasMissedTick(last) {
			due.missedInstant = last
		}
		if b, isDue := rule.BeginQueryIfDue(last); isDue {
			due.ruleBatches[b], isAnyRuleDue = append(due.ruleBatches[b], rule), true
		}
	}
	switch {
	case isAnyRuleDue:
		e.NoRuleDueUntil = last // the results continue from here
	case !due.hasWrittenPortion():
		s.Rounds.Run(ctx, e, due.now)
	}
}
