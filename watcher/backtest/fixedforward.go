package backtest

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/simulation"
)

// maxTimeToFix is a weekend. It leaves the fix days of usual past to be compared with.
const maxTimeToFix = 3 * day

// fix is the release with which a version's trouble ended.
type fix struct {
	version string
	at      time.Time
}

// findFix looks again at a version that was blamed, but that no one rolled back. It returns nil unless the trouble
// lasted until a later release, and was gone with it. That the next version passed proves neither: the trouble may
// have been a blip, or have become the usual.
func (c Config) findFix(ctx context.Context, r *Result, all []Deployment) (*fix, error) {
	lane := r.deployment.Event.LaneID()
	releases := slices.DeleteFunc(slices.Clone(all), func(d Deployment) bool {
		since := d.Event.OccurredAt.Sub(r.DeployedAt)
		return d.Event.LaneID() != lane || since < 0 || since > maxTimeToFix
	})
	if len(releases) < 2 || len(r.BreachedAtByRule) == 0 {
		return nil, nil
	}
	f, err := c.newFollowUp(ctx, r, releases)
	if err != nil {
		return nil, err
	}
	for i, d := range releases {
		fate, err := f.follow(ctx, d)
		switch {
		case err != nil:
			return nil, err
		case fate == absent && i > 0:
			return &fix{d.Event.Version, d.Event.OccurredAt}, nil
		case fate != lasting:
			return nil, nil
		}
	}
	return nil, nil
}

// fate is what became of the trouble while one version was live.
type fate int

const (
	unrelated fate = iota // it ended by itself, or data is missing
	lasting
	absent
)

// followUp is a replay of one lane in which nothing is rolled back, and each watch stays open until the next release.
// The lane thus knows how long the trouble lasted, and keeps it out of the next version's baseline.
type followUp struct {
	daemon *simulation.Simulation
	blamed *Result
	events []rules.Deployment // still to come
	bake   time.Duration
	end    time.Time
}

func (c Config) newFollowUp(ctx context.Context, r *Result, releases []Deployment) (*followUp, error) {
	endless := *r.plan
	endless.BakeDuration, endless.MinBakeDuration = rules.Duration(2*maxTimeToFix), rules.Duration(2*maxTimeToFix)
	endless.Authorities = []rules.AuthorityClause{{Power: rules.PowerNotify}}
	daemon, err := simulation.New(ctx, simulation.Config{
		Start: r.DeployedAt, Plans: []rules.Plan{endless}, Sampler: c.Simulation.Sampler,
		BuildRules: func(p rules.Plan) ([]rules.Rule, error) {
			p.BakeDuration = r.plan.BakeDuration // rules take their patience from it
			return c.Simulation.BuildRules(p)
		},
	})
	if err != nil {
		return nil, err
	}
	daemon.AssumePassed(r.deployment.Event.LaneID(), r.deployment.Event.PreviousVersion)
	bake := time.Duration(r.plan.BakeDuration)
	end := earliest(c.Period.To, releases[len(releases)-1].lastEventAt().Add(bake))
	return &followUp{daemon: daemon, blamed: r, events: listEvents(releases, end), bake: bake, end: end}, nil
}

// follow watches a version for its bake, and beyond that for as long as the trouble goes on.
func (f *followUp) follow(ctx context.Context, d Deployment) (fate, error) {
	// Until then, the trouble of the old instances may still show.
	settledAt := d.lastEventAt().Add(min(maxPause, f.bake))
	bakedAt := latest(d.lastEventAt().Add(f.bake), f.blamed.NotifiedAt)
	end := earliest(f.end, cmp.Or(d.replacedAt, f.end))
	var isBreached, wasBreached, isHealthy bool
	for now := f.daemon.Now(); now.Before(end) && (isBreached || now.Before(bakedAt)); {
		now = earliest(end, now.Add(time.Minute))
		if err := f.advanceTo(ctx, now); err != nil {
			return unrelated, err
		}
		isBreached, isHealthy = f.readVerdicts()
		wasBreached = wasBreached || isBreached && now.After(settledAt)
	}
	switch {
	case isBreached:
		return lasting, nil
	case isHealthy && !wasBreached && !end.Before(settledAt):
		return absent, nil
	}
	return unrelated, nil
}

// advanceTo leaves the events of that very instant for later.
func (f *followUp) advanceTo(ctx context.Context, at time.Time) error {
	for len(f.events) > 0 && f.events[0].OccurredAt.Before(at) {
		if err := announceInTime(ctx, f.daemon, f.events[0]); err != nil {
			return err
		}
		f.events = f.events[1:]
	}
	return f.daemon.AdvanceTo(ctx, at)
}

// readVerdicts reads only the rules that blamed the version.
func (f *followUp) readVerdicts() (isAnyBreached, areAllHealthy bool) {
	healthy := 0
	for _, e := range f.daemon.Evaluations(f.blamed.deployment.Event.LaneID()) {
		switch {
		case f.blamed.BreachedAtByRule[e.RuleName].IsZero(), e.Sign == rules.SignNotJudged:
		case e.Verdict == rules.VerdictBreached:
			isAnyBreached = isAnyBreached || !guard.HasEnded(e.Reasoning)
		case e.Verdict == rules.VerdictHealthy, e.Verdict == rules.VerdictInconclusive && e.BakeEndVerdictIfInconclusive == rules.VerdictHealthy:
			healthy++
		}
	}
	return isAnyBreached, healthy == len(f.blamed.BreachedAtByRule)
}

func earliest(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}
