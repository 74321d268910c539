package configs

import (
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/rules"
)

// refuseSwappedNames keeps two services from getting each other's rollback targets and quarantines. Files that only
// swap their contents are no such case.
func (d *DaemonConfig) refuseSwappedNames(plans []rules.Plan, earlier earlierPlans) (problems map[string]Problems) {
	type renaming struct{ from, to string }
	renamed := map[renaming][]rules.Plan{}
	serviceBefore, wasInForce := map[string]string{}, map[string]bool{} // by file, and by hash
	for _, p := range plans {
		for _, old := range earlier(p) {
			serviceBefore[old.File], wasInForce[old.Hash] = old.Service, true
		}
	}
	for _, p := range plans {
		if change := (renaming{serviceBefore[p.File], p.Service}); change.from != change.to && !wasInForce[p.Hash] {
			renamed[change] = append(renamed[change], p)
		}
	}
	for change, ofChange := range renamed {
		for _, p := range ofChange {
			takesOldName := func(other rules.Plan) bool {
				other.Service = p.Service
				return plansOverlap(p, other)
			}
			if !slices.ContainsFunc(renamed[renaming{change.to, change.from}], takesOldName) {
				continue
			}
			problem := d.LocatePlanKey(p, "", "service")
			problem.Message = fmt.Sprintf("%s and %s can't swap their names, because each would get the other's history", change.from, change.to)
			problem.Hint = "give each a name that is new, and keep its old one in aliases"
			setMapEntry(&problems, p.File, Problems{problem})
		}
	}
	return problems
}
