package watcher

import (
	"cmp"
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// RolloutStage is the rollout stage that the deployment tool reported last. It is a value: its methods
// return a copy, or nil for nil.
type RolloutStage struct {
	Name            string
	StartedAt       time.Time
	PassedAt        time.Time // since when it may be promoted; zero: it may not
	LastPutOnHoldAt time.Time // when it was last put on hold; zero: never
	HoldCount       int
}

func (s *RolloutStage) withPass(at time.Time) *RolloutStage {
	return s.copyWithChange(func(n *RolloutStage) { n.PassedAt = at })
}

func (s *RolloutStage) withHold(at time.Time) *RolloutStage {
	return s.copyWithChange(func(n *RolloutStage) { n.PassedAt, n.LastPutOnHoldAt, n.HoldCount = time.Time{}, at, n.HoldCount+1 })
}

// withPassWithdrawn withdraws a pass. Whatever people vote, the stage must pass again afterwards.
func (s *RolloutStage) withPassWithdrawn() *RolloutStage {
	return s.copyWithChange(func(n *RolloutStage) { n.PassedAt = time.Time{} })
}

// A stage that alternates between pass and hold must wait longer each time before it can pass again:
// first not at all, then a minute, then twice as long each time, up to a day.
const (
	minStagePassDelayAfterRepeatedHolds = time.Minute
	maxStagePassDelayAfterRepeatedHolds = 24 * time.Hour
)

func (s *RolloutStage) nextPassAllowedAt() time.Time {
	if s.HoldCount < 2 {
		return s.LastPutOnHoldAt
	}
	return s.LastPutOnHoldAt.Add(min(minStagePassDelayAfterRepeatedHolds<<min(s.HoldCount-2, 11), maxStagePassDelayAfterRepeatedHolds))
}

func (s *RolloutStage) copyWithChange(change func(*RolloutStage)) *RolloutStage {
	if s == nil {
		return nil
	}
	next := *s
	change(&next)
	return &next
}

// startStageIfNew starts the bake of a stage. Rules keep their evidence, because the version is the same.
// Late reports of earlier stages are ignored.
func (w *Watch) startStageIfNew(d rules.Deployment, at time.Time) {
	if d.Step != rules.DeploymentStageReached || !w.BakeStartedAt.IsZero() {
		return
	}
	since := at
	if !d.OccurredAt.IsZero() && d.OccurredAt.Before(at) {
		since = d.OccurredAt
	}
	if since.Before(w.Deployment.OccurredAt) {
		since = w.Deployment.OccurredAt
	}
	if s := w.Stage; s != nil && (s.Name == d.StageName && !d.ShouldWatchAgain || since.Before(s.StartedAt)) {
		return
	}
	w.Stage, w.IsRolloutSlow = &RolloutStage{Name: d.StageName, StartedAt: since}, false
}

func (w *Watch) isInAnyRolloutStage() bool {
	return w.Stage != nil && w.BakeStartedAt.IsZero() && w.RollbackDecision == nil
}

// promotableSince returns since when the stage may be promoted, or zero. Without metrics it may not.
func (w *Watch) promotableSince() time.Time {
	if w.AreMetricsLost {
		return time.Time{}
	}
	return cmp.Or(w.Stage.PassedAt, w.passedEarlyAt())
}

func (w *Watch) stageBakeEndsAt() time.Time {
	return w.Stage.StartedAt.Add(time.Duration(w.Plan.StageBakeDuration(w.Stage.Name)))
}

// newStagePassOrHoldEntry notes once that a stage may be promoted, by the same rules by which a watch passes. A
// stage that doesn't pass by the end of its bake, or is breached later, is put on hold.
func (l Lane) newStagePassOrHoldEntry(in LaneInput) (Entry, bool) {
	w := l.OpenWatch
	if !l.inputHasUsableEvaluations(in) || in.EvaluationRound.HasEvaluationOfPreviousRound || w.Question != nil || !w.isInAnyRolloutStage() {
		return Entry{}, false
	}
	over := !in.Now.Before(w.stageBakeEndsAt().Add(in.EvaluationRound.Lateness))
	breached, unjudged := w.OneBreachedAndOneUnjudgedReason(withVerdictsAtBakeEnd(in.EvaluationRound.Evaluations))
	switch {
	case !w.Stage.PassedAt.IsZero():
		reason := cmp.Or(breached, w.describeHold(in.EvaluationRound.Evaluations))
		if reason == "" {
			return Entry{}, false
		}
		return w.newStageHeldNote("must not be promoted any more", reason, in.Now), true
	case in.Now.Before(w.Stage.nextPassAllowedAt()), breached == "" && w.waitsForArming(in.Now):
		return Entry{}, false
	case !over:
		return w.newEarlyStagePassNote(in)
	case breached == "" && unjudged == "":
		return Entry{Kind: EntryNoted, NoteTopic: NoteTopicStagePassed, Text: fmt.Sprintf("Stage %s passed. %s", w.Stage.Name, w.adviseAfterStage())}, true
	case w.Stage.LastPutOnHoldAt.IsZero() && !w.waitsForCatchUp(in, w.stageBakeEndsAt()):
		return w.newStageHeldNote("is on hold", cmp.Or(breached, unjudged), in.Now), true
	}
	return Entry{}, false
}

func (w *Watch) newStageHeldNote(state, reason string, now time.Time) Entry {
	text := fmt.Sprintf("Stage %s %s. %s", w.Stage.Name, state, reason)
	if next := w.Stage.withHold(now).nextPassAllowedAt(); next.After(now) {
		text += fmt.Sprintf(" Because it keeps changing, it can't pass again before %s.", next.UTC().Format(time.RFC3339))
	}
	return Entry{Kind: EntryNoted, NoteTopic: NoteTopicStageHeld, Text: text}
}

// newEarlyStagePassNote returns the note that a stage passed early, once every statistical
// test has proved it healthy.
func (w *Watch) newEarlyStagePassNote(in LaneInput) (Entry, bool) {
	minimum := min(w.Plan.MinBakeDuration, w.Plan.StageBakeDuration(w.Stage.Name))
	if in.Now.Before(w.Stage.StartedAt.Add(time.Duration(minimum))) {
		return Entry{}, false
	}
	proofs, all := w.provenHealthyReasons(in.EvaluationRound.Evaluations)
	if !all {
		return Entry{}, false
	}
	early := rules.Duration(w.stageBakeEndsAt().Sub(in.Now).Round(time.Second))
	return Entry{Kind: EntryNoted, NoteTopic: NoteTopicStagePassed, Text: fmt.Sprintf("Stage %s passed %s early. %s %s", w.Stage.Name, early, w.adviseAfterStage(), proofs)}, true
}

// rolloutDurationStartsAt returns the start of the plan's roll_out timeout: when the watch opened, or when
// the current stage's bake ended.
func (w *Watch) rolloutDurationStartsAt() time.Time {
	if w.Stage == nil {
		return findRolloutBeginning(w)
	}
	return w.stageBakeEndsAt()
}

func (w *Watch) describeSlowRollout() string {
	if w.Stage == nil {
		return fmt.Sprintf("The rollout of %s hasn't finished after %s.", w.Deployment.Version, w.Plan.MaxRolloutDuration)
	}
	return fmt.Sprintf("The rollout is still at stage %s, %s after its bake ended.", w.Stage.Name, w.Plan.MaxRolloutDuration)
}
