package life

import (
	"fmt"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// goal is what the deployments of a world should come to.
type goal struct {
	text    string
	isMet   func(outcome) bool
	allowed float64 // the share that may miss it
}

var (
	noRollback   = goal{"no rollback", func(o outcome) bool { return !o.isRolledBack }, 0}
	noPass       = goal{"no pass", func(o outcome) bool { return !o.hasPassed }, 0}
	noPage       = goal{"no page", func(o outcome) bool { return o.pages == 0 }, 0}
	onePage      = goal{"one page", func(o outcome) bool { return o.pages == 1 }, 0}
	quickPage    = goal{"page within 3m", func(o outcome) bool { return o.isPaged && o.pagedAfter <= 3*time.Minute }, 0}
	rarelyBlamed = []goal{
		{"at most 1 in 1,000 rolled back", noRollback.isMet, 0.001},
		{"at most 3 in 1,000 blamed", func(o outcome) bool { return !o.isRolledBack && !o.isAsked }, 0.003},
	}
)

func rollbackWithin(d time.Duration) goal {
	return goal{"rollback within " + rules.Duration(d).String(), func(o outcome) bool { return o.isRolledBack && o.rolledBackAfter <= d }, 0}
}

func says(text string) goal {
	return goal{"a message names " + text, func(o outcome) bool { return strings.Contains(strings.ToLower(o.allMessages), text) }, 0}
}

// goalsByWorld replaces noPass for bad versions, and noRollback for the others.
var goalsByWorld = map[string][]goal{
	"a plain rollout":                      rarelyBlamed,
	"200 routes":                           rarelyBlamed,
	"never starts, beside the old version": {rollbackWithin(11 * time.Minute)},
	"crash loop":                           {rollbackWithin(3 * time.Minute)},
	"crash loop, bare metrics":             {rollbackWithin(3 * time.Minute)},
	"hangs later":                          {noPass, quickPage},
	"throughput collapses to a tenth":      {noPass, quickPage},
	"a route with 0.5% of 100 requests a second fails":     {rollbackWithin(7 * time.Minute), says("/pay fails")},
	"5% errors, earlier starts were clean":                 {rollbackWithin(3 * time.Minute)},
	"5% errors, the same after an outage of 90m yesterday": {rollbackWithin(3 * time.Minute)},
	"memory leaks": {says("memory"), noRollback},
	"one base image breaks 50 services of one owner, first 8m": {onePage},
	"every start is slow for 8–12m":                            {{"at most 5 in 1,000 rolled back", noRollback.isMet, 0.005}},
	"a failover takes the traffic of all services":             {noRollback, noPage},
	"a slow route is called 30 times as often":                 {noRollback, noPage},
	"a scanner doubles the requests with 404s":                 {noRollback, noPage},
	"a heap grows after every start":                           {noRollback, noPage},
	"an alert flaps all week":                                  {noRollback, noPage},
}

func (w world) goals() (goals []goal, areOwn bool) {
	if own := goalsByWorld[w.name]; own != nil {
		return own, true
	}
	if w.group == bad {
		return []goal{noPass}, false
	}
	return []goal{noRollback}, false
}

// formatGoals puts the missed ones first.
func formatGoals(results []result) string {
	var missed, met strings.Builder
	for _, r := range results {
		goals, areOwn := r.goals()
		for _, g := range goals {
			misses, n := r.countMisses(g), len(r.outcomes)
			row := fmt.Sprintf("| %s | %s | %d of %d |", r.name, g.text, misses, n)
			switch allowed := g.allowed * float64(n); {
			case float64(misses) > allowed:
				fmt.Fprintln(&missed, row, "**missed** |")
			case allowed > 0 && allowed < 1:
				fmt.Fprintln(&met, row, "too few to tell |")
			case areOwn:
				fmt.Fprintln(&met, row, "met |")
			}
		}
	}
	return missed.String() + met.String()
}

func (r result) countMisses(g goal) (misses int) {
	for _, o := range r.outcomes {
		if !g.isMet(o) {
			misses++
		}
	}
	return misses
}
