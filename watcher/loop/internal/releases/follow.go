package releases

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/proposal"
	"github.com/bakewatch/bakewatch/internal/release"
	"github.com/bakewatch/bakewatch/internal/release/describe"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
)

// Lead makes the parts follow the lane's decision. It returns false if the journal refused any.
func (c *Coordinator) Lead(ctx context.Context, h *lanes.State) bool {
	decision := h.Ledger.Release
	if decision == nil || !decision.IsOpen || h.SuspendedReason != "" {
		return true
	}
	var inputs []lanes.Input
	isListed := map[*lanes.State]bool{}
	for _, p := range decision.Moving() {
		other := c.Lanes.Own(p.Lane())
		if other == nil || isListed[other] || !other.HasYetToFollow(p) || c.findNewObstacle(decision, p) != "" {
			continue
		}
		isListed[other] = true
		follow := &release.Follow{Lead: release.Ref{Lane: h.ID, WatchSeq: decision.WatchSeq}, Reach: decision.Reach, Part: p}
		inputs = append(inputs, lanes.Input{Lane: other.ID, LaneInput: watcher.LaneInput{Follow: follow, PlanToReopen: c.planOf(other.Lane)}})
	}
	for portion := range slices.Chunk(inputs, lanes.MaxConcurrentInputs) {
		if errors.Join(c.ApplyAll(ctx, portion)...) != nil {
			return false
		}
	}
	return true
}

// findNewObstacle says why a part that has yet to follow must stay after all. The daemon may have been down since the
// decision. A tool's step moves its parts whatever their lanes do.
func (c *Coordinator) findNewObstacle(decision *release.Decision, p release.Part) string {
	if p.IsOfTool && decision.ToolStep() != "" {
		return ""
	}
	return c.describePart(p, decision.Reach).FindObstacle()
}

// AwaitStep is for a lane with an unfinished rollback. One that another part's step moves waits for that step, which
// may be a pull request. If the step wasn't taken, it returns the result.
func (c *Coordinator) AwaitStep(w *watcher.Watch) (waits bool, result *actions.RollbackResult) {
	if !w.RollbackIntent.Subject.Release.Follows || w.WaitingDeploymentEntry != nil || w.TargetLiveEventID != "" {
		return false, nil
	}
	ref := w.Ruling.Release.Lead
	lead, _ := c.Lanes.FindPublished(ref.Lane)
	if open := lead.OpenWatch; open != nil && open.Seq == ref.WatchSeq {
		return open.RollbackResult == nil && lead.SuspendedReason == "", nil
	}
	i := slices.IndexFunc(lead.Ledger.PastWatches, func(p watcher.PastWatch) bool { return p.WatchSeq == ref.WatchSeq })
	if isFailing := !w.Ruling.Release.IsHealthy; i < 0 || isFailing && w.RollbackIntent.Subject.Release.MayGoAlone {
		return false, nil
	}
	failed := actions.RollbackResult{IdempotencyKey: w.RollbackIntent.IdempotencyKey, Status: actions.ResultFailed}
	text := fmt.Sprintf("It was to be rolled back in one step with %s (watch %d), which", ref.Lane.Service, ref.WatchSeq)
	switch past := lead.Ledger.PastWatches[i]; past.Outcome {
	case watcher.OutcomeRollbackFailed:
		failed.FailureOrDoubtReason = text + " failed."
		if past.LiveAfterFailure == past.Version {
			failed.LiveVersion = w.Deployment.Version
		}
		return false, &failed
	case watcher.OutcomeCancelled, watcher.OutcomeSuperseded:
		return false, new(failed.WithProposal(proposal.Status{State: proposal.Withdrawn, Text: text + " was withdrawn."}))
	default:
		return false, nil
	}
}

// tickInterval is longer than the loop's, because a tick reads all lanes.
const tickInterval = time.Second

// Tick finishes what follows from each decision.
func (c *Coordinator) Tick(ctx context.Context, now time.Time) {
	if now.Sub(c.lastTickAt).Abs() < tickInterval {
		return
	}
	c.lastTickAt = now
	maps.DeleteFunc(c.surveys, func(id rules.LaneID, s *survey) bool { return !s.isAbout(c.Lanes.Own(id).Lane) })
	c.failed = c.listFailedReleases()
	for _, h := range c.Lanes.All {
		decision := h.Ledger.Release
		if decision == nil || !decision.IsOpen || !c.Lead(ctx, h) {
			continue
		}
		whole := locateAll(c.Lanes, decision.Whole, decision.Own)
		if slices.ContainsFunc(whole.Parts, func(p release.Part) bool { return p.Moves && p.State == release.RollingBack }) {
			continue
		}
		for i, p := range whole.Parts {
			if p.Moves && p.State == release.Live {
				whole.Parts[i].Why = c.findNewObstacle(decision, p)
			}
		}
		end, isOver := release.End{WatchSeq: decision.WatchSeq, Plan: c.planOf(h.Lane)}, true
		switch mayHaveLeftRest := decision.ToolStep() != "" && decision.MayLeaveRest; {
		case mayHaveLeftRest && len(describe.Failed(whole)) == 0: // the page about a failed part must not wait
			isOver = c.lookForRest(ctx, h, &end)
		case decision.LooksForRest():
			end.Text, isOver = c.askAboutRest(ctx, h)
		}
		if !decision.AsksAboutRest && end.Text == "" {
			end.Result = whole
		}
		if isOver {
			_ = c.Apply(ctx, h.ID, watcher.LaneInput{ReleaseEnd: &end}) // the next tick tries again
		}
	}
}
