package read

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	// maxNeighborsBytes is below the 16 KiB that VictoriaMetrics allows a query by default.
	maxNeighborsBytes = 15_000
	// evaluationsOfNow are two minutes at the default interval. evaluationsOfBefore say what is usual.
	evaluationsOfNow, evaluationsOfBefore = 8, 40
	// neighborLabel has the number of a sample's expression.
	neighborLabel = "bakewatch_part"
)

// The expressions of one change, in order.
const (
	sumNow = iota
	countNow
	sumBefore
	countBefore
	exprsPerChange
)

// Neighbors reads other services at one instant. Set the times, Add the sources, run Queries, and Read.
type Neighbors struct {
	TroubleAge time.Duration
	// MinSpan is the least time that counts as now.
	MinSpan time.Duration
	// Queries has one for each server, or several if it would be too long.
	Queries []rules.Query
	asked   []askedChange
}

type askedChange struct {
	picture.Change
	service string
	query   int
}

// Add takes the sources of a service one after the other. Each stays in one query, so that a failure can't pass for an
// absence of errors.
func (n *Neighbors) Add(s *NeighborSource) {
	c := picture.Change{Measure: s.Measure}
	c.Now.Span, c.Before.Span = max(n.MinSpan, evaluationsOfNow*s.interval), evaluationsOfBefore*s.interval
	// The trouble may have begun a little earlier than it was noticed.
	ago := (n.TroubleAge + evaluationsOfNow*s.interval).Truncate(time.Second)
	exprs := make([]string, exprsPerChange)
	exprs[sumNow], exprs[countNow] = s.totalsExprs(c.Now.Span, 0)
	exprs[sumBefore], exprs[countBefore] = s.totalsExprs(c.Before.Span, ago)
	for i, expr := range exprs {
		exprs[i] = withLabel(expr, neighborLabel, strconv.Itoa(len(n.asked)*exprsPerChange+i))
	}
	n.asked = append(n.asked, askedChange{c, s.service.Service, n.join(s.newQuery(strings.Join(exprs, " or ")))})
}

// join returns the index of the query that has taken q.
func (n *Neighbors) join(q rules.Query) int {
	for i, other := range n.Queries {
		if canJoin(other, q) {
			n.Queries[i].PromQLTemplate += " or " + q.PromQLTemplate
			return i
		}
	}
	n.Queries = append(n.Queries, q)
	return len(n.Queries) - 1
}

func canJoin(a, b rules.Query) bool {
	areBound := a.PlaceholderValues == nil && b.PlaceholderValues == nil
	return areBound && a.PrometheusName == b.PrometheusName && len(a.PromQLTemplate)+len(b.PromQLTemplate) < maxNeighborsBytes
}

var errNeighborWithoutSeries = rules.NewQueryError(rules.QueryResultEmpty, "the service has no such series")

// Read takes the results of Queries.
func (n *Neighbors) Read(results []rules.QueryResult) (all []picture.Neighbor) {
	found := map[int][exprsPerChange]float64{}
	for _, result := range results {
		for _, one := range result.Samples {
			if i, err := strconv.Atoi(one.Labels[neighborLabel]); err == nil && i >= 0 && result.Err == nil {
				values := found[i/exprsPerChange]
				values[i%exprsPerChange] = one.Value
				found[i/exprsPerChange] = values
			}
		}
	}
	for i, c := range n.asked {
		values, isFound := found[i]
		c.Now.Sum, c.Now.Count = values[sumNow], values[countNow]
		c.Before.Sum, c.Before.Count = values[sumBefore], values[countBefore]
		if !isFound {
			c.Err = cmp.Or[error](resultAt(results, c.query).Err, errNeighborWithoutSeries)
		}
		if i == 0 || n.asked[i-1].service != c.service {
			all = append(all, picture.Neighbor{Name: c.service})
		}
		last := &all[len(all)-1]
		last.Changes = append(last.Changes, c.Change)
	}
	return all
}
