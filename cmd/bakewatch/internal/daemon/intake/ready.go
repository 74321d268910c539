package intake

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/readyprobe"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/settings"
	"github.com/bakewatch/bakewatch/internal/panics"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop"
	"github.com/bakewatch/bakewatch/watcher/ready"
)

// maxReadyRecordingTime leaves time for the probes within the 5s after which a pipeline may go ahead.
const maxReadyRecordingTime = 3 * time.Second

// answerReady records the request and its answer if the sender is trusted. It answers even if that fails.
func (p *Preparations) answerReady(ctx context.Context, owner *loop.Owner, r preparationRequest) (watcher.ReadyAnswer, error) {
	deadline, config := time.Now().Add(readyprobe.MaxWait), p.Settings.Load()
	recording, cancel := context.WithTimeout(ctx, maxReadyRecordingTime)
	defer cancel()
	facts := newReadyFactsWithPlan(config, r.deployment, p.Clock.Now())
	facts.DoesGateFailOpen = r.failsOpen
	isRelease := !owner.PreviewWatch(r.deployment, nil).IsGoingBack // no one is asked to approve a rollback here
	news, notRecorded := watcher.Preparation{Deployment: r.deployment, SenderName: r.senderName, IsReadyRequest: isRelease}, r.distrust
	if r.distrust == nil {
		facts.Candidate, notRecorded = prepareUnlessBusy(recording, owner.Prepare, news)
	} else { // these would count as proof, or reach the executor
		news.Deployment.Evidence, news.Deployment.PreviousVersion, news.Deployment.Slot = nil, "", ""
	}
	if notRecorded != nil { // a pass may be the very reason: it was replayed, or belongs to another version
		news.Deployment.Evidence = slices.DeleteFunc(slices.Clone(news.Deployment.Evidence), func(r rules.TestResult) bool { return r.HasPassed })
		known, err := owner.FindCandidate(ctx, r.deployment.LaneID(), r.deployment.Version)
		facts.Candidate, facts.IsCandidateUnknown = known.WithPreparation(news, facts.Plan, facts.Now), err != nil
	}
	facts.Deployment = facts.Candidate.Deployment // with what earlier requests have said
	facts.Deployment.Version, facts.Deployment.PreviousVersion, facts.Deployment.Slot = news.Deployment.Version, news.Deployment.PreviousVersion, news.Deployment.Slot
	facts.Deployment.Commit, facts.Deployment.Artifact = news.Deployment.Commit, news.Deployment.Artifact // no earlier request may stop a rollback
	p.addFactsOfLaneAndServers(ctx, owner, config, &facts, r.distrust == nil)
	answer := ready.Decide(facts)
	if news.Answer, news.Deployment.Evidence = &answer.Readiness, nil; notRecorded == nil {
		facts.Candidate, notRecorded = prepareUnlessBusy(recording, owner.Prepare, news) // this answer may make the notice to stakeholders due
	}
	if notRecorded == nil && facts.Candidate.AwaitsStakeholderNotice() {
		facts.Candidate = waitUntilStakeholdersAreTold(ctx, owner, facts.Candidate, deadline)
		answer = ready.Decide(facts)
		news.Answer = &answer.Readiness
		_, notRecorded = prepareUnlessBusy(recording, owner.Prepare, news)
	}
	if notRecorded != nil {
		answer.NotRecordedReason = strings.TrimPrefix(notRecorded.Error(), watcher.ErrRefused.Error()+": ")
	}
	return answer, ctx.Err()
}

// prepareUnlessBusy gives up when ctx ends, even if the loop is still writing to the journal. Without an answer, a
// pipeline may go ahead even during a freeze.
func prepareUnlessBusy(ctx context.Context, prepare func(context.Context, watcher.Preparation) (watcher.Candidate, error), news watcher.Preparation) (watcher.Candidate, error) {
	var candidate watcher.Candidate
	done := make(chan error, 1)
	go func() {
		var err error
		defer func() { done <- err }()
		defer panics.Into(&err) // the caller's recovery doesn't reach this goroutine
		candidate, err = prepare(ctx, news)
	}()
	select {
	case err := <-done:
		if !errors.Is(err, context.DeadlineExceeded) {
			return candidate, err
		}
	case <-ctx.Done():
	}
	return watcher.Candidate{}, errors.New("the daemon is busy, so ask again")
}

func newReadyFactsWithPlan(f *settings.Snapshot, d rules.Deployment, now time.Time) ready.Facts {
	loaded := f.LoadedConfig
	if plan, hasPlan := loaded.PlanForServiceAndEnvironment(d.Service, d.Environment); hasPlan {
		return ready.Facts{Now: now, Plan: plan, IsPlanFileBroken: slices.Contains(loaded.FilesOnLastGoodPlan, plan.File)}
	}
	plan, advice := loaded.DaemonConfig.PlanForUnplannedService(d.Service), loaded.SuggestPlanFor(d)
	if gated := loaded.ListGatedEnvironmentsIfUnknown(d); len(gated) > 0 {
		plan.Ready = &rules.ReadySpec{BlockingConditions: []rules.ReadyCondition{rules.ConditionValidPlan}}
		advice = fmt.Sprintf("No file names that environment, and releases to %s have gates. Correct the name, or add it to environments in the config file.", rules.JoinAnd(gated))
	}
	return ready.Facts{Now: now, Plan: plan, MissingPlanReason: fmt.Sprintf("No valid plan matches %s in %s, so it wouldn't be watched. %s", d.Service, d.Environment, advice)}
}

func (p *Preparations) addFactsOfLaneAndServers(ctx context.Context, owner *loop.Owner, config *settings.Snapshot, f *ready.Facts, isTrusted bool) {
	if f.MissingPlanReason != "" {
		f.Preview = owner.PreviewWatch(f.Deployment, nil)
		return
	}
	plan, lane := f.Plan, f.Deployment.LaneID()
	f.Preview = p.previewWatch(owner, f.Deployment, &plan)
	f.GroupsWithUnreadSchedule = p.OnCall.UnreadGroups(plan, time.Now())
	if plan.Objective != 0 {
		if sum, isKnown := p.sumDegradedTime(ctx, lane.WithoutFeatureFlag(), f.Now.Add(-rules.ErrorBudgetPeriod)); isKnown {
			f.DegradedTime = &sum
		}
	}
	// A stranger must not choose the values with which a script runs, or where an executor looks.
	isKnownLane := f.Preview.LiveLabel != "" || lane.FeatureFlag == "" &&
		slices.Contains(slices.Concat(plan.CoveredEnvironments, config.DaemonConfig.KnownEnvironments, []string{"production"}), lane.Environment)
	if !isTrusted && !isKnownLane {
		return
	}
	addSearchedTarget(ctx, owner, &f.Preview)
	f.Probes = config.Prober.Probe(ctx, readyprobe.Request{
		Plan: plan, Deployment: f.Deployment, Preview: f.Preview, Now: f.Now, IsTrusted: isTrusted,
		Sampler: owner.Sampler, ExecutorFactories: config.Executors, Notifiers: config.Notifiers,
	})
}

// maxTargetSearch leaves the probes their time. After it, the journal has the last word.
const maxTargetSearch = 2 * time.Second

// addSearchedTarget looks into the metrics, as the deployment's watch will.
func addSearchedTarget(ctx context.Context, owner *loop.Owner, preview *watcher.WatchPreview) {
	if preview.Opened.OpenWatch == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, maxTargetSearch)
	defer cancel()
	served, _ := owner.PreviewTargetSearch(ctx, *preview) // the probes report a Prometheus that is down
	preview.RulingInput.RollbackTarget = preview.TargetAmong(served)
	preview.RollbackSubject.TargetVersion = preview.RulingInput.RollbackTarget.Version
}

// previewWatch asks the cluster for the way back from a first release, as its rollout will.
func (p *Preparations) previewWatch(owner *loop.Owner, d rules.Deployment, plan *rules.Plan) watcher.WatchPreview {
	running, _ := p.Inventory.Followed(d.LaneID())
	d.Image = running.Image
	preview := owner.PreviewWatch(d, plan)
	if preview.LiveLabel == "" && running.Version != "" {
		d.PreviousVersion, d.WasPreviousHealthy = running.Version, running.IsHealthy
		return owner.PreviewWatch(d, plan)
	}
	return preview
}

// waitUntilStakeholdersAreTold spares the first request a no that would be a yes a moment later.
func waitUntilStakeholdersAreTold(ctx context.Context, owner *loop.Owner, c watcher.Candidate, deadline time.Time) watcher.Candidate {
	const pause = 50 * time.Millisecond
	for c.AwaitsStakeholderNotice() && time.Until(deadline) > pause {
		time.Sleep(pause)
		if latest, err := owner.FindCandidate(ctx, c.Deployment.LaneID(), c.Deployment.Version); err == nil {
			c = latest
		}
	}
	return c
}
