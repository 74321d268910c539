package dashboard

import (
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/internal/rename"
	"github.com/bakewatch/bakewatch/watcher"
)

// laneFilter is what a page's address asks for, and what else could be chosen.
type laneFilter struct {
	Search, Owner, Environment string
	Owners, Environments       []string
}

// IsSet reports whether it may leave anything out.
func (f laneFilter) IsSet() bool { return f.Search+f.Owner+f.Environment != "" }

func (d *Dashboard) filterLanes(lanes []watcher.LaneView, query url.Values) (f laneFilter, matching []watcher.LaneView) {
	f = laneFilter{Search: strings.TrimSpace(query.Get("q")), Owner: query.Get("owner"), Environment: query.Get("environment")}
	owners, environments := map[string]bool{f.Owner: true}, map[string]bool{f.Environment: true}
	matching = make([]watcher.LaneView, 0, len(lanes))
	findOwner := rename.IndexPlans(d.ListPlans().Plans).FindOwner
	for _, lane := range lanes {
		owner := findOwner(lane.Lane)
		owners[owner], environments[lane.Lane.Environment] = true, true
		if (f.Owner == "" || f.Owner == owner) && (f.Environment == "" || f.Environment == lane.Lane.Environment) && (f.Search == "" || laneContainsText(lane, f.Search)) {
			matching = append(matching, lane)
		}
	}
	f.Owners = withoutEmpty(slices.Sorted(maps.Keys(owners))...)
	f.Environments = withoutEmpty(slices.Sorted(maps.Keys(environments))...)
	return f, matching
}

func laneContainsText(lane watcher.LaneView, text string) bool {
	version := lane.LiveVersion
	if lane.OpenWatch != nil {
		version = lane.OpenWatch.Version
	}
	return containsAllWords(text, lane.Lane.Service, version, lane.Lane.FeatureFlag)
}
