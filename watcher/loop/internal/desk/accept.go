package desk

import (
	"context"
	"fmt"
	"strconv"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/watcher"
)

// recordAcceptanceVote reads the finding of an ended watch from the journal, outside the loop.
func (d *Desk) recordAcceptanceVote(ctx context.Context, ref watcher.WatchRef, vote authority.Vote) (watcher.WatchView, error) {
	shown, err := d.ShowWatch(ctx, ref)
	if err != nil {
		return watcher.WatchView{}, err
	}
	if shown.PreparedCandidate != nil {
		return watcher.WatchView{}, fmt.Errorf("%w: %s isn't deployed yet; ahead of time, use the label accept", watcher.ErrRefused, shown.Version)
	}
	ref = watcher.WatchRef{NumberEventIDOrService: strconv.FormatUint(shown.WatchSeq, 10)}
	err = d.cfg.Loop.Call(ctx, func(ctx context.Context) error {
		found, h, err := d.findWatch(ref)
		if err != nil {
			return err
		}
		vote.At = d.cfg.Loop.Now()
		accept := &watcher.AcceptanceVote{Vote: vote}
		if found.Outcome != "" {
			d.addEndedWatch(accept, shown)
		}
		check := func(in watcher.LaneInput) error { return watcher.CheckAcceptanceVote(*h.Lane, in) }
		if err := d.applyOrderOrRecordRefusal(ctx, h, vote, watcher.LaneInput{Acceptance: accept}, check); err != nil {
			return err
		}
		if !h.Ledger.Accepted.HasVote(vote) { // another replica was faster
			return fmt.Errorf("%w: the watch has just changed, so look at it again", watcher.ErrRefused)
		}
		return nil
	})
	if err != nil {
		return watcher.WatchView{}, err
	}
	return d.ShowWatch(ctx, ref)
}

func (d *Desk) addEndedWatch(accept *watcher.AcceptanceVote, ended watcher.WatchView) {
	if ended.Deployment != nil {
		ended.Plan = d.cfg.PlanForDeployment(*ended.Deployment)
	}
	if ended.Plan != nil {
		accept.OnCall = d.cfg.OnCallPeopleForPlan(*ended.Plan)
	}
	accept.Ended = &ended
}
