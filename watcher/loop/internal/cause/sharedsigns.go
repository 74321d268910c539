package cause

import (
	"fmt"
	"maps"
	"slices"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
)

// recognizeFailover finds that traffic has left the whole environment: most other services lost theirs too, and at least
// two. Those that this one calls don't count, and neither do those that were just deployed themselves.
func (c *environmentCheck) recognizeFailover(h *lanes.State, findLane func(rules.LaneID) *lanes.State) (rules.BreachAttribution, bool) {
	busy, lost := map[string]bool{}, map[string]bool{}
	for _, change := range c.changes {
		wasBusy, hasLost := change.LostTraffic()
		if !wasBusy || change.Service == h.ID.Service || c.servicesDependingOn(change.Service)[h.ID.Service] {
			continue
		}
		other := findLane(rules.LaneID{Environment: c.environment, Service: change.Service})
		isJustDeployed := other != nil && other.OpenWatch != nil && c.troubleSince.Sub(other.OpenWatch.Deployment.OccurredAt).Abs() <= rules.MaxDeployAnnouncementDelay
		if busy[change.Service] = true; hasLost && !isJustDeployed {
			lost[change.Service] = true
		}
	}
	if len(lost) < 2 || 2*len(lost) <= len(busy) {
		return rules.BreachAttribution{}, false
	}
	reason := fmt.Sprintf("%d other services lost their requests too, such as %s.", len(lost), slices.Min(slices.Collect(maps.Keys(lost))))
	return rules.BreachAttribution{Cause: rules.CauseAffectsAllVersions, Reasons: []string{reason}, BeganAt: c.troubleSince}, true
}

// servicesThatLostInstances is empty unless instances of the watched service are in trouble as well. Then one is enough for a shared outage.
func (c *environmentCheck) servicesThatLostInstances(h *lanes.State) (services []string) {
	if !slices.ContainsFunc(h.Evaluator.Evaluations, func(e rules.Evaluation) bool {
		spec, _ := h.OpenWatch.Plan.FindRule(e.RuleName)
		return spec.Kind == rules.KindInstances && (e.Verdict == rules.VerdictBreached || e.Sign == rules.SignDoubt || e.Harm != "")
	}) {
		return nil
	}
	suffering := c.servicesDependingOn(h.ID.Service)
	for _, change := range c.changes {
		if change.LostMostInstances() && change.Service != h.ID.Service && !suffering[change.Service] {
			services = append(services, change.Service)
		}
	}
	return services
}
