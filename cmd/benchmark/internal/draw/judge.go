package draw

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/control"

	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/ablation"
	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/kinds"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/simulation"
)

// readAhead weighs the cost of another query against what is read in vain after a rollback.
const readAhead = 11 * time.Minute

var ruleCache = kinds.NewRuleCache()

// Judge runs the daemon's loop until the watch ends, also after a rollback. No one answers questions.
// The lines of TOML are added to the service's plan.
func (r Release) Judge(ctx context.Context, planLines string) (Result, error) {
	return newWorld(r).judge(ctx, planLines)
}

func (w *world) judge(ctx context.Context, planLines string) (Result, error) {
	store, users := w.play()
	return w.judgeSamples(ctx, harness.NewSampler(store, readAhead), users, planLines)
}

func (w *world) judgeSamples(ctx context.Context, sampler *harness.Sampler, users map[int]experience, planLines string) (Result, error) {
	result := w.newResult(users)
	s := &stage{Sampler: sampler, release: w.Release, users: users, rolledBackAt: forever}
	err := w.watch(ctx, s, planLines, &result)
	result.controls = s.controls
	result.failedRequests = w.countFailed(s.users, span{0, result.outcome.RolledBackAt})
	result.exposure = w.measureExposure(s.users, result.outcome.RolledBackAt)
	return result, cmp.Or(err, s.Err())
}

func (w *world) newResult(users map[int]experience) Result {
	return Result{
		release: w.Release, notes: w.notes, class: w.classify(), firstWorkAt: w.rollout.firstWorkAt, graveAt: w.findGraveHarm(users),
		lastAt:  w.endsAt(),
		faultAt: max(w.faultAt, w.rollout.endsAt), beganAt: w.faultAt, outcome: harness.NewOutcome(watched), fingerprint: &fingerprint{},
	}
}

func (w *world) watch(ctx context.Context, sampler rules.Sampler, planLines string, result *Result) error {
	plans, err := loadPlans(w.service, planLines)
	if err != nil {
		return err
	}
	daemon, err := simulation.New(ctx, simulation.Config{
		Start: w.events[0].OccurredAt, Plans: plans, Sampler: hashingSampler{sampler, &result.fingerprint.queries}, BuildRules: ruleCache.BuildRules,
		StartControl: func(control.Order) error { return nil }, RollbackEndsAt: w.findRollbackEnd, OnMessage: result.recordMessage,
		OnEntry: func(entries []watcher.Entry) {
			result.recordEntry(entries)
			if s, isStage := sampler.(*stage); isStage {
				s.follow(entries[len(entries)-1])
			}
		},
	})
	if err != nil {
		return err
	}
	if err := w.run(ctx, daemon, &result.outcome); err != nil {
		return err
	}
	if _, canReplay := sampler.(*stage); canReplay && result.isRolledBack() {
		result.isAfterRollback = true
		return w.followRollback(ctx, daemon, result)
	}
	return nil
}

// followRollback goes on until the watch has said what the rollback has shown.
func (w *world) followRollback(ctx context.Context, daemon *simulation.Simulation, result *Result) error {
	lane, end := w.events[slices.IndexFunc(w.events, isOfWatched)].LaneID(), w.service.rollbackEndsAt(result.outcome.RolledBackAt)+timeAfterRollback
	for daemon.Lane(lane).OpenWatch != nil && harness.SecondOf(daemon.Now()) < end {
		if err := daemon.AdvanceTo(ctx, daemon.Now().Add(scrapeInterval*time.Second)); err != nil {
			return err
		}
	}
	return nil
}

func isOfWatched(d rules.Deployment) bool { return d.Service == watched }

func (w *world) run(ctx context.Context, daemon *simulation.Simulation, o *harness.Outcome) error {
	for _, d := range w.events {
		if d.FeatureFlag == "" {
			daemon.AssumePassed(d.LaneID(), oldVersion)
		}
	}
	events := w.events
	for o.EndedAt == forever && harness.SecondOf(daemon.Now()) < w.endsAt() {
		next := daemon.Now().Add(scrapeInterval * time.Second).Truncate(scrapeInterval * time.Second)
		for ; len(events) > 0 && events[0].OccurredAt.Before(next); events = events[1:] {
			daemon.SkipTo(events[0].OccurredAt)
			if err := daemon.Announce(ctx, events[0]); err != nil {
				return err
			}
		}
		if err := daemon.AdvanceTo(ctx, next); err != nil {
			return err
		}
	}
	return nil
}

func loadPlans(s service, more string) ([]rules.Plan, error) {
	const byVersion = "select.version = 'version'\n"
	own := "depends_on = ['" + dependency + "']\n" + s.planLines
	if canary(s) {
		own += "stage = [{ at = 'canary', bake = '" + duration(canaryStage).String() + "' }]\n"
	}
	switch {
	case !s.hasVersions:
	case starts(s):
		own += byVersion
	default:
		own += "select.match = { job = '$service', cohort = '$cohort' }\n"
	}
	var inCluster []string
	if s.hasPods {
		inCluster = []string{watched}
	}
	return harness.LoadPlans(map[string]string{
		watched:       own + more,
		caller:        byVersion + "depends_on = ['" + watched + "']",
		dependency:    byVersion,
		stranger:      byVersion,
		otherStranger: byVersion,
	}, inCluster...)
}

// Prepare plays the release once, and returns a function that judges it anew on the same query results.
func (r Release) Prepare(ctx context.Context) func() (ablation.Result, error) {
	w := newWorld(r)
	store, users := w.play()
	sampler := harness.NewSampler(store, readAhead)
	return func() (ablation.Result, error) {
		result, err := w.judgeSamples(ctx, sampler, users, "")
		return ablation.Result{Outcome: result.outcome, IsBad: r.fault.name != noFault.name, FailedRequests: int(result.failedRequests)}, err
	}
}

// JudgeBy plays the release once, and judges it with each of the plans.
func (r Release) JudgeBy(ctx context.Context, plans ...string) (results []Result, _ error) {
	w := newWorld(r)
	store, users := w.play()
	for _, lines := range plans {
		result, err := w.judgeSamples(ctx, harness.NewSampler(store, readAhead), users, lines)
		if err != nil {
			return nil, err
		}
		results = append(results, result)
	}
	return results, nil
}
