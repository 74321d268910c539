package daemon

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/readyprobe"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop"
	"github.com/bakewatch/bakewatch/watcher/ready"
)

// answerReady records the request and its answer if the sender is trusted. It answers even if that fails.
func (d *Daemon) answerReady(ctx context.Context, owner *loop.Owner, r preparationRequest) (watcher.ReadyAnswer, error) {
	deadline, config := time.Now().Add(readyprobe.MaxWait), d.activeConfig.Load()
	facts := ready.Facts{Now: d.clock.now(), Deployment: r.deployment}
	notRecorded := r.distrust
	if r.distrust != nil {
		facts.Deployment.PreviousVersion, facts.Deployment.Slot = "", "" // they would reach the executor
	}
	if notRecorded == nil {
		facts.Candidate, notRecorded = owner.Prepare(ctx, watcher.Preparation{Deployment: r.deployment, SenderName: r.senderName, IsReadyRequest: true})
	}
	if notRecorded != nil {
		var err error
		facts.Candidate, err = owner.FindCandidate(ctx, r.deployment.LaneID(), r.deployment.Version)
		facts.IsCandidateUnknown = err != nil
	}
	if facts.Candidate.Deployment.Version != "" {
		facts.Deployment = facts.Candidate.Deployment // with what earlier requests have said
	}
	d.addFactsOfPlanAndLane(ctx, owner, config, &facts, r.distrust == nil)
	if notRecorded == nil {
		waitUntilStakeholdersAreTold(ctx, owner, &facts, deadline)
	}
	answer := ready.Decide(facts)
	if notRecorded == nil {
		_, notRecorded = owner.Prepare(ctx, watcher.Preparation{Deployment: r.deployment, SenderName: r.senderName, Answer: &answer.Readiness})
	}
	if notRecorded != nil {
		answer.NotRecordedReason = notRecorded.Error()
	}
	return answer, ctx.Err()
}

func (d *Daemon) addFactsOfPlanAndLane(ctx context.Context, owner *loop.Owner, config *activeConfig, f *ready.Facts, isTrusted bool) {
	loaded, lane := config.loadedConfig, f.Deployment.LaneID()
	plan, hasPlan := loaded.PlanForServiceAndEnvironment(lane.Service, lane.Environment)
	if !hasPlan {
		f.Plan, f.Preview = loaded.DaemonConfig.PlanForUnplannedService(lane.Service), owner.PreviewWatch(f.Deployment, nil)
		f.MissingPlanReason = strings.TrimSpace(fmt.Sprintf("No valid plan matches %s in %s, so it wouldn't be watched. %s", lane.Service, lane.Environment, loaded.SuggestPlanFor(f.Deployment)))
		return
	}
	f.Plan, f.IsPlanFileBroken, f.Preview = plan, slices.Contains(loaded.FilesOnLastGoodPlan, plan.File), owner.PreviewWatch(f.Deployment, &plan)
	f.GroupsWithUnreadSchedule = d.onCallTracker.listGroupsWithUnreadSchedule(plan, time.Now())
	if sum, isKnown := d.history.SumDegradedTime(lane.WithoutFeatureFlag(), f.Now.Add(-rules.ErrorBudgetPeriod)); isKnown {
		f.DegradedTime = &sum
	}
	// A stranger must not choose the values with which a script runs, or where an executor looks.
	isKnownLane := f.Preview.LiveLabel != "" || lane.FeatureFlag == "" &&
		slices.Contains(slices.Concat(plan.CoveredEnvironments, loaded.DaemonConfig.KnownEnvironments, []string{"production"}), lane.Environment)
	if !isTrusted && !isKnownLane {
		return
	}
	f.Probes = config.readyProber.Probe(ctx, readyprobe.Request{
		Plan: plan, Deployment: f.Deployment, Preview: f.Preview, Now: f.Now, IsTrusted: isTrusted,
		Sampler: owner.Sampler, ExecutorFactories: config.executorFactories, Notifiers: config.notifiersByChannel,
	})
}

// waitUntilStakeholdersAreTold spares the first request a no that would be a yes a moment later.
func waitUntilStakeholdersAreTold(ctx context.Context, owner *loop.Owner, f *ready.Facts, deadline time.Time) {
	isDue := f.Plan.FindReadyRequirements(f.Deployment, f.Now).TellsStakeholdersBefore && len(f.Plan.NotificationChannels.StakeholderChannels) > 0
	for pause := time.Duration(0); isDue && f.Candidate.StakeholdersToldAt.IsZero(); pause = 50 * time.Millisecond {
		if pause > 0 && time.Until(deadline) < pause {
			return
		}
		time.Sleep(pause)
		if candidate, err := owner.FindCandidate(ctx, f.Deployment.LaneID(), f.Deployment.Version); err == nil {
			f.Candidate.StakeholdersToldAt = candidate.StakeholdersToldAt
		}
	}
}

// listGroupsWithUnreadSchedule tells a schedule that is away from one in which no one is on call.
func (r *onCallTracker) listGroupsWithUnreadSchedule(plan rules.Plan, now time.Time) (groups []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for group, schedule := range plan.OnCallScheduleByGroup {
		if state := r.scheduleStates[schedule]; state == nil || now.Sub(state.lastSuccessAt) > maxOnCallAge {
			groups = append(groups, group)
		}
	}
	return groups
}
