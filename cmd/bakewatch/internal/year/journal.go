package year

import (
	"context"
	"errors"
	"path/filepath"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/demo/month"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/exec"
	logchannel "github.com/bakewatch/bakewatch/integrations/log"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/kinds"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/simulation"
)

const (
	// answerTime is how long the person on call takes to vote for a rollback.
	answerTime = 4 * time.Minute
	// healthyStep is how often a healthy watch is evaluated, so that it journals verdicts as in the daemon.
	healthyStep = 150 * time.Second
	// lookDelay is just after the time of the plans' later look.
	lookDelay = 4*time.Hour + 5*time.Minute
)

// WriteStore fills an empty folder with a config file, plans and an embedded store.
func (f Fleet) WriteStore(ctx context.Context, dir string) error {
	conn, err := nats.StartOrConnectAndEnsureStreams(ctx, nats.Config{StoreDir: filepath.Join(dir, "nats"), IsScratch: true})
	if err != nil {
		return err
	}
	journal, err := conn.Journal(ctx)
	if err == nil {
		err = f.WriteJournal(ctx, dir, journal)
	}
	return errors.Join(err, conn.Close(ctx))
}

// WriteJournal writes the config file and the plans into a folder, and plays the year into an empty journal.
func (f Fleet) WriteJournal(ctx context.Context, dir string, journal watcher.Journal) error {
	if err := f.writeFiles(dir); err != nil {
		return err
	}
	catalog := configs.ComponentCatalog{
		RuleKinds: kinds.AllRuleKinds(), BuildRules: kinds.NewRuleCache().BuildRules,
		ExecutorKinds: []rules.ComponentKind{exec.NewExecutorKind()}, ChannelKinds: []rules.ComponentKind{logchannel.NewChannelKind()},
		NewCommonChannelOptions: func() rules.ComponentOptions { return &actions.CommonChannelOptions{} },
	}
	config, problems := configs.LoadDaemonConfig(filepath.Join(dir, ConfigFile), catalog)
	if problems.HasErrors() {
		return problems
	}
	plans, problems := configs.LoadConfiguredPlans(config, catalog)
	if problems.HasErrors() {
		return problems
	}
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	deployments, lastSeq := f.schedule(), map[rules.LaneID]uint64{}
	p := &player{latest: map[rules.LaneID]deployment{}, watched: map[rules.LaneID]uint64{}}
	var err error
	p.Simulation, err = simulation.New(ctx, simulation.Config{
		Start: deployments[0].event.OccurredAt, Plans: plans, Sampler: &month.Metrics{FindLatest: p.findLatest}, BuildRules: catalog.BuildRules,
		OverallBudget: config.UnattendedRollbackBudgets.Overall(), LooksLater: true,
		OnEntry: func(entries []watcher.Entry) { // both journals count from 1
			e := entries[len(entries)-1]
			e.Seq, lastSeq[e.Lane] = lastSeq[e.Lane], e.Seq
			if _, err := journal.AppendIfLaneUnchanged(ctx, e); err != nil {
				fail(err)
			}
		},
	})
	if err != nil {
		return err
	}
	for _, d := range deployments {
		if err := p.deploy(ctx, d); err != nil {
			return err
		}
	}
	return errors.Join(p.playUntil(ctx, f.EndsAt.Add(f.QuietFor)), f.removeRetiredPlans(dir))
}

// player stops the clock only where something can happen, because rules catch up much faster than they run.
type player struct {
	*simulation.Simulation
	latest  map[rules.LaneID]deployment
	watched map[rules.LaneID]uint64
	looks   []time.Time // that are still due, in order
}

func (p *player) findLatest(lane rules.LaneID) (month.Deployed, bool) {
	d, isDeployed := p.latest[lane]
	return month.Deployed{Version: d.event.Version, At: d.event.OccurredAt, Usual: d.service.usualLevels(), Changed: d.changed}, isDeployed
}

func (p *player) deploy(ctx context.Context, d deployment) error {
	if err := p.playUntil(ctx, d.event.OccurredAt); err != nil {
		return err
	}
	lane := d.event.LaneID()
	p.latest[lane] = d
	if d.service.hasLaterLook() {
		p.looks = append(p.looks, d.event.OccurredAt.Add(lookDelay))
	}
	err := p.Announce(ctx, d.event)
	if w := p.Lane(lane).OpenWatch; w != nil {
		p.watched[lane] = w.Seq
	}
	return err
}

func (p *player) playUntil(ctx context.Context, end time.Time) error {
	for stop := p.findNextStop(); !stop.IsZero() && !stop.After(end); stop = p.findNextStop() {
		p.SkipTo(stop.Add(-time.Nanosecond))
		if err := p.AdvanceTo(ctx, stop); err != nil {
			return err
		}
		for lane, watch := range p.watched {
			if err := p.react(ctx, lane, watch); err != nil {
				return err
			}
		}
	}
	p.SkipTo(end)
	return nil
}

// findNextStop returns zero if nothing more happens without a deployment.
func (p *player) findNextStop() (next time.Time) {
	for len(p.looks) > 0 && !p.looks[0].After(p.Now()) {
		p.looks = p.looks[1:]
	}
	if len(p.looks) > 0 {
		next = p.looks[0]
	}
	for lane := range p.watched {
		w := p.Lane(lane).OpenWatch
		stop := p.Now().Truncate(time.Minute).Add(time.Minute)
		if p.latest[lane].changed == nil {
			stop = w.OpenedAt.Add(p.Now().Sub(w.OpenedAt).Truncate(healthyStep) + healthyStep)
		}
		if next.IsZero() || stop.Before(next) {
			next = stop
		}
	}
	return next
}

// react does what people do about a watch.
func (p *player) react(ctx context.Context, lane rules.LaneID, watch uint64) error {
	const person = "ana"
	l := p.Lane(lane)
	if w := l.OpenWatch; w != nil {
		if w.Question == nil || p.Now().Sub(w.LastAskedAt) < answerTime {
			return nil
		}
		return p.Vote(ctx, lane, person, authority.ChoiceRollBack)
	}
	delete(p.watched, lane)
	if !p.latest[lane].isFalseAlarm {
		return nil
	}
	report := watcher.PersonRequest{FalseAlarmWatchSeq: watch, RequestedBy: person, Proof: authority.NewClaimedLocalNameProof(person), Reason: "A load test ran."}
	return p.Apply(ctx, lane, watcher.LaneInput{FalseAlarmReport: &report})
}
