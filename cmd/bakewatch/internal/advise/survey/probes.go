package survey

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/probe"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	// Raw paths with IDs are thousands of routes. Probes are among the busiest.
	maxRoutesRead = 50
	// Together they fit into select.probes.
	maxLikelyProbes, maxRouteBytes = 5, 80
)

// withoutProbes leaves out the routes that scrapes and health checks have in any instrumentation.
func withoutProbes(s probe.Selector) probe.Selector {
	for _, label := range slices.Concat(shapes.RouteLabels, shapes.OtherRouteLabels) {
		s = s.With(newServerMatcher(labels.MatchNotRegexp, label, shapes.ProbePaths.text))
	}
	for _, label := range slices.Sorted(maps.Keys(shapes.ProbeNames)) {
		s = s.With(newServerMatcher(labels.MatchNotRegexp, label, shapes.ProbeNames[label].text))
	}
	return s
}

// routesExpr returns the busiest routes: 1 if requests come like clockwork, -1 if not, and 0 if that is unknown.
// Users arrive at random, so the variance of their count is at least its mean. No probe comes more than twice a second.
func routesExpr(byService, byRoute string, requests probe.Selector) string {
	counts := fmt.Sprintf("sum by (%s) (increase(%s[2m]))[20m:2m]", byRoute, requests)
	judged := fmt.Sprintf("sgn((avg_over_time(%[1]s) >= 2) / 10 - stdvar_over_time(%[1]s)) and count_over_time(%[1]s) >= 10", counts)
	busiest := fmt.Sprintf("topk by (%s) (%d, max by (%s) (rate(%s[20m])) > 0)", byService, maxRoutesRead, byRoute, requests)
	return fmt.Sprintf("sgn((%[1]s) + (%[2]s <= bool 2) - 1.5) or 0 * %[2]s", judged, busiest)
}

// findLikelyProbes only gives advice, so a failed query costs no plan.
func (p presetSurvey) findLikelyProbes(ctx context.Context, candidates []*Candidate) {
	asked := filter(candidates, func(c *Candidate) bool { return c.err == nil && c.hasRoutes && c.seriesCount <= maxSeriesPerQuery })
	p.readLikelyProbes(ctx, asked)
	for _, c := range asked {
		c.err = nil
	}
}

func (p presetSurvey) readLikelyProbes(ctx context.Context, candidates []*Candidate) {
	names := p.preset.SeriesSelection.RouteLabels
	p.queryEachCandidate(ctx, p.Now, candidates, func(b batch) string {
		return routesExpr(b.groupingWith(), b.groupingWith(names...), b.narrow(p.usersRequests))
	}, func(c *Candidate, routes []rules.Sample) { c.LikelyProbes = chooseLikelyProbes(routes, names) })
}

// chooseLikelyProbes takes a steady route for a probe only beside one that isn't. Otherwise machines may be the users.
func chooseLikelyProbes(routes []rules.Sample, routeLabels []string) (found []string) {
	hasUsers := slices.ContainsFunc(routes, func(r rules.Sample) bool { return r.Value < 0 })
	for _, label := range routeLabels {
		for _, r := range routes {
			route := r.Labels[label]
			isOfTarget := !slices.ContainsFunc(routes, func(other rules.Sample) bool { return other.Labels[label] != route })
			if isOfTarget || route == "" || len(route) > maxRouteBytes || strings.Contains(route, "*") {
				continue
			}
			isSteady := !slices.ContainsFunc(routes, func(other rules.Sample) bool { return other.Labels[label] == route && other.Value <= 0 })
			if hasUsers && isSteady || conventions.ProbeRoutes.MatchString(route) {
				found = append(found, route)
			}
		}
	}
	found = slices.Compact(slices.Sorted(slices.Values(found)))
	return found[:min(len(found), maxLikelyProbes)]
}

// findUsers tells a service's work from a port for health checks, such as the HTTP server of a queue's consumer.
func (p presetSurvey) findUsers(ctx context.Context, candidates []*Candidate) {
	asked := filter(candidates, func(c *Candidate) bool { return c.RequestsPerSecond <= maxProbeRate && c.hasRoutes })
	for _, c := range asked {
		c.HasOnlyProbes = true
	}
	p.queryEachCandidate(ctx, p.Now, asked, func(b batch) string {
		return fmt.Sprintf("count by (%s) (%s)", b.groupingWith(), b.narrow(withoutProbes(p.usersRequests)))
	}, func(c *Candidate, _ []rules.Sample) { c.HasOnlyProbes = false })
}

// findRoutes asks all series, because the examples may be requests that matched no route.
func (p presetSurvey) findRoutes(ctx context.Context, candidates []*Candidate) {
	routeless := p.requests
	for _, name := range p.preset.SeriesSelection.RouteLabels {
		routeless = routeless.With(probe.Equals(name, ""))
	}
	p.queryEachCandidate(ctx, p.Now, candidates, func(b batch) string {
		return fmt.Sprintf("count by (%s) (%s unless %s)", b.groupingWith(), b.narrow(p.requests), b.narrow(routeless))
	}, func(c *Candidate, _ []rules.Sample) { c.hasRoutes = true })
}
