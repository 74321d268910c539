// Package simulation runs the daemon's own loop, rules and authority on a simulated clock. The journal is in memory,
// and messages are sent nowhere. By default, rollbacks succeed without touching anything.
//
// Start reading at Simulation.AdvanceTo.
package simulation

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/internal/paging"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/internal/followup"
	"github.com/bakewatch/bakewatch/watcher/loop"
)

// Config configures a Simulation. Everything after BuildRules is optional.
type Config struct {
	Start time.Time
	Plans []rules.Plan
	// Sampler may be a loop.RollbackRunner too. Then it stands for the whole platform: it rolls back, and says what is live.
	Sampler    rules.Sampler
	BuildRules func(rules.Plan) ([]rules.Rule, error)

	OverallBudget rules.OverallBudget
	// LooksLater makes it look at live versions again, as the daemon does.
	LooksLater bool
	// FollowsUp lets it go on reading after a rollback, and after a watch with too little traffic.
	FollowsUp bool
	// StartControl answers for the executor; nil: it can't. The Sampler has to show a control's requests.
	StartControl func(control.Order) error
	// LogChannels never confirm a delivery, so they start no deadline. All other channels confirm at once.
	LogChannels []string
	// ChatFilters are by channel. Without one, a chat gets all messages.
	ChatFilters map[string]paging.Filter
	// RollbackEndsAt says when a watch's rollback is done. Default: after the plan's `takes`.
	RollbackEndsAt func(*watcher.Watch) time.Time
	// OnEntry gets every entry, after the earlier ones of its watch. It must not keep or change the slice.
	OnEntry func(entriesOfWatch []watcher.Entry)
	// OnEvaluations gets the latest evaluations of every open watch, whenever AdvanceTo stops.
	OnEvaluations func(*watcher.Watch, []rules.Evaluation)
	// OnMessage gets every message, once for each channel.
	OnMessage func(channel string, m actions.Message)
}

// Simulation is a daemon whose caller sets the pace. It is for one goroutine.
type Simulation struct {
	config    Config
	loop      *loop.Simulation
	journal   *memoryJournal
	unixNanos atomic.Int64
	// entriesByOpenLane has the entries of each open watch.
	entriesByOpenLane map[rules.LaneID][]watcher.Entry
	// lastClosed has those of the watch that has closed last.
	lastClosed map[rules.LaneID][]watcher.Entry
}

// New returns a simulation without deployments, whose queries use ctx.
func New(ctx context.Context, c Config) (s *Simulation, err error) {
	if c.RollbackEndsAt == nil {
		c.RollbackEndsAt = PlannedRollbackEnd
	}
	s = &Simulation{config: c, journal: &memoryJournal{byLane: map[rules.LaneID][]watcher.Entry{}}, entriesByOpenLane: map[rules.LaneID][]watcher.Entry{}}
	s.lastClosed = map[rules.LaneID][]watcher.Entry{}
	s.SkipTo(c.Start)
	return s, s.startLoop(ctx)
}

// Restart forgets all but the journal, as a crash of the daemon does.
func (s *Simulation) Restart(ctx context.Context) error {
	if err := s.startLoop(ctx); err != nil {
		return err
	}
	if err := s.loop.LoadJournal(ctx); err != nil {
		return err
	}
	return s.publishNewEntries(ctx)
}

func (s *Simulation) startLoop(ctx context.Context) (err error) {
	c := s.config
	var runner loop.RollbackRunner = PretendRollbackRunner{}
	if c.StartControl != nil {
		runner = pretendStarter{start: c.StartControl}
	}
	platform, isPlatform := c.Sampler.(loop.RollbackRunner)
	if isPlatform {
		runner = platform
	}
	s.loop, err = loop.NewSimulation(ctx, loop.Config{
		ReplicaName: "simulation", Journal: s.journal, Sampler: c.Sampler, Now: s.Now, BuildRules: c.BuildRules,
		RollbackRunner: runner, AssumesLiveVersion: !isPlatform, PlanForDeployment: s.findPlan, LooksLater: c.LooksLater, FollowsUp: c.FollowsUp,
		PlansInEnvironment: func(environment string) []rules.Plan {
			return slices.DeleteFunc(slices.Clone(c.Plans), func(p rules.Plan) bool { return !p.CoversEnvironment(environment) })
		},
		CurrentOverallBudgetLimit: func() rules.OverallBudget { return c.OverallBudget },
	})
	return err
}

// PlannedRollbackEnd returns when the watch's rollback is done if it takes as long as the plan says.
func PlannedRollbackEnd(w *watcher.Watch) time.Time {
	rollback, _ := w.Plan.RollbackForStrategy(w.Deployment.Strategy)
	return w.RollbackIntendedAt.Add(time.Duration(rollback.ExpectedDuration))
}

// Now returns the simulated time.
func (s *Simulation) Now() time.Time { return time.Unix(0, s.unixNanos.Load()).UTC() }

// Lane returns the current state of a lane.
func (s *Simulation) Lane(id rules.LaneID) watcher.Lane { return s.loop.Lane(id) }

// Evaluations returns the latest evaluation of each rule of the lane's open watch.
func (s *Simulation) Evaluations(id rules.LaneID) []rules.Evaluation { return s.loop.Evaluations(id) }

// AssumePassed makes a version live and a rollback target. With "", the lane has no past.
// Call it before the lane's first deployment.
func (s *Simulation) AssumePassed(id rules.LaneID, version string) {
	s.loop.SetLedger(id, watcher.NewLedgerAfterPass(version))
}

// Announce reports a deployment that happens now.
func (s *Simulation) Announce(ctx context.Context, d rules.Deployment) error {
	d.OccurredAt = cmp.Or(d.OccurredAt, s.Now())
	return s.Apply(ctx, d.LaneID(), watcher.LaneInput{DeploymentEvent: &watcher.DeploymentEventWithPlan{Deployment: d, Plan: s.findPlan(d)}})
}

// Vote answers the lane's open question. The error says why the vote doesn't count.
func (s *Simulation) Vote(ctx context.Context, id rules.LaneID, person string, choice authority.VoteChoice) error {
	w := s.Lane(id).OpenWatch
	vote := authority.Vote{Person: person, Proof: authority.NewClaimedLocalNameProof(person), Choice: choice, At: s.Now()}
	if w == nil || w.Question == nil {
		return s.answerLate(ctx, id, vote)
	}
	vote.QuestionSeq = w.Question.QuestionSeq
	refusal := w.CheckVote(vote)
	return cmp.Or(s.Apply(ctx, id, watcher.LaneInput{Vote: &vote}), refusal)
}

// answerLate gives the order that the vote stands for, and votes on its question if it needs one.
func (s *Simulation) answerLate(ctx context.Context, id rules.LaneID, vote authority.Vote) error {
	l := s.Lane(id)
	order, isLate := watcher.FindLateAnswer(&l, vote)
	if !isLate || vote.Choice != authority.ChoiceRollBack {
		return watcher.ErrNoOpenQuestion
	}
	in := watcher.LaneInput{
		Now: s.Now(), PlanToReopen: s.findPlan(rules.Deployment{Service: id.Service, Environment: id.Environment}),
		RollbackRequest: &watcher.PersonRequest{RequestedBy: vote.Person, Reason: "a late answer", Proof: vote.Proof, Version: order.From, Target: order.To, IsConfirmed: true},
	}
	err := cmp.Or(l.CheckRollbackRequest(in), s.Apply(ctx, id, in))
	if w := s.Lane(id).OpenWatch; err == nil && w != nil && w.Question != nil {
		return s.Vote(ctx, id, vote.Person, vote.Choice)
	}
	return err
}

// Accept gives the answer accept, unaccept or pass about the lane's open watch, or else its last one. It returns a refusal.
func (s *Simulation) Accept(ctx context.Context, id rules.LaneID, vote authority.Vote) error {
	vote.Proof, vote.At = authority.NewClaimedLocalNameProof(vote.Person), s.Now()
	l, in := s.Lane(id), watcher.LaneInput{Now: s.Now(), Acceptance: &watcher.AcceptanceVote{Vote: vote}}
	if past := l.Ledger.PastWatches; l.OpenWatch == nil && len(past) > 0 {
		in.Acceptance.Ended = new(watcher.CompleteEndedWatchView(past[len(past)-1].ToView(id), s.lastClosed[id]))
	}
	in.LastEvaluations = s.Evaluations(id)
	if err := watcher.CheckAcceptanceVote(l, in); err != nil {
		return err
	}
	err := s.Apply(ctx, id, in)
	if err == nil && s.Lane(id).LastEntrySeq == l.LastEntrySeq { // the loop knows more about what serves
		return watcher.ErrRefused
	}
	return err
}

// SkipTo only moves the clock ahead. Rules catch up at the next stop, which is much faster than stopping each time.
func (s *Simulation) SkipTo(at time.Time) { s.unixNanos.Store(at.UnixNano()) }

// AdvanceTo lets time pass. It stops at every evaluation and at the end of every rollback, and skips the time between.
func (s *Simulation) AdvanceTo(ctx context.Context, end time.Time) error {
	for s.Now().Before(end) && ctx.Err() == nil {
		s.SkipTo(s.nextStop(end))
		for id := range s.entriesByOpenLane {
			if w := s.Lane(id).OpenWatch; w.Phase() == watcher.PhaseRollingBack && !s.config.RollbackEndsAt(w).After(s.Now()) {
				s.loop.EndRollback(ctx, id)
			}
		}
		s.loop.Tick(ctx)
		if err := s.publishNewEntries(ctx); err != nil {
			return err
		}
		for id := range s.entriesByOpenLane {
			if s.config.OnEvaluations != nil {
				s.config.OnEvaluations(s.Lane(id).OpenWatch, s.Evaluations(id))
			}
		}
	}
	return context.Cause(ctx)
}

// nextStop returns the first time after now at which something can happen, or end.
func (s *Simulation) nextStop(end time.Time) time.Time {
	now := s.Now()
	if next := now.Add(time.Minute); len(s.entriesByOpenLane) == 0 && next.Before(end) && s.readsWithoutWatch() {
		return next
	}
	for id := range s.entriesByOpenLane {
		w := s.Lane(id).OpenWatch
		interval := int64(w.Plan.EvaluationInterval)
		next := time.Unix(0, now.UnixNano()/interval*interval+interval)
		if w.Phase() == watcher.PhaseRollingBack && s.config.RollbackEndsAt(w).After(now) && s.config.RollbackEndsAt(w).Before(next) {
			next = s.config.RollbackEndsAt(w)
		}
		if next.Before(end) {
			end = next
		}
	}
	return end
}

func (s *Simulation) readsWithoutWatch() bool {
	for id := range s.lastClosed {
		if s.config.FollowsUp && watcher.FindMatterToFollowUp(new(s.Lane(id)), s.Now()) != followup.None {
			return true
		}
	}
	return s.config.LooksLater
}

// Apply gives a lane any input, now.
func (s *Simulation) Apply(ctx context.Context, id rules.LaneID, in watcher.LaneInput) error {
	if err := s.loop.ApplyInput(ctx, id, in); err != nil {
		return fmt.Errorf("simulate %s: %w", id, err)
	}
	return s.publishNewEntries(ctx)
}

func (s *Simulation) findPlan(d rules.Deployment) *rules.Plan {
	for i, p := range s.config.Plans {
		if p.Service == d.Service && p.CoversEnvironment(d.Environment) {
			return &s.config.Plans[i]
		}
	}
	return nil
}
