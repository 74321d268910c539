package desk

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
)

// CancelWatch implements watcher.Desk.
func (d *Desk) CancelWatch(ctx context.Context, ref watcher.WatchRef, by authority.IdentityProof, reason string) (watcher.WatchView, error) {
	order, err := d.identifyOrderOrRecordRefusal(ctx, ref, authority.OrderCancelWatch, by, reason)
	if err != nil {
		return watcher.WatchView{}, err
	}
	return d.runForOpenWatch(ctx, ref, func(ctx context.Context, h *lanes.State) error {
		watch, in := h.OpenWatch.Seq, watcher.LaneInput{CancelRequest: newPersonRequest(order)}
		if err := d.applyOrderOrRecordRefusal(ctx, h, order, in, h.CheckCancelRequest); err != nil {
			return err
		}
		if h.OpenWatch != nil && h.OpenWatch.Seq == watch {
			return fmt.Errorf("%w: the watch of %s could not be cancelled: its phase is now %q", watcher.ErrRefused, h.ID, h.OpenWatch.Phase())
		}
		return nil
	})
}

// maxSurveyWait ends before a client gives up.
const maxSurveyWait = 7 * time.Second

// OpenRollbackQuestion implements watcher.Desk.
func (d *Desk) OpenRollbackQuestion(ctx context.Context, ref watcher.WatchRef, by authority.IdentityProof, reason string) (watcher.WatchView, error) {
	order, err := d.identifyOrderOrRecordRefusal(ctx, ref, authority.OrderRequestRollback, by, reason)
	if err != nil {
		return watcher.WatchView{}, err
	}
	if err := checkScope(ref); err != nil {
		return watcher.WatchView{}, err
	}
	late, err := d.findLateOrder(ctx, ref)
	if err != nil {
		return watcher.WatchView{}, err
	}
	mayWait, deadline := true, time.After(maxSurveyWait)
	for {
		var view watcher.WatchView
		var survey <-chan struct{}
		err := d.cfg.Loop.Call(ctx, func(ctx context.Context) (err error) {
			view, survey, err = d.requestRollback(ctx, ref, order, late, mayWait)
			return err
		})
		if survey == nil {
			return view, err
		}
		if ref.FromVersion == "" { // a deployment in the meantime isn't meant
			ref.NumberEventIDOrService = strconv.FormatUint(view.WatchSeq, 10)
		}
		select {
		case <-survey:
		case <-deadline:
			mayWait = false
		case <-d.cfg.Loop.Closed:
			return watcher.WatchView{}, watcher.ErrNotActive
		case <-ctx.Done():
			return watcher.WatchView{}, ctx.Err()
		}
	}
}

// maxWithBytes is enough for the names of a large release.
const maxWithBytes = 4096

func checkScope(ref watcher.WatchRef) error {
	switch {
	case ref.ChoosesTarget && ref.WholeRelease:
		return fmt.Errorf("%w: a chosen version is for one service: leave out --release or --choose", watcher.ErrRefused)
	case ref.ChoosesTarget && !rules.IsValidName(ref.ToVersion):
		return fmt.Errorf("%w: %.80q is no version: name one with --to", watcher.ErrRefused, ref.ToVersion)
	case ref.WithServices != "" && !ref.WholeRelease:
		return fmt.Errorf("%w: --with names parts of a release: add --release", watcher.ErrRefused)
	case len(ref.WithServices) > maxWithBytes:
		return fmt.Errorf("%w: --with has more than %d bytes: use several commands", watcher.ErrRefused, maxWithBytes)
	}
	return nil
}

// requestRollback returns the watch that took the request, or the named one and a survey that must end first.
func (d *Desk) requestRollback(ctx context.Context, ref watcher.WatchRef, order authority.Vote, late lateOrder, mayWait bool) (watcher.WatchView, <-chan struct{}, error) {
	found, h, err := d.findWatch(ref)
	if err != nil {
		return watcher.WatchView{}, nil, err
	}
	request := newPersonRequest(order)
	request.Version, request.IsForRelease = found.Version, ref.WholeRelease
	request.ChoosesTarget, request.Scope.With = ref.ChoosesTarget, d.resolveServices(ref.WithServices)
	named := findNamedWatch(h, ref)
	if id := d.findLaneForOrders(h.ID); id != h.ID {
		h = d.cfg.Lanes.Get(id)
	}
	if ref.FromVersion == "" && ref.ToVersion == "" && !ref.ChoosesTarget {
		err = checkNeedsNoConfirmation(found, ref, late.offer)
	} else if err = d.confirmOrder(ctx, h, ref, named, late, request); errors.Is(err, watcher.ErrRefused) {
		err = errors.Join(err, d.recordRefusedOrderInLane(ctx, h, order, err))
	}
	if err != nil {
		return watcher.WatchView{}, nil, err
	}
	route, err := d.cfg.Releases.Route(h, *request)
	if route.Pending != nil && !mayWait {
		route = d.cfg.Releases.RouteAlone(h, *request)
		if ref.WholeRelease {
			err = fmt.Errorf("%w: the tool hasn't said yet what belongs to the release: try again in a few seconds", watcher.ErrRefused)
		}
	}
	if err != nil || route.Pending != nil {
		return found, route.Pending, err
	}
	h = route.Lane
	if route.IsAsked {
		order.Choice = authority.ChoiceRollBack
		err = d.recordAndForwardVote(ctx, h, order)
	} else if err = d.applyOrderOrRecordRefusal(ctx, h, order, route.Input, h.CheckRollbackRequest); err == nil {
		err = d.countRollbackRequestAsVote(ctx, h, order.Person, order.Proof, order.Reason)
	}
	if err == nil && request.IsConfirmed && !route.IsAsked {
		err = checkOrderWasTaken(h, route.Input.RollbackRequest.Version)
	}
	if err != nil {
		return watcher.WatchView{}, nil, err
	}
	view, _ := d.findNewestMatchingWatchInLane(h, isAnyWatch)
	view.Release = d.ReleaseOf(view)
	return view, nil, nil
}

// resolveServices adds the new names to a list with commas. A part that is being watched may still have its former one.
func (d *Desk) resolveServices(list string) string {
	for name := range strings.SplitSeq(list, ",") {
		if now := d.cfg.Names().FindNewName(rules.LaneID{Service: name}); now != "" {
			list += "," + now
		}
	}
	return list
}

// countRollbackRequestAsVote records the request as the first vote, if the person may vote.
func (d *Desk) countRollbackRequestAsVote(ctx context.Context, h *lanes.State, person string, by authority.IdentityProof, reason string) error {
	if h.OpenWatch == nil || h.OpenWatch.Question == nil {
		return nil
	}
	vote := authority.Vote{
		QuestionSeq: h.OpenWatch.Question.QuestionSeq, Person: person, Choice: authority.ChoiceRollBack, Reason: reason, At: d.cfg.Loop.Now(), Proof: by,
	}
	if h.OpenWatch.Question.CheckVote(vote) != nil {
		return nil
	}
	return d.cfg.Apply(ctx, h.ID, watcher.LaneInput{Vote: &vote})
}

// ReportFalseAlarm implements watcher.Desk.
func (d *Desk) ReportFalseAlarm(ctx context.Context, ref watcher.WatchRef, by authority.IdentityProof, reason string) (view watcher.WatchView, err error) {
	order, err := d.identifyOrderOrRecordRefusal(ctx, ref, authority.OrderReportFalseAlarm, by, reason)
	if err != nil {
		return watcher.WatchView{}, err
	}
	var last uint64
	err = d.cfg.Loop.Call(ctx, func(ctx context.Context) error {
		found, h, err := d.findWatch(ref)
		if err != nil {
			return err
		}
		if later := d.findRollbackUnderNewName(h.Lane, found.WatchSeq); later != 0 { // that lane has the quarantine
			ref = watcher.WatchRef{NumberEventIDOrService: strconv.FormatUint(later, 10)}
			found, h, err = d.findWatch(ref)
		}
		if err != nil {
			return err
		}
		report := newPersonRequest(order)
		report.FalseAlarmWatchSeq = found.WatchSeq
		if err := d.applyOrderOrRecordRefusal(ctx, h, order, watcher.LaneInput{FalseAlarmReport: report}, h.CheckFalseAlarmReport); err != nil {
			return err
		}
		view, _, err = d.findWatch(ref)
		last = seqByWhichWatchHadEnded(h.Lane, view.WatchSeq)
		return err
	})
	if err == nil && view.Outcome != "" { // its finding may be one to accept
		view.Ruling = d.completeEndedWatchView(ctx, view, last).Ruling
	}
	return view, err
}
