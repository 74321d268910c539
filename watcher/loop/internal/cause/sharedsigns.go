package cause

import (
	"fmt"
	"maps"
	"slices"

	"github.com/bakewatch/bakewatch/internal/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
)

// recognizeFailover finds that traffic has left the whole environment: most other services lost theirs too, and at least
// two. Those that this one calls don't count, and neither do those that were just deployed themselves.
func (c *environmentCheck) recognizeFailover(h *lanes.State, findLane func(rules.LaneID) *lanes.State) (rules.BreachAttribution, bool) {
	busy, lost := map[string]bool{}, map[string]bool{}
	for _, n := range c.neighborsOf(h.ID.Service) {
		wasBusy, hasLost := n.LostTraffic()
		if !wasBusy || n.Tie.IsDependency {
			continue
		}
		other := findLane(rules.LaneID{Environment: c.environment, Service: n.Name})
		isJustDeployed := other != nil && other.OpenWatch != nil && c.troubleSince.Sub(other.OpenWatch.Deployment.OccurredAt).Abs() <= rules.MaxDeployAnnouncementDelay
		busy[n.Name] = true
		if hasLost && !isJustDeployed {
			lost[n.Name] = true
		}
	}
	if len(lost) < 2 || 2*len(lost) <= len(busy) {
		return rules.BreachAttribution{}, false
	}
	reason := fmt.Sprintf("%d other services lost their requests too, such as %s.", len(lost), slices.Min(slices.Collect(maps.Keys(lost))))
	return rules.BreachAttribution{Cause: rules.CauseAffectsAllVersions, Reasons: []string{reason}, BeganAt: c.troubleSince}, true
}

// servicesThatLostInstances is empty unless instances of the watched service are in trouble as well. Then one is enough for a shared outage.
func servicesThatLostInstances(h *lanes.State, neighbors []picture.Neighbor) []string {
	if !slices.ContainsFunc(h.Evaluator.Evaluations, func(e rules.Evaluation) bool {
		spec, _ := h.OpenWatch.Plan.FindRule(e.RuleName)
		return spec.Kind == rules.KindInstances && (e.Verdict == rules.VerdictBreached || e.Sign == rules.SignDoubt || e.Harm != "")
	}) {
		return nil
	}
	return findWitnesses(neighbors, picture.Change.LostMostInstances)
}
