package month

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop"
)

// WriteJournal plays the month into an empty journal. Call it before the daemon runs: channels only get
// later entries, and the daemon continues the open watches as it does after a restart.
func (m *Month) WriteJournal(ctx context.Context, journal watcher.Journal, config *configs.DaemonConfig, catalog configs.ComponentCatalog) (err error) {
	plans, problems := configs.LoadConfiguredPlans(config, catalog)
	if problems.HasErrors() {
		return problems
	}
	p := &player{config: configs.LoadedConfig{PlansInForce: plans}}
	p.simulation, err = loop.NewSimulation(ctx, loop.Config{
		ReplicaName: "demo", Journal: journal, Sampler: m.WrapSampler(nil), Now: p.now, BuildRules: catalog.BuildRules, PlanForDeployment: p.findPlan,
		RollbackRunner:            actions.RollbackRunner{FindExecutorFactoryByName: func(string) (actions.ExecutorFactory, bool) { return simulatedExecutor{}, true }},
		CurrentOverallBudgetLimit: func() *rules.UnattendedRollbackBudget { return config.UnattendedRollbackBudgets.AllLanes },
	})
	if err != nil {
		return err
	}
	for _, d := range m.deployments {
		if err := p.playDeployment(ctx, d); err != nil {
			return fmt.Errorf("month.toml: %s: %w", d.What, err)
		}
	}
	p.setClock(m.endsAt)
	p.simulation.Tick(ctx)
	return ctx.Err()
}

// player acts as the clock, the deployment tool and the people.
type player struct {
	config     configs.LoadedConfig
	simulation *loop.Simulation
	unixTime   atomic.Int64
}

func (p *player) now() time.Time        { return time.Unix(p.unixTime.Load(), 0).UTC() }
func (p *player) setClock(to time.Time) { p.unixTime.Store(to.Unix()) }
func (p *player) wait(d rules.Duration) { p.setClock(p.now().Add(time.Duration(d))) }

func (p *player) findPlan(d rules.Deployment) *rules.Plan {
	if plan, ok := p.config.PlanForServiceAndEnvironment(d.Service, d.Environment); ok {
		return &plan
	}
	return nil
}

// playDeployment announces a deployment and, unless it is still running, lets time pass until its watch ends.
func (p *player) playDeployment(ctx context.Context, d deployment) error {
	event, lane := d.event, d.event.LaneID()
	if event.OccurredAt.Before(p.now()) {
		return errors.New("the watch before it hasn't ended yet: leave more time between them")
	}
	p.setClock(event.OccurredAt)
	event.PreviousVersion = p.simulation.Lane(lane).Ledger.LiveVersion
	err := p.simulation.ApplyInput(ctx, lane, watcher.LaneInput{DeploymentEvent: &watcher.DeploymentEventWithPlan{Deployment: event, Plan: p.findPlan(event)}})
	watch := p.simulation.Lane(lane).OpenWatch
	if err != nil || watch == nil || d.Running > 0 {
		return err
	}
	if err := p.playWatch(ctx, d); err != nil || d.FalseAlarm == nil {
		return err
	}
	p.wait(d.FalseAlarm.After)
	return p.simulation.ApplyInput(ctx, lane, watcher.LaneInput{FalseAlarmReport: &watcher.PersonRequest{
		FalseAlarmWatchSeq: watch.Seq, RequestedBy: d.FalseAlarm.By, Proof: authority.NewClaimedLocalNameProof(d.FalseAlarm.By), Reason: d.FalseAlarm.Reason,
	}})
}

func (p *player) playWatch(ctx context.Context, d deployment) (err error) {
	lane, votes := d.event.LaneID(), d.Votes
	var deliveredSeq uint64
	var deliveredAt time.Time
	for err == nil {
		switch w := p.simulation.Lane(lane).OpenWatch; {
		case w == nil:
			return nil
		case ctx.Err() != nil:
			return ctx.Err()
		case p.now().Sub(w.OpenedAt) > time.Hour: // the loop retries failed writes forever
			return errors.New("its watch doesn't end: check that the temporary folder has free space")
		case w.Phase() == watcher.PhaseRollingBack:
			p.wait(w.Plan.Rollbacks[0].ExpectedDuration)
			p.simulation.EndRollback(ctx, lane)
		case w.Question != nil && w.Question.QuestionSeq != deliveredSeq:
			deliveredSeq, deliveredAt = w.Question.QuestionSeq, p.now()
			err = p.simulation.ApplyInput(ctx, lane, watcher.LaneInput{NotificationDelivery: &watcher.NotificationDelivery{
				Channel: w.Plan.NotificationChannels.ChatChannels[0], Audience: actions.AudienceChat, NotifiedEntrySeq: deliveredSeq, Receipt: "simulated",
			}})
		case w.Question != nil && len(votes) > 0 && p.now().Sub(deliveredAt) >= time.Duration(votes[0].After):
			v := votes[0]
			votes = votes[1:]
			err = p.simulation.ApplyInput(ctx, lane, watcher.LaneInput{Vote: &authority.Vote{
				QuestionSeq: deliveredSeq, Person: v.By, Proof: authority.NewClaimedLocalNameProof(v.By), Choice: v.Choice, Reason: v.Reason, At: p.now(),
			}})
		case d.canSkipToBakeEnd(w) && p.now().Before(w.BakeEndsAt()):
			p.setClock(w.BakeEndsAt()) // the rules catch up with every evaluation, which is much faster
			p.simulation.Tick(ctx)
		default:
			p.wait(w.Plan.EvaluationInterval)
			p.simulation.Tick(ctx)
		}
	}
	return err
}

// canSkipToBakeEnd reports whether nothing more will happen in the watch. A watch doesn't wait for a rule in
// shadow mode, so that must have read its baseline first.
func (d deployment) canSkipToBakeEnd(w *watcher.Watch) bool {
	if w.Plan.Rules[0].EnforcementMode == rules.ModeShadow && w.LastJournaledEvaluations.Unpack() == nil {
		return false
	}
	return d.Metrics == nil || !w.KeptByVoteAt.IsZero()
}
