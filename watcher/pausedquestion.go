package watcher

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
)

func isLimitedByDisarming(r authority.Ruling) bool {
	return slices.ContainsFunc(r.PowerLimits, func(limit authority.PowerLimit) bool { return limit.Name == authority.DisarmedPowerLimitName })
}

// pauseQuestionIfDisarmed remembers the question that a new ruling closes because rollbacks are disarmed.
// Anyone may disarm, so that must not be a way to get rid of it.
func (w *Watch) pauseQuestionIfDisarmed(r authority.Ruling, at time.Time) {
	switch {
	case !isLimitedByDisarming(r):
		w.PausedQuestion, w.QuestionPausedAt = nil, time.Time{}
	case w.Question != nil:
		w.PausedQuestion, w.QuestionPausedAt = w.Question, at
	}
}

func (w *Watch) hasOpenOrPausedQuestion() bool { return w.Question != nil || w.PausedQuestion != nil }

// waitsForArming reports whether the watch must stay open for its paused question: until the bake ends, and
// at least as long as people had to vote.
func (w *Watch) waitsForArming(now time.Time) bool {
	q := w.PausedQuestion
	return q != nil && (now.Before(w.BakeEndsAt()) || now.Before(w.QuestionPausedAt.Add(q.CurrentLevelVoteTimeout())))
}
