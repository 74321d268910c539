package effect

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/yardstick"
	"github.com/bakewatch/bakewatch/internal/printable"
)

const (
	// steadyRows are the half hour before the deployment, and the oldest one. In a whole day, that followed this time yesterday.
	steadyRows = 6
	// minRouteRows are six hours. In less, many routes aren't seen at all.
	minRouteRows = int(6 * time.Hour / picture.CoarseRow)
	// With more new names in the last hours, the label has IDs in it.
	maxOrdinaryNewRoutes = 5
)

// routes has no map if the past says too little.
type routes struct {
	byName   map[string]route
	requests float64
}

type route struct {
	isKnown  bool
	share    float32 // the least that it had of the requests in any steady row
	requests float32
}

func countByRoute(t *picture.Traffic) (counts map[string]*picture.Part, all float64) {
	split := t.Split(picture.Errors, picture.ByRoute)
	if split.Err != nil {
		return nil, 0
	}
	for _, part := range split.Parts {
		all += part.Requests()
	}
	return split.Parts, all
}

// learnRoutes returns the routes of the last day. It returns none if that is too short, or if new names keep coming, as with IDs in paths.
func learnRoutes(day []*picture.Step) routes {
	day = slices.DeleteFunc(slices.Clone(day), func(s *picture.Step) bool { _, all := countByRoute(&s.Whole); return all == 0 })
	if len(day) < minRouteRows {
		return routes{}
	}
	r, lateNames := routes{byName: map[string]route{}}, 0
	for i, step := range day {
		parts, _ := countByRoute(&step.Whole)
		isInLastHours := len(day)-i < minRouteRows/2
		for name := range parts {
			if !r.byName[name].isKnown && isInLastHours {
				lateNames++
			}
			r.byName[name] = route{isKnown: true, share: 1} // the steady rows lower it
		}
	}
	if lateNames > maxOrdinaryNewRoutes || len(r.byName) > picture.MaxParts {
		return routes{}
	}
	for _, step := range slices.Concat(day[:steadyRows], day[len(day)-steadyRows:]) {
		parts, all := countByRoute(&step.Whole)
		for name, known := range r.byName {
			known.share = min(known.share, float32(cmp.Or(parts[name], &picture.Part{}).Requests()/all))
			r.byName[name] = known
		}
	}
	return r
}

// add leaves out the rollout, in which old instances may still count as the version's.
func (r *routes) add(step *picture.Step, isSettled bool) {
	if r.byName == nil || !isSettled {
		return
	}
	parts, all := countByRoute(&step.Version)
	r.requests += all
	for name, part := range parts {
		if counted, isThere := r.byName[name]; isThere || len(r.byName) < 2*picture.MaxParts {
			counted.requests += float32(part.Requests())
			r.byName[name] = counted
		}
	}
}

func (r *routes) compare() (came, went []string) {
	for _, name := range slices.Sorted(maps.Keys(r.byName)) {
		switch one := r.byName[name]; {
		case name == "":
		case !one.isKnown && one.requests >= yardstick.ManyRequests:
			came = append(came, name)
		case one.requests == 0 && float64(one.share)*r.requests >= yardstick.ManyRequests:
			went = append(went, name)
		}
	}
	return shorten(came), shorten(went)
}

// The ledger keeps the names of twenty releases.
const maxNamedRoutes, maxNameLength = 5, 80

func shorten(names []string) (short []string) {
	for _, name := range names[:min(len(names), maxNamedRoutes)] {
		short = append(short, fmt.Sprintf("%.*s", maxNameLength, printable.Line(name)))
	}
	if more := len(names) - len(short); more > 0 {
		short = append(short, fmt.Sprintf("%d more", more))
	}
	return short
}
