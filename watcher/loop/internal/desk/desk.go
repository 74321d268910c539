// Package desk serves people: it finds the watch that they mean, checks who they are, and turns their votes and orders into
// inputs of lanes.
package desk

import (
	"context"
	"fmt"
	"strconv"
	"sync"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/release"
	"github.com/bakewatch/bakewatch/internal/rename"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/budget"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/releases"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/tasks"
)

// Config is what a Desk works with.
type Config struct {
	Loop     *tasks.Loop
	Lanes    *lanes.Table
	Budget   *budget.Tracker
	Releases *releases.Coordinator
	Apply    lanes.ApplyFunc
	ApplyAll func(context.Context, []lanes.Input) []error
	// Complete returns an input as Apply would pass it to the lane.
	Complete func(*lanes.State, watcher.LaneInput) watcher.LaneInput
	Names    func() *rename.Names

	// These are those of loop.Config.
	Journal                      watcher.Journal
	Partition                    string
	PartitionOfLane              func(rules.LaneID) string
	PlanForDeployment            func(rules.Deployment) *rules.Plan
	ActiveSafetyGuardsForService func(service string) watcher.ActiveSafetyGuards
	RollbackSwitch               RollbackSwitch
	OnCallPeopleForPlan          func(rules.Plan) watcher.OnCallPeople
	CurrentArmingPermissions     func() authority.ArmingPermissions
	CurrentPeopleDirectory       func() authority.PeopleDirectory
	HoldOf                       func(rules.LaneID) release.Hold
}

// Desk is for any goroutine but the loop's. Its methods are also those of loop.Owner, so they are public.
type Desk struct {
	cfg      Config
	armingMu sync.Mutex // keeps a change of the switch and its note together
}

// New returns a desk.
func New(c Config) *Desk {
	if c.HoldOf == nil {
		c.HoldOf = func(rules.LaneID) release.Hold { return release.Hold{} }
	}
	if c.Names == nil {
		c.Names = func() *rename.Names { return nil }
	}
	return &Desk{cfg: c}
}

var _ watcher.Desk = (*Desk)(nil)

// RecordDeliveryResult records whether a notification was delivered.
func (d *Desk) RecordDeliveryResult(ctx context.Context, lane rules.LaneID, told watcher.NotificationDelivery) error {
	if lane == watcher.BudgetJournalLaneID {
		return nil // no deadline depends on it, and this lane must not be listed as a service
	}
	return d.cfg.Loop.Call(ctx, func(ctx context.Context) error {
		return d.cfg.Apply(ctx, lane, watcher.LaneInput{NotificationDelivery: &told})
	})
}

// ShowWatch implements watcher.Desk.
func (d *Desk) ShowWatch(ctx context.Context, ref watcher.WatchRef) (view watcher.WatchView, err error) {
	if c, err := d.findCandidateOfVote(ref, authority.Vote{}); err != nil {
		return view, err
	} else if c != nil {
		return c.ToView(c.Deployment.LaneID()), nil
	}
	last := uint64(0)
	err = d.cfg.Loop.Call(ctx, func(context.Context) error {
		found, h, err := d.findWatch(ref)
		if queued, isQueued := d.findQueuedEvent(ref); isQueued && (queued.Outcome == "" || err != nil) {
			view = queued
			return nil
		}
		if err != nil {
			return err
		}
		view, last = found, seqByWhichWatchHadEnded(h.Lane, found.WatchSeq)
		if view.Outcome == "" && h.Current() != nil {
			view.Evaluations = h.Evaluator.Curves().AddTo(view.Evaluations)
		}
		return nil
	})
	if err != nil {
		return view, err
	}
	if view.Outcome != "" && view.WatchSeq != 0 {
		view = d.addLaterEvents(ctx, ref, d.completeEndedWatchView(ctx, view, last))
	}
	view.Release, view.Hold = d.ReleaseOf(view), d.cfg.HoldOf(view.Lane)
	view.RenamedTo = d.cfg.Names().FindNewName(view.Lane)
	return view, nil
}

// ReleaseOf returns the watch's release as it stands now, or nil. It doesn't wait for the loop.
func (d *Desk) ReleaseOf(view watcher.WatchView) *release.Whole {
	return releases.View(d.cfg.Lanes, view)
}

// runForOpenWatch calls f for an open watch and returns the watch afterwards.
func (d *Desk) runForOpenWatch(ctx context.Context, ref watcher.WatchRef, f func(context.Context, *lanes.State) error) (view watcher.WatchView, err error) {
	err = d.cfg.Loop.Call(ctx, func(ctx context.Context) error {
		found, h, err := d.findWatch(ref)
		if err == nil {
			view, err = d.runIfWatchIsOpen(found, h, func() error { return f(ctx, h) })
		}
		return err
	})
	return view, err
}

func checkWatchIsOpen(w watcher.WatchView) error {
	if w.Outcome != "" {
		return fmt.Errorf("%w: watch %d of %s has ended as %s", watcher.ErrRefused, w.WatchSeq, w.Lane, w.Outcome)
	}
	return nil
}

func (d *Desk) runIfWatchIsOpen(found watcher.WatchView, h *lanes.State, f func() error) (watcher.WatchView, error) {
	if err := checkWatchIsOpen(found); err != nil {
		return watcher.WatchView{}, err
	}
	if err := f(); err != nil {
		return watcher.WatchView{}, err
	}
	view, _ := d.findNewestMatchingWatchInLane(h, newWatchMatcherByNumber(strconv.FormatUint(found.WatchSeq, 10)))
	return view, nil
}

func (d *Desk) identifyPersonByProof(proof authority.IdentityProof) (string, error) {
	person, err := d.cfg.CurrentPeopleDirectory().IdentifyPersonByProof(proof)
	if err != nil {
		return "", fmt.Errorf("%w: %w", watcher.ErrRefused, err)
	}
	return person, nil
}

func (d *Desk) viewOfOpenWatch(h *lanes.State) watcher.WatchView {
	return h.Snapshot().WatchView(d.cfg.ActiveSafetyGuardsForService(h.ID.Service).DisarmedReason)
}

// seqByWhichWatchHadEnded returns a sequence by which the watch had ended.
func seqByWhichWatchHadEnded(h *watcher.Lane, watch uint64) uint64 {
	for _, past := range h.Ledger.PastWatches {
		if past.WatchSeq > watch {
			return past.WatchSeq
		}
	}
	if h.OpenWatch != nil {
		return h.OpenWatch.Seq
	}
	return h.LastEntrySeq
}

// completeEndedWatchView adds what the journal still has about an ended watch. It runs outside the loop,
// so that reading doesn't delay other lanes.
func (d *Desk) completeEndedWatchView(ctx context.Context, past watcher.WatchView, last uint64) watcher.WatchView {
	journal, ok := d.cfg.Journal.(watcher.WatchHistoryReader)
	if !ok {
		return past
	}
	entries, err := journal.ReadWatch(ctx, past.Lane, past.WatchSeq, last)
	if err != nil {
		d.cfg.Loop.Log.Warn("reading an ended watch failed", "lane", past.Lane.String(), "watch", past.WatchSeq, "err", err)
	}
	return watcher.CompleteEndedWatchView(past, entries)
}
