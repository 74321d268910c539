package rename

import "github.com/bakewatch/bakewatch/rules"

// Names is the one place that says where a name leads. A nil *Names knows no rename.
type Names struct {
	byFormer map[rules.LaneID]Rename
	byNew    map[rules.LaneID][]Rename
}

// IndexNames takes the renames of lanes, and those of whole services, which have no environment.
func IndexNames(renames []Rename) *Names {
	n := &Names{map[rules.LaneID]Rename{}, map[rules.LaneID][]Rename{}}
	for _, r := range renames {
		n.byFormer[r.From] = r
		n.byNew[r.To] = append(n.byNew[r.To], r)
	}
	return n
}

// Resolve returns the lane that goes on in the place of this one, or else this one. Without an environment, it is about the whole service.
func (n *Names) Resolve(id rules.LaneID) rules.LaneID {
	if n == nil {
		return id
	}
	if r, isRenamed := n.byFormer[id]; isRenamed {
		return r.To
	}
	if r, isRenamed := n.byFormer[rules.LaneID{Service: id.Service}]; isRenamed {
		id.Service = r.To.Service
	}
	return id
}

// ResolveService is Resolve for a name alone.
func (n *Names) ResolveService(name string) string {
	return n.Resolve(rules.LaneID{Service: name}).Service
}

// FindNewName returns "" unless the lane's service has another name by now.
func (n *Names) FindNewName(id rules.LaneID) string {
	if now := n.Resolve(id); now.Service != id.Service {
		return now.Service
	}
	return ""
}

// Means reports whether a person who names the service means the lane, under any of its names. The environment may be empty.
func (n *Names) Means(service, environment string, lane rules.LaneID) bool {
	named := lane
	named.Service = service
	if environment == "" {
		return n.Resolve(named).Service == n.Resolve(lane).Service
	}
	named.Environment = environment
	return n.Resolve(named) == n.Resolve(lane)
}

// LeavesTargetsBehind reports whether the lane was renamed, but not for the same workload or owner.
func (n *Names) LeavesTargetsBehind(id rules.LaneID) bool {
	if n == nil {
		return false
	}
	r, isRenamed := n.byFormer[id]
	return isRenamed && !r.KeepsTargets
}

// ListRenamesTo returns those that lead to the lane or, without an environment, to the whole service.
func (n *Names) ListRenamesTo(id rules.LaneID) []Rename {
	if n == nil {
		return nil
	}
	return n.byNew[id]
}

// AllNewLanes yields each lane that has a former one, with its renames.
func (n *Names) AllNewLanes(yield func(rules.LaneID, []Rename) bool) {
	if n == nil {
		return
	}
	for id, renames := range n.byNew {
		if id.Environment != "" && !yield(id, renames) {
			return
		}
	}
}
