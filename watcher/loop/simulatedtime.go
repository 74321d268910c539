package loop

import (
	"context"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// Simulation is an Owner whose caller sets the pace, so that weeks can pass in a second. Move the clock behind
// Config.Now only between calls. It starts without lanes, and is for a few of them and for one goroutine.
type Simulation struct {
	owner          *Owner
	endedRollbacks map[rules.LaneID]rollbackEnd
}

// NewSimulation returns a simulation whose queries and rollbacks use ctx.
func NewSimulation(ctx context.Context, c Config) (*Simulation, error) {
	o, err := NewOwner(c)
	if err != nil {
		return nil, err
	}
	o.tasks.Simulate(ctx)
	return &Simulation{owner: o, endedRollbacks: map[rules.LaneID]rollbackEnd{}}, nil
}

// LoadJournal takes over the lanes of an earlier simulation, and resumes their rollbacks.
func (s *Simulation) LoadJournal(ctx context.Context) error {
	if err := s.owner.LoadJournal(ctx); err != nil {
		return err
	}
	for _, h := range s.owner.lanes.All {
		if err := s.ApplyInput(ctx, h.ID, watcher.LaneInput{}); err != nil {
			return err
		}
	}
	return nil
}

// Lane returns the current state of a lane.
func (s *Simulation) Lane(id rules.LaneID) watcher.Lane {
	return *s.owner.getOrCreateLaneState(id).Lane
}

// SetLedger gives a lane without entries a past.
func (s *Simulation) SetLedger(id rules.LaneID, l watcher.Ledger) {
	h := s.owner.getOrCreateLaneState(id)
	h.Lane = &watcher.Lane{ID: id, Ledger: l}
	s.owner.lanes.Environments.Put(h.Lane, true)
}

// Evaluations returns the latest evaluations of the lane's open watch. The journal only has some of them.
func (s *Simulation) Evaluations(id rules.LaneID) []rules.Evaluation {
	if h := s.owner.getOrCreateLaneState(id); h.Current() != nil {
		return h.Evaluator.Evaluations
	}
	return nil
}

// ApplyInput journals what follows from an input.
func (s *Simulation) ApplyInput(ctx context.Context, id rules.LaneID, in watcher.LaneInput) error {
	defer s.finishBackgroundTasks(ctx)
	return s.owner.applyInputAndStartRollback(ctx, id, in)
}

// Tick evaluates the rules that are due, and journals what follows from that.
func (s *Simulation) Tick(ctx context.Context) {
	for range 2 { // rules that learn their baseline in the first tick are evaluated in the second
		s.owner.tick(ctx, s.owner.Now())
		s.finishBackgroundTasks(ctx)
	}
}

// EndRollback journals the result of the lane's rollback, which counts as running until then.
func (s *Simulation) EndRollback(ctx context.Context, id rules.LaneID) {
	if end, ok := s.endedRollbacks[id]; ok {
		delete(s.endedRollbacks, id)
		s.owner.handleRollbackEnd(ctx, end)
	}
}

func (s *Simulation) finishBackgroundTasks(ctx context.Context) {
	o := s.owner
	o.tasks.Settle(ctx)
	o.lanes.Environments.Tell(ctx, o.Now(), o.applyInputAndStartRollback)
	for len(s.endedRollbacks) < o.runningRollbackCount {
		select {
		case end := <-o.endedRollbacksCh:
			s.endedRollbacks[end.lane] = end
		case report := <-o.tasks.Requests: // of a rollback, which waits for it
			report(ctx)
		}
	}
}
