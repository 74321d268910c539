package dashboard

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

var failedRollbackOutcomes = []watcher.WatchOutcome{watcher.OutcomeRollbackFailed, watcher.OutcomeRollbackResultUnknown}

// laneProblem is something that people should know now, although no one is asked.
type laneProblem struct {
	headline
	Path        string
	NeedsPerson bool
}

// listLaneProblems returns failed rollbacks first.
func listLaneProblems(lanes []watcher.LaneView, now time.Time) []laneProblem {
	var failed, others []laneProblem
	for _, lane := range lanes {
		if w := findUnresolvedFailedRollback(lane, now); w != nil {
			failed = append(failed, laneProblem{headline{w.Headline().Sentence + " in " + w.Place() + ".", w.NextStep()}, fmt.Sprint(".", WatchPathPrefix, w.WatchSeq), true})
		}
		if text := joinSentences(lane.SuspendedReason, lane.DamageReason, lane.LiveMismatch.Text); text != "" {
			others = append(others, laneProblem{headline{lane.Lane.Service + ", " + formatLanePlace(lane.Lane) + ":", text}, lanePath(lane.Lane), false})
		}
	}
	return slices.Concat(failed, listDisarmings(lanes), others)
}

// findUnresolvedFailedRollback returns the lane's last watch if its rollback failed recently, and nothing was deployed since.
func findUnresolvedFailedRollback(lane watcher.LaneView, now time.Time) *shownWatch {
	if lane.OpenWatch != nil || len(lane.PastWatches) == 0 {
		return nil
	}
	last := lane.PastWatches[len(lane.PastWatches)-1]
	if !slices.Contains(failedRollbackOutcomes, last.Outcome) || last.IsFalseAlarm || now.Sub(last.ClosedAt) > recentPeriod {
		return nil
	}
	return newShownWatch(last.ToView(lane.Lane), now)
}

// listDisarmings returns one line for each order, however many services it is for.
func listDisarmings(lanes []watcher.LaneView) (problems []laneProblem) {
	servicesByReason := map[string][]string{}
	for _, lane := range lanes {
		if lane.DisarmedReason != "" {
			servicesByReason[lane.DisarmedReason] = append(servicesByReason[lane.DisarmedReason], lane.Lane.Service)
		}
	}
	for _, reason := range slices.Sorted(maps.Keys(servicesByReason)) {
		services := slices.Compact(slices.Sorted(slices.Values(servicesByReason[reason])))
		switch {
		case slices.Contains(services, watcher.AllServicesWildcard):
			services = []string{"all services"}
		case len(services) > 3:
			services = []string{formatCount(len(services)) + " services"}
		}
		problems = append(problems, laneProblem{headline{"Rollbacks of " + rules.JoinAnd(services) + " are disarmed:", reason}, "services", false})
	}
	return problems
}
