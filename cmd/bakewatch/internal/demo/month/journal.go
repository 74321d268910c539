package month

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/simulation"
)

// WriteJournal plays the month into an empty journal. Call it before the daemon runs: channels only get
// later entries, and the daemon continues the open watches as it does after a restart.
func (m *Month) WriteJournal(ctx context.Context, journal watcher.Journal, config *configs.DaemonConfig, catalog configs.ComponentCatalog) error {
	plans, problems := configs.LoadConfiguredPlans(config, catalog)
	if problems.HasErrors() {
		return problems
	}
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	lastSeq := map[rules.LaneID]uint64{}
	var s *simulation.Simulation
	metrics := m.newSampler(emptySampler{}, func() time.Time { return s.Now() })
	s, err := simulation.New(ctx, simulation.Config{
		Start: m.deployments[0].event.OccurredAt, Plans: plans, Sampler: metrics, BuildRules: catalog.BuildRules,
		OverallBudget: config.UnattendedRollbackBudgets.Overall(), LogChannels: config.LogChannelNames(),
		OnEntry: func(entries []watcher.Entry) { // both journals count from 1
			e := entries[len(entries)-1]
			e.ReplicaName, e.Seq, lastSeq[e.Lane] = "demo", lastSeq[e.Lane], e.Seq
			if r, intent := e.RollbackResult, entries[max(0, len(entries)-2)].RollbackIntent; r != nil && intent != nil {
				r.LiveVersion = intent.Subject.TargetVersion // as the demo's executor says
				m.rollbacks[e.Lane] = append(m.rollbacks[e.Lane], s.Now())
			}
			if _, err := journal.AppendIfLaneUnchanged(ctx, e); err != nil {
				fail(fmt.Errorf("%w: check that the temporary folder has free space", err))
			}
		},
	})
	if err != nil {
		return err
	}
	for _, d := range m.deployments {
		if err := d.play(ctx, s); err != nil {
			return fmt.Errorf("month.toml: %s: %w", d.What, err)
		}
	}
	return stopOnlyAt(ctx, s, m.endsAt.Truncate(time.Second))
}

func stopOnlyAt(ctx context.Context, s *simulation.Simulation, at time.Time) error {
	s.SkipTo(at.Add(-time.Nanosecond))
	return s.AdvanceTo(ctx, at)
}

// play announces the deployment and, unless it is still running, lets time pass until its watch ends.
func (d deployment) play(ctx context.Context, s *simulation.Simulation) error {
	lane := d.event.LaneID()
	if d.event.OccurredAt.Before(s.Now()) {
		return errors.New("the watch before it hasn't ended yet: leave more time between them")
	}
	s.SkipTo(d.event.OccurredAt)
	err := s.Announce(ctx, d.event)
	watch, alarm := s.Lane(lane).OpenWatch, d.FalseAlarm
	if err != nil || watch == nil || d.Running > 0 {
		return err
	}
	if err := d.playWatch(ctx, s); err != nil || alarm == nil {
		return err
	}
	report := watcher.PersonRequest{FalseAlarmWatchSeq: watch.Seq, RequestedBy: alarm.By, Proof: authority.NewClaimedLocalNameProof(alarm.By), Reason: alarm.Reason}
	s.SkipTo(s.Now().Add(time.Duration(alarm.After)))
	return s.Apply(ctx, lane, watcher.LaneInput{FalseAlarmReport: &report})
}

func (d deployment) playWatch(ctx context.Context, s *simulation.Simulation) (err error) {
	lane, votes := d.event.LaneID(), d.Votes
	for w := s.Lane(lane).OpenWatch; w != nil && err == nil; w = s.Lane(lane).OpenWatch {
		switch q := w.Question; {
		case w.Phase() == watcher.PhaseRollingBack:
			err = stopOnlyAt(ctx, s, simulation.PlannedRollbackEnd(w))
		case q != nil && q.CurrentLevelDeliveredAt.IsZero(): // the demo's only channel is the log, which confirms nothing
			err = s.Apply(ctx, lane, watcher.LaneInput{NotificationDelivery: &watcher.NotificationDelivery{
				Channel: w.Plan.NotificationChannels.ChatChannels[0], Audience: actions.AudienceChat, NotifiedEntrySeq: q.CurrentLevelNotificationSeq, Receipt: "simulated",
			}})
		case q != nil && len(votes) > 0 && s.Now().Sub(q.CurrentLevelDeliveredAt) >= time.Duration(votes[0].After):
			v := votes[0]
			votes, err = votes[1:], s.Apply(ctx, lane, watcher.LaneInput{Vote: &authority.Vote{
				QuestionSeq: q.QuestionSeq, Person: v.By, Proof: authority.NewClaimedLocalNameProof(v.By), Choice: v.Choice, Reason: v.Reason, At: s.Now(),
			}})
		case d.canSkipToBakeEnd(w) && s.Now().Before(w.BakeEndsAt()):
			err = stopOnlyAt(ctx, s, w.BakeEndsAt())
		default:
			err = stopOnlyAt(ctx, s, s.Now().Add(time.Duration(w.Plan.EvaluationInterval)))
		}
	}
	return err
}

// canSkipToBakeEnd reports whether nothing more will happen in the watch. A watch doesn't wait for a rule in
// shadow mode, so that must have read its baseline first.
func (d deployment) canSkipToBakeEnd(w *watcher.Watch) bool {
	if w.Plan.Rules[0].EnforcementMode == rules.ModeShadow && w.LastJournaledEvaluations == nil {
		return false
	}
	return d.Metrics == nil || !w.KeptByVoteAt.IsZero()
}
