package losses

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// namedShare of the refusals makes a status worth naming.
const namedShare = 0.1

// refusalNames says which refusals a version gave, and where. No verdict depends on it.
type refusalNames struct {
	statuses map[picture.Status]float64
	routes   map[string]answers // "": requests that match none
}

func (n *refusalNames) add(c *Config, version *picture.Traffic) {
	if n.statuses == nil {
		n.statuses, n.routes = map[picture.Status]float64{}, map[string]answers{}
	}
	for status, count := range version.Rejections {
		n.statuses[status] += count
	}
	for name, part := range version.Split(c.Measure, picture.ByRoute).Parts {
		_, isKnown := n.routes[name]
		isNew := part.Answers.Rejected > 0 && len(n.routes) < picture.MaxParts
		if isKnown || isNew {
			n.routes[name] = n.routes[name].plus(c.count(&part.Counts))
		}
		if version.Rejections == nil {
			for status, count := range part.Rejections {
				n.statuses[status] += count
			}
		}
	}
}

// describeStatuses returns a sentence with a space before it, or "".
func (n *refusalNames) describeStatuses() string {
	all := 0.0
	for _, count := range n.statuses {
		all += count
	}
	byCount := func(a, b picture.Status) int {
		return cmp.Or(cmp.Compare(n.statuses[b], n.statuses[a]), cmp.Compare(a.Name, b.Name), cmp.Compare(a.Label, b.Label))
	}
	var names []string
	for _, status := range slices.SortedFunc(maps.Keys(n.statuses), byCount) {
		if share := n.statuses[status] / all; status.Name != "" && share >= namedShare {
			names = append(names, fmt.Sprintf("%s have %s=%.40q", quantity.Format(share, quantity.UnitRatio), status.Label, status.Name))
		}
	}
	if names == nil {
		return ""
	}
	return " Of the refusals, " + rules.JoinAnd(names) + "."
}

// describeRoutes returns sentences with a space before them, or "". It leaves out routes that refuse only a few, as any does.
// lacking are the routes that have lost their good answers, which an unmatched request doesn't name.
func (n *refusalNames) describeRoutes(lacking []string) (text string) {
	refused := func(name string) float64 { return n.routes[name].all - n.routes[name].good }
	byCount := func(a, b string) int { return cmp.Or(cmp.Compare(refused(b), refused(a)), cmp.Compare(a, b)) }
	var hit []string
	ofRoutes := 0.0
	for _, name := range slices.SortedFunc(maps.Keys(n.routes), byCount) {
		if name != "" && 1-n.routes[name].goodShare() >= graveShare/2 {
			hit = append(hit, name)
			ofRoutes += refused(name)
		}
	}
	if refused("") > ofRoutes && len(n.routes)+len(lacking) > 1 {
		text = " Most of the refusals match no route."
	}
	for _, name := range lacking {
		if !slices.Contains(hit, name) {
			hit = append(hit, name)
		}
	}
	if hit == nil {
		return text
	}
	return text + " Affected routes: " + joinRoutes(hit) + "."
}

func joinRoutes(all []string) string {
	var names []string
	for _, name := range all[:min(len(all), maxNamedOthers)] {
		names = append(names, fmt.Sprintf("%.80s", name))
	}
	if more := len(all) - len(names); more > 0 {
		names = append(names, fmt.Sprint(more, " more"))
	}
	return rules.JoinAnd(names)
}
