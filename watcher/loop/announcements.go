package loop

import (
	"context"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
)

// announcement is a deployment event whose sender waits for it to be recorded.
type announcement struct {
	lanes.Input
	recordingResultCh chan error
}

// maxAnnouncementsWithoutPlan keeps batches of made-up services short, because rules wait during a batch.
const maxAnnouncementsWithoutPlan = 8

// SubmitDeploymentEvent passes a deployment event to its lane. It returns when the event is in the
// journal or needs no entry. After an error, send the event again.
func (o *Owner) SubmitDeploymentEvent(ctx context.Context, d rules.Deployment) error {
	if isTaken, err := o.offerToFormerLanes(ctx, d); isTaken || err != nil {
		return err
	}
	event := &watcher.DeploymentEventWithPlan{Deployment: d, Plan: o.PlanForDeployment(d)}
	if event.Plan == nil {
		select {
		case o.slotsWithoutPlan <- struct{}{}:
			defer func() { <-o.slotsWithoutPlan }()
		case <-ctx.Done():
			return ctx.Err()
		}
		if o.SuggestPlan != nil {
			event.PlanSuggestion = o.SuggestPlan(d)
		}
	}
	return o.submit(ctx, event)
}

func (o *Owner) submit(ctx context.Context, event *watcher.DeploymentEventWithPlan) error {
	e := announcement{lanes.Input{Lane: event.Deployment.LaneID(), LaneInput: watcher.LaneInput{DeploymentEvent: event}}, make(chan error, 1)}
	select {
	case o.announcementsCh <- e:
		return <-e.recordingResultCh
	case <-o.tasks.Closed:
		return watcher.ErrNotActive
	case <-ctx.Done():
		return ctx.Err()
	}
}

// handleWaitingAnnouncements handles an event together with those that wait behind it. Lanes append
// to the journal concurrently, each one entry at a time.
func (o *Owner) handleWaitingAnnouncements(ctx context.Context, first announcement) {
	events := o.collectWaitingAnnouncements(first)
	if len(events) == lanes.MaxConcurrentInputs {
		defer func() { o.lastFullBatchOfEventsAt = o.Now() }()
	}
	for len(events) > 0 {
		now, later := splitFirstEventPerLane(events)
		o.handleOneAnnouncementPerLane(ctx, now)
		events = later
	}
}

// areEventsQueuingUp reports whether more events arrive than the journal takes.
func (o *Owner) areEventsQueuingUp(now time.Time) bool {
	return now.Sub(o.lastFullBatchOfEventsAt).Abs() < time.Second
}

// handleOneAnnouncementPerLane handles events at the same time, so each must be of another lane.
func (o *Owner) handleOneAnnouncementPerLane(ctx context.Context, events []announcement) {
	inputs := make([]lanes.Input, len(events))
	for i, e := range events {
		inputs[i] = e.Input
	}
	for i, err := range o.applyInputsAndStartRollbacks(ctx, inputs) {
		events[i].recordingResultCh <- err
	}
}

// collectWaitingAnnouncements returns the event and those that wait already.
func (o *Owner) collectWaitingAnnouncements(first announcement) []announcement {
	events := []announcement{first}
	for len(events) < lanes.MaxConcurrentInputs {
		select {
		case e := <-o.announcementsCh:
			events = append(events, e)
		default:
			return events
		}
	}
	return events
}

// splitFirstEventPerLane returns the first event of every lane, and the others in order.
func splitFirstEventPerLane(events []announcement) (now, later []announcement) {
	lanes := map[rules.LaneID]bool{}
	for _, e := range events {
		if lanes[e.Lane] {
			later = append(later, e)
			continue
		}
		lanes[e.Lane] = true
		now = append(now, e)
	}
	return now, later
}

// withSharedSeries names another environment that has a version of the service, if the plan can't tell them apart. The event may be nil.
func (o *Owner) withSharedSeries(event *watcher.DeploymentEventWithPlan) *watcher.DeploymentEventWithPlan {
	if event == nil || event.Plan == nil {
		return event
	}
	own := event.Deployment.LaneID()
	for _, other := range o.lanes.Environments.Lanes(own) {
		isCovered := other.ID.Service == own.Service && other.ID.Environment != own.Environment && event.Plan.CoversEnvironment(other.ID.Environment)
		hasSameServer := o.lanes.Own(other.ID) != nil // another partition may have its own Prometheus
		if isCovered && hasSameServer && other.Ledger.LastKnownLiveVersion() != "" && event.Plan.MixesEnvironments() {
			shared := *event
			shared.Deployment.SharesSeriesWith = other.ID.Environment
			return &shared
		}
	}
	return event
}
