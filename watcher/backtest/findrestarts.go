package backtest

import (
	"context"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// restartSearchStep is coarse, because the answers have a series for each instance.
const restartSearchStep = 5 * time.Minute

const restartsNote = "No label names the version, so a restart of all instances counts as a deployment, and your rollbacks can't be seen. " +
	`Add a label to the metrics, and set select.version = "version" in the plan.`

const constantLabelNote = "The label %s stayed at %s, so a restart of all instances counts as a deployment, and your rollbacks can't be seen. " +
	"Put the deployed version or commit into that label."

// findRestarts names each version after its time.
func (s Search) findRestarts(ctx context.Context, query rules.Query) (found []Deployment, notes []string) {
	// The last instant is the period's end, so that the latest release is found too.
	from := s.Period.To.Add(-s.Period.To.Sub(s.Period.From).Truncate(restartSearchStep))
	releases, t := s.readRestarts(ctx, query, rules.TimeRange{From: from, To: s.Period.To}, restartSearchStep)
	previous := &versionSpan{version: versionBefore}
	for _, r := range releases {
		around := rules.TimeRange{From: r.From.Add(-restartSearchStep), To: r.To.Add(restartSearchStep)}
		if exact, _ := s.readRestarts(ctx, query, around, searchStep); len(exact) > 0 {
			r = exact[0]
		}
		next := &versionSpan{version: r.From.UTC().Format("restart-20060102-1504")}
		d := t.newDeployment(next, previous, r.From)
		if d.isFromRestarts = true; r.To.After(r.From) {
			d.finishRolloutAt(r.To)
		}
		found, previous = append(found, d), next
	}
	return found, t.describeGaps()
}

// readRestarts returns the rollouts, and a timeline that has only gaps.
func (s Search) readRestarts(ctx context.Context, query rules.Query, period rules.TimeRange, step time.Duration) ([]rules.TimeRange, *timeline) {
	history, t := newRestartHistory(step), &timeline{search: s}
	s.readInstants(ctx, period, step, []rules.Query{query}, func(at time.Time, results []rules.QueryResult) {
		if result := results[0]; result.Err == nil && len(result.Samples) > 0 {
			history.Add(at, result.Samples)
		} else {
			t.addGap(at, step, t.whyUnusable(result))
		}
	})
	return history.Releases(time.Duration(s.Plan.MaxRolloutDuration)), t
}
