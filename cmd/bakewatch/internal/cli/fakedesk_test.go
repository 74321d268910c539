package cli

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/common/model"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// fakeDesk is a Desk in memory that records its calls.
type fakeDesk struct {
	mu             sync.Mutex
	lanes          []watcher.LaneView
	watches        []watcher.WatchView
	recordedCalls  []string
	showWatchCount int
	// beforeShowWatch can change the desk before the n-th ShowWatch, counted from 1.
	beforeShowWatch func(d *fakeDesk, n int) error
	injectedErr     error
	isOlder         bool // than this program
}

func (d *fakeDesk) ListLanes(context.Context) ([]watcher.LaneView, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.lanes, d.injectedErr
}

func (d *fakeDesk) ShowWatch(_ context.Context, ref watcher.WatchRef) (watcher.WatchView, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.showWatchCount++
	if d.beforeShowWatch != nil {
		if err := d.beforeShowWatch(d, d.showWatchCount); err != nil {
			return watcher.WatchView{}, err
		}
	}
	for _, w := range d.watches {
		if ref.NumberEventIDOrService == w.EventID || ref.NumberEventIDOrService == w.Lane.Service || ref.NumberEventIDOrService == strconv.FormatUint(w.WatchSeq, 10) {
			return w, d.injectedErr
		}
	}
	return watcher.WatchView{}, fmt.Errorf("no watch %q: %w", ref.NumberEventIDOrService, watcher.ErrNotFound)
}

func (d *fakeDesk) RecordVote(ctx context.Context, ref watcher.WatchRef, vote authority.Vote) (watcher.WatchView, error) {
	d.recordCall("answer %s %d %s %s by %s via %s at %s", ref.NumberEventIDOrService, vote.QuestionSeq, vote.Choice, vote.Reason, vote.Proof.Subject, vote.Proof.Method, vote.At.Format(time.TimeOnly))
	return d.ShowWatch(ctx, ref)
}

func (d *fakeDesk) CancelWatch(ctx context.Context, ref watcher.WatchRef, by authority.IdentityProof, reason string) (watcher.WatchView, error) {
	d.recordCall("cancel %s %s by %s", ref.NumberEventIDOrService, reason, by.Subject)
	return d.ShowWatch(ctx, ref)
}

func (d *fakeDesk) OpenRollbackQuestion(ctx context.Context, ref watcher.WatchRef, by authority.IdentityProof, reason string) (watcher.WatchView, error) {
	d.recordCall("rollback %s %s by %s", ref.NumberEventIDOrService, reason, by.Subject)
	return d.ShowWatch(ctx, ref)
}

func (d *fakeDesk) ReportFalseAlarm(ctx context.Context, ref watcher.WatchRef, by authority.IdentityProof, reason string) (watcher.WatchView, error) {
	d.recordCall("wrong %s %s by %s", ref.NumberEventIDOrService, reason, by.Subject)
	return d.ShowWatch(ctx, ref)
}

func (d *fakeDesk) DisarmRollbacks(_ context.Context, order watcher.RollbackArmingOrder) error {
	d.recordCall("disarm %q %s by %s", order.Service, order.DisarmedReason, order.RequesterProof.Subject)
	return d.errorIfArmingUnknownService(order)
}

func (d *fakeDesk) ArmRollbacks(_ context.Context, order watcher.RollbackArmingOrder) error {
	d.recordCall("arm %q by %s", order.Service, order.RequesterProof.Subject)
	return d.errorIfArmingUnknownService(order)
}

// errorIfArmingUnknownService refuses the unknown service "chekout", as a daemon does.
func (d *fakeDesk) errorIfArmingUnknownService(order watcher.RollbackArmingOrder) error {
	if order.Service == "chekout" && !order.AllowsUnknownService {
		return fmt.Errorf("%w: unknown service %q", watcher.ErrRefused, order.Service)
	}
	return d.injectedErr
}

func (d *fakeDesk) copyRecordedCalls() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.recordedCalls)
}

func (d *fakeDesk) recordCall(format string, args ...any) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.recordedCalls = append(d.recordedCalls, fmt.Sprintf(format, args...))
}

// newTestWatchWithOpenQuestion returns a watch with an open question.
func newTestWatchWithOpenQuestion() watcher.WatchView {
	reason := "4.1% of requests fail (41 of 1,000). 2.3.9, same minutes: 0.3% (3 of 1,000). Limit: 1%."
	return watcher.WatchView{
		EventID: "checkout-4711", WatchSeq: 17, Version: "2.4.0", RollbackTarget: "2.3.9",
		Lane:  rules.LaneID{Environment: "production", Service: "checkout"},
		Phase: watcher.PhaseAwaitingVotes, OpenedAt: testNow.Add(-5 * time.Minute), BakeEndsAt: testNow.Add(25 * time.Minute),
		Evaluations: []rules.Evaluation{
			{RuleName: "5xx", Verdict: rules.VerdictBreached, MaxPower: rules.PowerAuto, Reason: reason},
			{RuleName: "latency", Verdict: rules.VerdictHealthy, MaxPower: rules.PowerAuto, Reason: "0.2% of requests take longer than 250ms (2 of 1,000)."},
		},
		Ruling: &authority.Ruling{
			Power: rules.PowerAsk, DecidingRuleName: "5xx", BreachedRuleNames: []string{"5xx"}, Reasons: []string{reason},
			RollbackTarget: authority.RollbackTarget{Version: "2.3.9"},
			PowerLimits:    []authority.PowerLimit{{Name: "severity", MaxPower: rules.PowerAsk, Reason: "The rule's severity is warning."}},
		},
		Question: &watcher.QuestionView{
			QuestionSeq: 23, AskedAt: testNow.Add(-2 * time.Minute), CurrentLevelDeliveredAt: testNow.Add(-time.Minute), CurrentLevelDeadline: testNow.Add(14 * time.Minute),
			RequiredVotesByGroup: map[string]int{"oncall": 1, "checkout-owners": 1}, VoteTimeoutAction: rules.KeepOnVoteTimeout,
			Votes: []authority.Vote{{QuestionSeq: 23, Person: "ana", Choice: authority.ChoiceKeepVersion, Reason: "load test", At: testNow.Add(-30 * time.Second)}},
		},
		Deployment: &rules.Deployment{EventID: "checkout-4711", Service: "checkout", Environment: "production", Version: "2.4.0"},
		Plan:       &rules.Plan{Service: "checkout", BakeDuration: model.Duration(30 * time.Minute)},
	}
}

// newBakingTestWatch returns a watch without a problem.
func newBakingTestWatch() watcher.WatchView {
	w := newTestWatchWithOpenQuestion()
	w.Phase, w.Question, w.Ruling, w.Evaluations = watcher.PhaseBaking, nil, nil, w.Evaluations[1:]
	return w
}

// newEndedTestWatch returns a watch that has ended.
func newEndedTestWatch(outcome watcher.WatchOutcome) watcher.WatchView {
	w := newBakingTestWatch()
	w.Phase, w.Outcome, w.ClosedAt, w.Reason = watcher.PhaseClosed, outcome, testNow, "4.1% of requests fail (41 of 1,000)."
	return w
}
