package releases

import (
	"context"
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/internal/release"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/rounds"
)

// addedPart is a workload that a failed release has added.
type addedPart struct {
	version  string
	decision *release.Decision
}

// findAddedParts forgets a release once its failing part has a newer one.
func (c *Coordinator) findAddedParts() map[rules.LaneID]addedPart {
	parts := map[rules.LaneID]addedPart{}
	for l := range c.Lanes.Published {
		decision := l.Ledger.Release
		if decision == nil || decision.Own.From != l.LastPart().From {
			continue
		}
		added := slices.Concat(c.reachOf(l).Added, decision.Added) // the tool may have gone on after the decision's survey
		for _, w := range c.assignLanes(added, l.ID.Environment) {
			parts[release.Part{Workload: w}.Lane()] = addedPart{w.From, decision}
		}
	}
	return parts
}

// BarAddedPart is the stage that keeps such a workload from passing. It has no past to compare with, so its rules may miss the fault.
func (c *Coordinator) BarAddedPart(_ context.Context, r rounds.Round) []rounds.Wait {
	p, isAdded := c.added[r.Lane.ID]
	if isAdded && namesVersion(p.version, r.Lane.OpenWatch.Deployment.Version) {
		r.WhyNoPass = fmt.Sprintf("It can't pass, because %s added it together with %s %s, which had to go back (watch %d).",
			p.decision.Name, p.decision.Own.Service, p.decision.Own.From, p.decision.WatchSeq)
	}
	return nil
}
