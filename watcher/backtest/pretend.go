package backtest

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

const (
	// A moment is quiet if the last rollout ended settleTime ago, and the next leaves time for a bake that is extended twice.
	settleTime, bakesPerWatch = time.Hour, 3

	unknownVersion, versionBefore = "pretended", "previous"
)

// Pretend replays up to count deployments of the version that was live anyway, at quiet moments between the actual ones.
// Each is replayed alone, so that no false alarm uses up the budget for the next.
func Pretend(ctx context.Context, c Config, lane rules.LaneID, actual []Deployment, count int) (OwnRate, error) {
	rate, plans := OwnRate{Service: lane.Service, FalseAlarms: []Result{}}, c.Simulation.Plans
	own := slices.IndexFunc(plans, func(p rules.Plan) bool { return p.Service == lane.Service && p.CoversEnvironment(lane.Environment) })
	if own < 0 {
		return rate, nil
	}
	bake := max(time.Minute, time.Duration(plans[own].BakeDuration))
	moments := chooseMoments(findQuietMoments(lane, actual, c.Period, bake), count)
	isFromRestarts := slices.ContainsFunc(actual, func(d Deployment) bool { return d.isFromRestarts && d.Event.LaneID() == lane })
	for i, d := range moments {
		one := Config{Simulation: c.Simulation, Period: rules.TimeRange{From: d.OccurredAt, To: watchEnd(d.OccurredAt, bake)}}
		one.Simulation.Plans = slices.Clone(plans)
		if d.Version == unknownVersion || isFromRestarts {
			s := &one.Simulation.Plans[own].SeriesSelection
			s.VersionLabel, s.VersionJoin, s.SlotMatchers = "", nil, nil
		}
		results, err := Replay(ctx, one, []Deployment{{Event: d, LastPassedVersion: versionBefore}})
		if err != nil {
			return rate, err
		}
		if rate.add(results[0]); c.OnProgress != nil {
			c.OnProgress(i+1, len(moments))
		}
	}
	return rate, nil
}

func watchEnd(start time.Time, bake time.Duration) time.Time {
	return start.Add(bakesPerWatch*bake + maxPause)
}

// findQuietMoments returns deployments whose bakes don't overlap. It doesn't look at the metrics: leaving out their bad
// hours would flatter the rules.
func findQuietMoments(lane rules.LaneID, actual []Deployment, period rules.TimeRange, bake time.Duration) (moments []rules.Deployment) {
	coming := slices.DeleteFunc(sortAndMarkRollbacks(actual), func(d Deployment) bool { return d.Event.LaneID() != lane })
	var live Deployment
	for at := period.From.Add(settleTime).Truncate(bake).Add(bake); !watchEnd(at, bake).After(period.To); at = at.Add(bake) {
		for len(coming) > 0 && coming[0].Event.OccurredAt.Before(watchEnd(at, bake)) {
			live, coming = coming[0], coming[1:]
		}
		if !live.isBad() && at.Sub(live.lastEventAt()) >= settleTime {
			moments = append(moments, rules.Deployment{
				Service: lane.Service, Environment: lane.Environment, Version: cmp.Or(live.Event.Version, unknownVersion), PreviousVersion: versionBefore,
				Slot: live.Event.Slot, Step: rules.DeploymentFinished, Strategy: cmp.Or(live.Event.Strategy, rules.StrategyRolling), OccurredAt: at, ShouldWatchAgain: true,
			})
		}
	}
	return moments
}

func (d Deployment) lastEventAt() time.Time {
	at := d.Event.OccurredAt
	for _, later := range d.LaterEvents {
		at = latest(at, later.OccurredAt)
	}
	return at
}

// chooseMoments draws lots, because even distances could always meet the same time of day. A moment keeps its lot, so
// that a replay that is resumed asks the same queries.
func chooseMoments(all []rules.Deployment, count int) []rules.Deployment {
	lot := func(d rules.Deployment) uint64 { return rand.NewPCG(uint64(d.OccurredAt.Unix()), 1).Uint64() } //nolint:gosec // repeatable, no secret
	slices.SortFunc(all, func(a, b rules.Deployment) int { return cmp.Compare(lot(a), lot(b)) })
	all = all[:max(0, min(count, len(all)))]
	slices.SortFunc(all, func(a, b rules.Deployment) int { return a.OccurredAt.Compare(b.OccurredAt) })
	return all
}
