package desk

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
)

// recordPassVote refuses a service's name while a newer version is announced, because the person probably means that one.
func (d *Desk) recordPassVote(ctx context.Context, ref watcher.WatchRef, vote authority.Vote) (watcher.WatchView, error) {
	return d.runForOpenWatch(ctx, ref, func(ctx context.Context, h *lanes.State) error {
		w, next := h.OpenWatch, h.Ledger.Queue.FindNext()
		namesWatch := ref.NumberEventIDOrService == strconv.FormatUint(w.Seq, 10) || ref.NumberEventIDOrService == w.Deployment.EventID
		if next.Version != "" && !namesWatch {
			return fmt.Errorf("%w: %s hasn't appeared yet; to pass %s instead, name its watch, %d", watcher.ErrRefused, next.Version, w.Deployment.Version, w.Seq)
		}
		vote.At, vote.QuestionSeq = d.cfg.Loop.Now(), 0
		check := func(in watcher.LaneInput) error { return watcher.CheckAcceptanceVote(*h.Lane, in) }
		err := d.applyOrderOrRecordRefusal(ctx, h, vote, watcher.LaneInput{Acceptance: &watcher.AcceptanceVote{Vote: vote}}, check)
		if err != nil {
			return err
		}
		isOfPerson := func(v authority.Vote) bool { return v.Person == vote.Person }
		if h.OpenWatch == nil || !slices.ContainsFunc(d.viewOfOpenWatch(h).EarlyPass.Votes, isOfPerson) { // another replica was faster
			return fmt.Errorf("%w: the watch has just changed, so look at it again", watcher.ErrRefused)
		}
		return nil
	})
}
