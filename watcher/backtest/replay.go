package backtest

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/internal/undo"
	"github.com/bakewatch/bakewatch/watcher/simulation"
)

// Config configures a replay.
type Config struct {
	// Simulation needs Plans, Sampler and BuildRules. Replay sets its start and its functions.
	Simulation simulation.Config
	// Period says what is replayed. Deployments outside it only show what was a rollback, and what was bad.
	Period rules.TimeRange
	// OnProgress is optional. It gets how many deployments have begun.
	OnProgress func(done, total int)
}

// Replay returns a result for each deployment that wasn't itself a rollback, oldest first. No one answers a question.
// If ctx ends, it returns the cause as well, and the deployments that it didn't finish are unclear.
func Replay(ctx context.Context, c Config, deployments []Deployment) ([]Result, error) {
	if deployments = keepPeriod(sortAndMarkRollbacks(deployments), c.Period); len(deployments) == 0 {
		return nil, nil
	}
	r := replayer{Config: c, resultsByEventID: map[string]*Result{}, resultsByWatch: map[uint64]*Result{}}
	var results []*Result
	for _, d := range deployments {
		if !d.isRollback() {
			results = append(results, newResult(d))
			r.resultsByEventID[d.Event.EventID] = results[len(results)-1]
		}
	}
	err := r.simulate(ctx, deployments)
	finished := make([]Result, len(results))
	for i, result := range results {
		if err == nil && result.grade() == GradeFalseAlarm && result.deployment.MarkedBad == nil {
			result.fix, err = c.findFix(ctx, result, deployments)
			result.IsBad = result.fix != nil
		}
		finished[i] = result.finish(err != nil)
	}
	return finished, err
}

type replayer struct {
	Config
	resultsByEventID map[string]*Result
	resultsByWatch   map[uint64]*Result
}

func (r *replayer) simulate(ctx context.Context, deployments []Deployment) error {
	c := r.Simulation
	c.Start, c.RollbackEndsAt = deployments[0].Event.OccurredAt, r.rollbackEndsAt
	// After the end of ctx every query fails, which says nothing about the deployment.
	c.OnEntry = func(entries []watcher.Entry) {
		if ctx.Err() == nil {
			r.recordEntry(entries)
		}
	}
	c.OnEvaluations = func(w *watcher.Watch, evaluations []rules.Evaluation) {
		if result := r.resultsByWatch[w.Seq]; result != nil && w.RollbackDecision == nil && ctx.Err() == nil {
			result.recordEvaluations(*w.Plan, evaluations)
		}
	}
	s, err := simulation.New(ctx, c)
	if err != nil {
		return err
	}
	for _, d := range slices.Backward(deployments) { // the first of each lane wins
		s.AssumePassed(d.Event.LaneID(), d.LastPassedVersion)
	}
	events := listEvents(deployments, r.Period.To)
	for i, event := range events {
		if err := announceInTime(ctx, s, event); err != nil {
			return err
		}
		if r.OnProgress != nil {
			r.OnProgress(i*len(deployments)/len(events), len(deployments))
		}
	}
	return s.AdvanceTo(ctx, r.Period.To)
}

func announceInTime(ctx context.Context, s *simulation.Simulation, event rules.Deployment) error {
	if err := s.AdvanceTo(ctx, event.OccurredAt); err != nil {
		return err
	}
	return s.Announce(ctx, event)
}

// listEvents leaves out the steps of a rollout that came after the next deployment, or after the end.
func listEvents(deployments []Deployment, end time.Time) (events []rules.Deployment) {
	for _, d := range deployments {
		events = append(events, d.Event)
		for i, later := range d.LaterEvents {
			if later.EventID = fmt.Sprint(d.Event.EventID, "-", i); later.OccurredAt.Before(end) && later.OccurredAt.Before(cmp.Or(d.replacedAt, end)) {
				events = append(events, later)
			}
		}
	}
	slices.SortStableFunc(events, func(a, b rules.Deployment) int { return a.OccurredAt.Compare(b.OccurredAt) })
	return events
}

// rollbackEndsAt lets the rollback of a bad version last until the version was really replaced. Its metrics go on until
// then, and must not become part of the next baseline.
func (r *replayer) rollbackEndsAt(w *watcher.Watch) time.Time {
	if result := r.resultsByWatch[w.Seq]; result != nil && result.IsBad {
		if replacedAt := result.deployment.replacedAt; replacedAt.After(w.RollbackIntendedAt) && replacedAt.Sub(w.RollbackIntendedAt) < undo.OnceReplaced {
			return replacedAt
		}
	}
	return simulation.PlannedRollbackEnd(w)
}

func (r *replayer) recordEntry(entries []watcher.Entry) {
	e := entries[len(entries)-1]
	if e.Kind != watcher.EntryWatchOpened {
		if result := r.resultsByWatch[e.WatchSeq]; result != nil {
			result.recordPage(entries)
			result.recordEntry(e)
		}
		return
	}
	if superseded := r.resultsByWatch[e.SupersededWatchSeq()]; superseded != nil {
		superseded.recordEntry(e)
	}
	if result := r.resultsByEventID[e.Deployment.EventID]; result != nil {
		r.resultsByWatch[e.Seq], result.entries = result, []watcher.Entry{e}
		result.plan = e.Plan
	}
}

// WithEnforcedRules returns the plan as if it enforced all its rules. Without a rollback it gets a reversible one. Without
// an authority it rolls back by itself, and asks where it may not.
func WithEnforcedRules(p rules.Plan) rules.Plan {
	p.Rules = slices.Clone(p.Rules)
	for i := range p.Rules {
		p.Rules[i].EnforcementMode = rules.ModeEnforce
	}
	if len(p.Rollbacks) == 0 {
		p.Rollbacks = []rules.RollbackSpec{{ExecutorName: "replay", TargetChoice: rules.TargetLastPassed, IsDeploymentReversible: new(true)}}
	}
	if len(p.Authorities) == 0 {
		const group = "people"
		p.Authorities = []rules.AuthorityClause{
			{Power: rules.PowerAuto},
			{Power: rules.PowerAsk, RequiredVotesByGroup: map[string]int{group: 1}, VoteTimeout: p.BakeDuration, OnVoteTimeout: rules.KeepOnVoteTimeout},
		}
		p.PeopleByGroup = maps.Collect(maps.All(p.PeopleByGroup))
		p.PeopleByGroup[group] = []string{"someone", "someone else"}
	}
	return p
}
