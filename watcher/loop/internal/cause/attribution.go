package cause

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/guard"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/suspect"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/rounds"
)

// Attribute adds the likely cause to every breach, from the instances that are known so far.
func (f *Finder) Attribute(_ context.Context, r rounds.Round) []rounds.Wait {
	for i, rule := range r.Lane.Evaluator.Rules {
		if a := &r.Evaluations[i]; !r.VerifiesRollback && a.Verdict == rules.VerdictBreached && rule.Case != nil {
			rule.CompleteCase()
			guard.Weigh(rule.Case).ApplyTo(a)
		}
	}
	return nil
}

func (f *Finder) describeOtherDeployment(h *lanes.State, facts suspect.BreachFacts, other recentDeployment) suspect.OtherDeployment {
	return suspect.OtherDeployment{
		NameAndVersion: strings.TrimSpace(other.lane.Service+" "+other.lane.FeatureFlag) + " " + other.version, DeployedAt: other.liveSince, IsBreached: other.isLikelyCauseOfOwnBreach,
		IsDependencyOrSameService:          other.lane.Service == h.ID.Service || slices.Contains(h.OpenWatch.Plan.DependsOn, other.lane.Service),
		ShareOfAffectedInstancesOnItsHosts: shareOfAffectedOnSharedHosts(facts.InstanceEventCountsByVersion.NewVersion, newVersionInstanceEventCounts(f.Lanes.Own(other.lane))),
	}
}

// newVersionInstanceEventCounts returns the instances of the lane's new version, if a breach made them known.
func newVersionInstanceEventCounts(h *lanes.State) []rules.InstanceEventCounts {
	if h == nil || h.Evaluator == nil {
		return nil
	}
	for _, rule := range h.Evaluator.Rules {
		if space := rule.Instances(); len(space.NewVersion) > 0 {
			return space.NewVersion
		}
	}
	return nil
}

// unexplainedTroubleSince reports whether a lane is in trouble that its own recent deployment doesn't
// explain, and since when, if that is known.
func (f *Finder) unexplainedTroubleSince(id rules.LaneID, now time.Time) (since time.Time, troubled bool) {
	h := f.Lanes.Find(id)
	if h == nil || h.OpenWatch == nil || !h.OpenWatch.IsBreached() {
		return time.Time{}, false
	}
	if h.Evaluator != nil {
		for _, rule := range h.Evaluator.Rules {
			if onset := rule.TroubleSince; rule.IsNearBreach(rule.Last) && !onset.IsZero() && (since.IsZero() || onset.Before(since)) {
				since = onset
			}
		}
	} else if h.IsForeign {
		since = h.OpenWatch.Ruling.BreachAttribution().BeganAt
	}
	own := h.OpenWatch.Deployment.OccurredAt.After(cmp.Or(since, now).Add(-time.Hour)) && h.OpenWatch.IsLikelyCauseOfBreach()
	return since, !own
}
