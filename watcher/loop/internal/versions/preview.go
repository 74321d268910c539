package versions

import (
	"context"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/served"
)

// PreviewSearch runs the search that the lane's open watch would get, and records nothing. It runs outside the loop.
func (f *Follower) PreviewSearch(ctx context.Context, lane watcher.Lane) ([]watcher.ServedVersion, error) {
	var sightings served.Sightings
	err := f.Loop.Call(ctx, func(context.Context) error {
		sightings = f.sightings[lane.ID]
		return nil
	})
	if err != nil {
		return nil, err
	}
	return searchIfNeeded(ctx, lane, f.Queries.Sampler, sightings)
}

// PreviewFirstSearch is the PreviewSearch of a follower that has just started, and has polled the lane once.
func PreviewFirstSearch(ctx context.Context, lane watcher.Lane, sampler rules.Sampler, runner actions.RollbackRunner) ([]watcher.ServedVersion, error) {
	var sightings served.Sightings
	if rollback, isPolled := findPolledRollback(lane.OpenWatch.Plan); isPolled {
		live, err := runner.QueryLiveVersion(ctx, rollback, actions.RollbackSubject{Service: lane.ID.Service, Environment: lane.ID.Environment})
		if err == nil && rules.IsValidName(live) {
			sightings = sightings.With(live, lane.OpenWatch.Deployment.OccurredAt)
		}
	}
	return searchIfNeeded(ctx, lane, sampler, sightings)
}

func searchIfNeeded(ctx context.Context, lane watcher.Lane, sampler rules.Sampler, sightings served.Sightings) ([]watcher.ServedVersion, error) {
	search, isNeeded := served.NewSearch(lane, sightings)
	if !isNeeded {
		return nil, nil
	}
	return search.Run(func(from, to time.Time, step time.Duration, queries []rules.Query) [][]rules.QueryResult {
		return sampler.QueryRange(ctx, from, to, step, queries)
	})
}
