package draw

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
	"github.com/bakewatch/bakewatch/internal/paging"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/simulation"
)

// answerTime is how long people take who are awake.
const answerTime = 90 * time.Second

// people are on call.
var people = []string{"ana", "ben"}

var watchedLane = rules.LaneID{Service: watched, Environment: "production"}

// daysRun joins the world, the daemon and the people.
type daysRun struct {
	DaysResult
	world  *liveWorld
	daemon *simulation.Simulation
	plan   *rules.Plan // of the last watch
	// served has the versions in the order in which they went live, by a release or a rollback.
	served []*deployed

	restartedAt      int
	lastSeq          uint64
	unconfirmedPages []uint64
}

// Judge runs the daemon's loop through all releases. The lines of TOML are added to the service's plan.
func (d Days) Judge(ctx context.Context, planLines string) (DaysResult, error) {
	plans, err := loadPlans(d.service, planLines)
	if err != nil {
		return DaysResult{}, err
	}
	r := &daysRun{DaysResult: DaysResult{days: d, log: harness.NewOutcome(watched), fingerprint: &fingerprint{}}, world: newLiveWorld(d)}
	r.served = []*deployed{{version: version{name: oldVersion, intent: feature}}}
	r.world.playUntil(0)
	sampler := harness.NewSampler(r.world.store, 0) // later samples don't exist yet
	var unconfirmed []string
	if d.hasFlakyPager {
		unconfirmed = []string{harness.Pager}
	}
	r.daemon, err = simulation.New(ctx, simulation.Config{
		Start: harness.DeployedAt, Plans: plans, Sampler: hashingSampler{sampler, &r.fingerprint.queries}, BuildRules: ruleCache.BuildRules,
		OnEntry: r.recordEntry, OnMessage: r.recordMessage, FollowsUp: true, ChatFilters: map[string]paging.Filter{harness.Chat: d.chatFilter},
		RollbackEndsAt: func(*watcher.Watch) time.Time { return harness.TimeOf(r.world.rollout.endsAt) }, LogChannels: unconfirmed,
	})
	if err != nil {
		return DaysResult{}, err
	}
	if d.isFirstKnown {
		r.daemon.AssumePassed(watchedLane, oldVersion)
	}
	for _, v := range d.versions {
		if err := cmp.Or(r.live(ctx, v), r.acceptAndDeployAgain(ctx)); err != nil {
			return DaysResult{}, err
		}
	}
	r.notes, r.suffered = r.world.notes, r.world.suffered
	r.failedRequests = r.world.failedRequests
	return r.DaysResult, sampler.Err()
}

func (r *daysRun) now() int { return harness.SecondOf(r.daemon.Now()) }

// live releases the version, and runs until the next is due. That waits for a rollback to end.
func (r *daysRun) live(ctx context.Context, v version) error {
	r.world.release(v, r.now())
	this := &deployed{version: v, service: r.days.service, firstWorkAt: r.world.rollout.firstWorkAt, liveAt: r.world.rollout.endsAt}
	r.releases = append(r.releases, this)
	r.served = append(r.served, this)
	daemonDown := v.daemonDown.shift(this.liveAt)
	for r.now() < max(this.liveAt+v.life, r.world.rollout.endsAt+tick) {
		if err := cmp.Or(r.announceWhatIsDue(ctx, v.eventDelay), r.confirmPages(ctx), r.answer(ctx, this)); err != nil {
			return err
		}
		r.followGraveHarm(this)
		if daemonDown.has(r.now()) {
			r.restartedAt = daemonDown.until
			r.world.playUntil(daemonDown.until)
			r.daemon.SkipTo(harness.TimeOf(daemonDown.until))
			if err := r.daemon.Restart(ctx); err != nil {
				return err
			}
		}
		next := r.now() + tick
		if r.daemon.Lane(watchedLane).OpenWatch == nil && r.now() >= daemonDown.until && !v.isUnannounced && r.now() >= this.liveAt+v.eventDelay {
			next = max(next, this.liveAt+v.life)
		}
		r.world.playUntil(next)
		if err := r.daemon.AdvanceTo(ctx, harness.TimeOf(next)); err != nil {
			return err
		}
	}
	this.couldBeRolledBack = canPersonRollBack(r.daemon, r.plan)
	return nil
}

// canPersonRollBack gives the order to a copy of the lane. It must lead to a question, or to a call of the executor.
func canPersonRollBack(daemon *simulation.Simulation, plan *rules.Plan) bool {
	l, order := daemon.Lane(watchedLane), &watcher.PersonRequest{RequestedBy: "ana"}
	in := watcher.LaneInput{Now: daemon.Now(), RollbackRequest: order, PlanToReopen: plan}
	if l.OpenWatch == nil {
		past, err := l.FindWatchToReopen()
		if err != nil || l.LastWatched() == nil {
			return false
		}
		offer := l.OfferRollback(past, in)
		order.Version, order.Target = offer.From, offer.To
		order.NamedWatchSeq, order.IsConfirmed = offer.WatchSeq, true
	}
	for e, hasMore := l.NextEntry(in); hasMore; e, hasMore = l.NextEntry(in) {
		e.Seq = l.LastEntrySeq + 1
		l = l.WithEntryApplied(e)
	}
	if grant, isDue := l.UnfinishedRollbackGrant(); isDue {
		return l.CheckRollbackMayBeCalled(grant.IdempotencyKey()) == nil
	}
	return l.OpenWatch != nil && l.OpenWatch.Question != nil
}

func (r *daysRun) announceWhatIsDue(ctx context.Context, delay int) error {
	w := r.world
	if len(w.events) == 0 || harness.SecondOf(w.events[0].OccurredAt)+delay > r.now() {
		return nil
	}
	event := w.events[0]
	w.events = w.events[1:]
	return r.daemon.Announce(ctx, event)
}

// answer lets people vote who know the truth.
func (r *daysRun) answer(ctx context.Context, v *deployed) error {
	w := r.daemon.Lane(watchedLane).OpenWatch
	if !v.arePeopleAwake || w == nil || w.Question == nil || r.daemon.Now().Sub(w.Question.AskedAt) < answerTime {
		return nil
	}
	v.arePeopleAwake = !v.isKeptOnce
	voter := people[len(w.Question.Votes)%len(people)]
	if v.isBad() && !v.isKeptOnce {
		return r.daemon.Vote(ctx, watchedLane, voter, authority.ChoiceRollBack)
	}
	if v.changeOf != "" {
		return r.accept(ctx)
	}
	v.wasKept = true
	return r.daemon.Vote(ctx, watchedLane, voter, authority.ChoiceKeepVersion)
}

func (r *daysRun) recordEntry(entries []watcher.Entry) {
	r.log.RecordEntry(entries)
	e, current := entries[len(entries)-1], r.releases[len(r.releases)-1]
	r.lastSeq, r.plan = e.Seq, cmp.Or(e.Plan, r.plan)
	r.fingerprint.addEntry(e)
	if r.days.keepsJournal && e.Kind != watcher.EntryVerdicts {
		current.journal = append(current.journal, slices.Clone(entries))
	}
	current.wasBlamed = current.wasBlamed || blamesDeployment(e)
	current.wasCleared = current.wasCleared || e.IsCleared
	if e.Kind == watcher.EntryWatchClosed {
		current.outcome = e.Outcome
		ended := e.Ledger.PastWatches[len(e.Ledger.PastWatches)-1].ToView(e.Lane)
		current.isStillBlamed = isBlame(watcher.CompleteEndedWatchView(ended, entries).Reasoning)
	}
	if e.Kind != watcher.EntryRollbackDecided {
		return
	}
	current.wasRolledBack = true
	target := r.served[slices.IndexFunc(r.served, func(v *deployed) bool { return v.name == e.Ruling.RollbackTarget.Version })]
	r.rollbacks = append(r.rollbacks, rollback{
		at: r.now(), from: current, to: target, isAutomatic: !e.RollbackDecision.IsByPeople(), skipped: findSkipped(r.served, target),
	})
	r.served = append(r.served, target)
	r.world.rollBack(target.version, r.now(), current.twist)
}
