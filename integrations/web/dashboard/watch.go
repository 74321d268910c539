package dashboard

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/messages"
)

// timelineTimeout is how long a question may wait for its timeline.
const timelineTimeout = time.Second

type watchPage struct {
	Banner    watchBanner
	Rules     []shownRule
	Timeline  []timelineItem // nil: the journal can't be read, or has dropped the entries
	Reasoning []messages.ReasoningLine
	Links     []actions.Link
	ReportSeq uint64
	LogErrors *logErrors // nil: no logs were read
}

func (d *Dashboard) buildWatchPage(r pageRequest) (page, error) {
	lanes, err := d.ListLanes(r.Context())
	if err != nil {
		return page{}, err
	}
	if c := findCandidateInLanes(lanes, r.PathValue("watch")); c != nil {
		return buildApprovalPage(r, c), nil
	}
	view, entries, err := d.loadWatch(r.Context(), lanes, r.PathValue("watch"))
	if err != nil {
		return page{}, err
	}
	if d.ReleaseOf != nil {
		view.Release = d.ReleaseOf(view)
	}
	if d.NamePods != nil {
		view = d.NamePods(view)
	}
	_, lane := findWatchInLanes(lanes, view.WatchSeq)
	if r.viewer.OnlyQuestion == 0 { // a personal link allows no order
		view.RollbackOffer = d.findOfferForWatch(r.Context(), view, lane)
	}
	w := newShownWatch(messages.BesideReasoning(view), r.now)
	w.Continuation = findContinuation(view, lane)
	w.hasSuccessor = view.Outcome != "" && !slices.ContainsFunc(lanes, func(l watcher.LaneView) bool { return isLastWatchOfIdleLane(l, view.WatchSeq) })
	content := watchPage{Banner: newWatchBanner(w, r, lanes), Rules: w.Rules(), Timeline: w.buildTimeline(entries), Reasoning: w.listReasoning()}
	content.Banner.HasFalseAlarmButton = r.viewer.OnlyQuestion == 0 && offersFalseAlarmReport(lanes, view.WatchSeq, d.History.FindRelease(view.WatchSeq))
	content.Banner.HasPassButton = r.viewer.OnlyQuestion == 0 && offersEarlyPass(view)
	content.ReportSeq = view.WatchSeq
	content.LogErrors = d.buildLogErrors(r, view.WatchSeq)
	if len(entries) > 0 && entries[0].ReopensWatchSeq != 0 {
		content.ReportSeq = entries[0].ReopensWatchSeq
	}
	if view.Plan != nil {
		content.Links = messages.ListLinksOfWatch(view, r.now)
		for i, rule := range content.Rules {
			content.Rules[i].QueryURL = d.QueryURL(view.Plan.PrometheusName, rule.PromQL.String(), rule.EvaluatedInstant)
		}
	}
	return page{Title: w.pageTitle(), UpdatesItself: true, templateName: "watch", content: content}, nil
}

// loadWatch returns a watch with its journal entries. If a lane still knows the watch, it does without them rather than fail.
func (d *Dashboard) loadWatch(ctx context.Context, lanes []watcher.LaneView, number string) (watcher.WatchView, []watcher.Entry, error) {
	seq, err := strconv.ParseUint(number, 10, 64)
	if err != nil || seq == 0 {
		return watcher.WatchView{}, nil, fmt.Errorf("%w: %q is not the number of a watch", watcher.ErrNotFound, number)
	}
	view, lane := findWatchInLanes(lanes, seq)
	if view != nil && view.Outcome == "" {
		ctx, cancel := context.WithTimeout(ctx, timelineTimeout)
		defer cancel()
		entries, _ := d.readWatchCached(ctx, watchRevision{seq, lane.LastEntrySeq})
		return *view, entries, nil
	}
	entries, err := d.readWatchCached(ctx, watchRevision{seq, lane.LastEntrySeq})
	if view == nil && err != nil {
		return watcher.WatchView{}, nil, err
	}
	if view == nil { // a lane remembers only its last watches
		then := watcher.RebuildLane(entries[0].Lane, entries)
		view, _ = findWatchInLanes([]watcher.LaneView{{Lane: then.ID, PastWatches: then.Ledger.PastWatches}}, seq)
	}
	if view == nil {
		return watcher.WatchView{}, nil, fmt.Errorf("%w: the journal doesn't say how watch %d ended", watcher.ErrNotFound, seq)
	}
	view.IsFalseAlarm = view.IsFalseAlarm || d.History.FindRelease(seq).IsFalseAlarm // it may have been reported much later
	ended := watcher.CompleteEndedWatchView(*view, entries)
	ended.Evaluations = watcher.EvaluationsWithJournaledCurves(ended.Evaluations, seq, entries)
	return ended, entries, nil
}

// findRecentWatch returns the watch that the path names, if its lane still knows it. Only such a watch takes orders.
func (d *Dashboard) findRecentWatch(r pageRequest) (watcher.WatchView, watcher.LaneView, error) {
	lanes, err := d.ListLanes(r.Context())
	if err != nil {
		return watcher.WatchView{}, watcher.LaneView{}, err
	}
	seq, _ := strconv.ParseUint(r.PathValue("watch"), 10, 64) // no watch has the number 0
	view, lane := findWatchInLanes(lanes, seq)
	if view == nil {
		return watcher.WatchView{}, watcher.LaneView{}, fmt.Errorf("%w: %q is not the number of a recent watch", watcher.ErrNotFound, r.PathValue("watch"))
	}
	return *view, lane, nil
}

func findWatchInLanes(lanes []watcher.LaneView, seq uint64) (*watcher.WatchView, watcher.LaneView) {
	for _, lane := range lanes {
		if lane.OpenWatch != nil && lane.OpenWatch.WatchSeq == seq {
			return lane.OpenWatch, lane
		}
		if i := slices.IndexFunc(lane.PastWatches, func(p watcher.PastWatch) bool { return p.WatchSeq == seq }); i >= 0 {
			view := lane.PastWatches[i].ToView(lane.Lane)
			view.GitText, view.AwaitedPullRequest = watcher.Ledger{Proposals: lane.Proposals}.DescribeProposal(seq)
			if isLastWatchOfIdleLane(lane, seq) {
				view.LiveMismatch = lane.LiveMismatch
			}
			return &view, lane
		}
	}
	return nil, watcher.LaneView{}
}

func isLastWatchOfIdleLane(lane watcher.LaneView, seq uint64) bool {
	return lane.OpenWatch == nil && len(lane.PastWatches) > 0 && lane.PastWatches[len(lane.PastWatches)-1].WatchSeq == seq
}

// watchRevision names a watch's entries as long as its lane gets no new one.
type watchRevision struct{ watch, lastEntryOfLane uint64 }

// readWatchCached keeps open pages from reading the journal at every update.
func (d *Dashboard) readWatchCached(ctx context.Context, revision watchRevision) ([]watcher.Entry, error) {
	if entries, ok := d.recentlyReadWatches.Get(revision); ok {
		return entries, nil
	}
	entries, err := d.ReadWatch(ctx, revision.watch)
	if err != nil {
		return nil, err
	}
	d.recentlyReadWatches.Add(revision, entries)
	return entries, nil
}
