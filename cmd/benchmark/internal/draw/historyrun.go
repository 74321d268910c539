package draw

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/simulation"
)

// historyRun has the verbs of a story. After an error, time stands still.
type historyRun struct {
	HistoryResult
	platform *platform
	daemon   *simulation.Simulation
	// plan is the one that the daemon reads, and written what it is under enforce.
	plan     *rules.Plan
	written  rules.Plan
	onlyAsks bool
	step     func() error
	err      error
}

func (h History) play(ctx context.Context, planLines string) (HistoryResult, error) {
	plans, err := loadPlans(h.days.service, planLines)
	if err != nil {
		return HistoryResult{}, err
	}
	plans = slices.Clone(plans)
	var t telling
	if h.hasLive {
		t.live = liveAsAnnounced
	}
	r := &historyRun{HistoryResult: HistoryResult{History: h, log: harness.NewOutcome(watched)}, platform: newPlatform(h.days, t)}
	r.plan = &plans[slices.IndexFunc(plans, func(p rules.Plan) bool { return p.Service == watched })]
	r.written = *r.plan
	r.tenures = []*tenure{{version: r.platform.current, until: forever}}
	r.platform.now = r.now
	r.step = func() error { return r.advance(ctx) }
	r.daemon, err = simulation.New(ctx, simulation.Config{
		Start: harness.DeployedAt, Plans: plans, Sampler: r.platform, BuildRules: ruleCache.BuildRules, FollowsUp: true,
		OnEntry: r.recordEntry, OnMessage: r.recordMessage,
		RollbackEndsAt: func(*watcher.Watch) time.Time {
			return harness.TimeOf(r.platform.world.rollout.endsAt + r.platform.mishap.hangs)
		},
	})
	if err != nil {
		return HistoryResult{}, err
	}
	r.daemon.AssumePassed(watchedLane, oldVersion)
	h.story.play(r, newDice(h.days.seed, "history's details"))
	r.suffered = r.platform.world.suffered
	return r.HistoryResult, cmp.Or(r.err, r.platform.metrics.Err())
}

func (r *historyRun) now() int { return harness.SecondOf(r.daemon.Now()) }

func (r *historyRun) wait(seconds int) {
	for end := r.now() + seconds; r.now() < end && r.err == nil; {
		r.err = r.step()
	}
}

func (r *historyRun) advance(ctx context.Context) error {
	w := r.platform.world
	for len(w.events) > 0 && harness.SecondOf(w.events[0].OccurredAt) <= r.now() {
		event := w.events[0]
		w.events = w.events[1:]
		if err := r.daemon.Announce(ctx, event); err != nil {
			return err
		}
	}
	w.playUntil(r.now() + tick)
	err := r.daemon.AdvanceTo(ctx, harness.TimeOf(r.now()+tick))
	if r.platform.current.name != r.latest().name { // its executor has run
		r.beginTenure(r.platform.current)
	}
	if open := r.daemon.Lane(watchedLane).OpenWatch; open != nil && open.Question != nil {
		r.findTenure(open.Deployment.Version, harness.SecondOf(open.OpenedAt)).askedUntil = r.now()
	}
	return err
}

func (r *historyRun) latest() *tenure { return r.tenures[len(r.tenures)-1] }

func (r *historyRun) beginTenure(v version) {
	endsAt := r.platform.world.rollout.endsAt
	r.latest().until = endsAt
	r.tenures = append(r.tenures, &tenure{version: v, from: r.now(), until: forever})
}

func (r *historyRun) newVersion(f fault) version {
	name := fmt.Sprint("1.", len(r.platform.released))
	v := version{name: name, intent: feature, fault: f, faultOf: name, distraction: noDistraction, life: day}
	if f.apply != nil {
		v.intent = mistake
	}
	return v
}

func (r *historyRun) setMode(mode rules.EnforcementMode) {
	*r.plan = r.written
	r.plan.Rules = slices.Clone(r.written.Rules)
	for i, spec := range r.plan.Rules {
		r.plan.Rules[i].EnforcementMode = min(spec.EnforcementMode, mode)
	}
	if r.onlyAsks {
		r.plan.Authorities = r.written.Authorities[1:]
	}
}

// release rolls out the next version with its events.
func (r *historyRun) release(mode rules.EnforcementMode, f fault) {
	r.setMode(mode)
	v := r.newVersion(f)
	r.platform.world.events = r.platform.deploy(v)
	r.beginTenure(v)
}

func (r *historyRun) hotfix() {
	r.wait(r.platform.world.rollout.endsAt + tick - r.now())
	v := r.newVersion(noFault)
	r.platform.deploy(v)
	r.beginTenure(v)
}

func (r *historyRun) revert() {
	r.wait(r.platform.world.rollout.endsAt + minute - r.now())
	v := r.tenures[len(r.tenures)-2].version
	r.platform.revert(v)
	r.beginTenure(v)
}

// releaseBesideOld adds one instance of the next version, to which something happens. Its tool calls that a finished rollout.
func (r *historyRun) releaseBesideOld(happen func(i *instance, now int)) {
	r.setMode(rules.ModeNotify)
	v := r.newVersion(noFault)
	happen(r.platform.addBeside(v), r.now())
	r.tenures = append(r.tenures, &tenure{version: v, from: r.now(), until: forever})
}

func (r *historyRun) recordEntry(entries []watcher.Entry) {
	r.log.RecordEntry(entries)
	e := entries[len(entries)-1]
	if e.Lane != watchedLane {
		return
	}
	r.journal = append(r.journal, e)
	if e.Ruling != nil && len(e.Ruling.BreachedRuleNames) > 0 {
		r.findTenure(entries[0].Deployment.Version, harness.SecondOf(entries[0].At)).wasSeenHarming = true
	}
	if e.Kind == watcher.EntryRollbackDecided {
		r.rollbacks = append(r.rollbacks, decidedRollback{at: r.now(), from: r.latest().name, to: e.Ruling.RollbackTarget.Version})
	}
}

func (r *historyRun) recordMessage(channel string, m actions.Message) {
	r.log.RecordMessage(channel, m)
	if m.Service == watched {
		r.messages = append(r.messages, m)
	}
}
