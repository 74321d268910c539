package versions

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/servicehealth"
)

// defaultEnvironment is also that of `bakewatch announce`.
const defaultEnvironment = "production"

// discoveryTarget is the series of one service, and the lanes that read them.
type discoveryTarget struct {
	id           string
	source       servicehealth.VersionSource
	lanes        []rules.LaneID // the first one is told
	plan         *rules.Plan    // of one of the lanes
	history      *versionHistory
	seenVersions []rules.SeenVersion // in this round
}

// listDiscoveryTargets looks for a plan without environments in those of the daemon's file and those that the
// service was deployed to.
func listDiscoveryTargets(plans []rules.Plan, knownEnvironments []string, lanes []rules.LaneID) (targets []*discoveryTarget) {
	deployedTo, byID := map[string][]string{}, map[string]*discoveryTarget{}
	for _, id := range lanes {
		deployedTo[id.Service] = append(deployedTo[id.Service], id.Environment)
	}
	for i := range plans {
		plan := &plans[i]
		if !plan.DiscoversVersions() {
			continue
		}
		environments := plan.CoveredEnvironments
		if len(environments) == 0 {
			environments = slices.Compact(slices.Sorted(slices.Values(slices.Concat(knownEnvironments, deployedTo[plan.Service]))))
		}
		if len(environments) == 0 {
			environments = []string{defaultEnvironment}
		}
		for _, environment := range environments {
			source, ok := servicehealth.NewVersionSource(*plan, environment)
			id, lane := plan.Service+" "+source.ID(), rules.LaneID{Service: plan.Service, Environment: environment}
			switch t := byID[id]; {
			case !ok:
			case t == nil:
				byID[id] = &discoveryTarget{id: id, source: source, lanes: []rules.LaneID{lane}, plan: plan}
				targets = append(targets, byID[id])
			case environment == defaultEnvironment:
				t.lanes = slices.Insert(t.lanes, 0, lane)
			default:
				t.lanes = append(t.lanes, lane)
			}
		}
	}
	return targets
}

const maxVersionsInHistory = 100

// versionHistory has the versions that a target has shown. One that comes back after a gap isn't new.
type versionHistory struct {
	startedAt time.Time
	versions  []rules.SeenVersion // oldest first
	// appearedAt has those that run now and that were seen to appear, for the first time or again.
	appearedAt map[string]time.Time
}

// record adds an answer. In the first one, a version is new only if Prometheus saw it follow another, and Bakewatch
// could have heard of it.
func (h *versionHistory) record(seen []rules.SeenVersion, wasServiceKnown bool) {
	isFirstAnswer := len(h.versions) == 0
	h.noteAppearances(seen)
	for i := range h.versions {
		h.versions[i].Instances, h.versions[i].TrafficShare = 0, 0
	}
	for _, v := range seen {
		if i := slices.IndexFunc(h.versions, func(known rules.SeenVersion) bool { return known.Label == v.Label }); i >= 0 {
			h.versions[i].Instances, h.versions[i].TrafficShare = v.Instances, v.TrafficShare
			continue
		}
		v.IsNew = !isFirstAnswer || v.IsNew && (wasServiceKnown || v.FirstSeenAt.After(h.startedAt))
		h.versions = append(h.versions, v)
	}
	excess := len(h.versions) - maxVersionsInHistory
	h.versions = slices.DeleteFunc(h.versions, func(v rules.SeenVersion) bool {
		excess--
		return excess >= 0 && v.Instances == 0
	})
}

func (h *versionHistory) noteAppearances(seen []rules.SeenVersion) {
	known := h.appearedAt
	h.appearedAt = map[string]time.Time{}
	for _, v := range seen {
		if at, isKnown := known[v.Label]; v.Instances > 0 && (isKnown || v.IsNew) {
			h.appearedAt[v.Label] = cmp.Or(at, v.FirstSeenAt)
		}
	}
}

// listReturns dates each of those by its last appearance.
func (h *versionHistory) listReturns() (all []rules.SeenVersion) {
	for _, v := range h.versions {
		v.FirstSeenAt, v.IsNew = h.appearedAt[v.Label]
		if v.IsNew {
			all = append(all, v)
		}
	}
	return all
}
