package effect

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/percentile"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

const (
	// plottedSpan is that of one point, which then gets about three pixels on a phone.
	plottedSpan = 2 * time.Minute
	// maxPlottedRoutes are the busiest. They take about 10 kB.
	maxPlottedRoutes = 20
)

// hourBefore is what plots show of the time before the deployment.
type hourBefore struct {
	whole   []plottedCounts
	byRoute map[string][]routePoint
}

type plottedCounts struct {
	end       time.Time
	counts    picture.Counts
	mostBytes float64
	// throughput has requests in seconds, and instances those that are up at each step.
	throughput, instances picture.Level
}

type routePoint struct {
	end             time.Time
	errors, latency float32 // NaN: unknown
}

func keepHourBefore(past *picture.Past, deployedAt time.Time) hourBefore {
	h := hourBefore{byRoute: keepRoutes(past.Splits, deployedAt)}
	for end := deployedAt.Add(plottedSpan - time.Hour); !end.After(deployedAt); end = end.Add(plottedSpan) {
		h.whole = append(h.whole, sumSpan(past, end))
	}
	return h
}

// sumSpan prefers the recent steps, which also have the instances.
func sumSpan(past *picture.Past, end time.Time) plottedCounts {
	p, from := plottedCounts{end: end}, end.Add(-plottedSpan)
	for _, step := range past.Between(from, end) {
		p.counts.Add(new(step.Whole.ReadableCounts()))
		p.addInstances(step.Fleet.Instances)
	}
	hasSteps := p.counts.Requests() > 0
	for _, row := range past.Minutes.Last(time.Hour) {
		if !row.At.After(from) || row.At.After(end) {
			continue
		}
		if row.Answers.HasSeries || row.Durations.HasSeries {
			p.throughput = p.throughput.Plus(picture.Level{Sum: row.Requests(), Count: past.Minutes.Duration.Seconds()})
		}
		if !hasSteps {
			p.counts.Add(&row.Counts)
		}
	}
	return p
}

func (p *plottedCounts) addInstances(all []picture.Instance) {
	for _, instance := range all {
		p.mostBytes = max(p.mostBytes, instance.Usage.Bytes)
		if !instance.IsDown {
			p.instances.Sum++
		}
	}
	if len(all) > 0 {
		p.instances.Count++
	}
}

func keepRoutes(day []*picture.Step, deployedAt time.Time) map[string][]routePoint {
	hour := slices.DeleteFunc(slices.Clone(day), func(s *picture.Step) bool { return deployedAt.Sub(s.At) > time.Hour })
	byRoute := map[string][]routePoint{}
	for _, name := range findBusiestRoutes(hour) {
		for _, step := range hour {
			answers, durations := sumRoute(step, picture.Errors, name), sumRoute(step, picture.MeanDuration, name)
			byRoute[name] = append(byRoute[name], routePoint{step.At, toCurveNumber(answers.errors), toCurveNumber(durations.latency)})
		}
	}
	return byRoute
}

func findBusiestRoutes(steps []*picture.Step) []string {
	requests := map[string]float64{}
	for _, step := range steps {
		for _, m := range []picture.Measure{picture.Errors, picture.MeanDuration} {
			for name, part := range step.Whole.Split(m, picture.ByRoute).Parts {
				requests[name] += part.Requests()
			}
		}
	}
	names := slices.SortedFunc(maps.Keys(requests), func(a, b string) int { return cmp.Or(cmp.Compare(requests[b], requests[a]), cmp.Compare(a, b)) })
	return names[:min(len(names), maxPlottedRoutes)]
}

func sumRoute(step *picture.Step, m picture.Measure, name string) (b block) {
	if part := step.Whole.Split(m, picture.ByRoute).Parts[name]; part != nil {
		b.addCounts(&part.Counts)
	}
	return b
}

// level is unknown unless the curve is of all requests, or of the instances.
func (p *plottedCounts) level(c *rules.Curve, focus picture.Focus, quantile float64) picture.Level {
	var b block
	b.addCounts(&p.counts)
	buckets := p.counts.Durations.Buckets
	switch unit := quantity.Unit(c.Unit); {
	case unit == quantity.UnitBytes:
		return reading(p.mostBytes)
	case c.Title == percentile.Title(quantile):
		return reading(buckets.Quantile(quantile))
	case c.Title == percentile.MeanTitle:
		return b.latency
	case c.Title == picture.RequestsTitle:
		return p.throughput
	case c.Title != "":
	case unit == quantity.UnitPerSecond:
		return p.throughput
	case focus.Measure == picture.InstancesUp:
		return p.instances
	case unit == quantity.UnitSeconds && focus.Measure == picture.MeanDuration:
		return b.latency
	case unit == quantity.UnitRatio && focus.Measure == picture.Errors:
		return b.errors
	case unit == quantity.UnitRatio && focus.Measure == picture.SlowRequests && buckets.HasEdge(focus.Edge):
		return picture.Level{Sum: buckets.SurelyAbove(focus.Edge), Count: buckets.Total()}
	}
	return picture.Level{}
}

func (p routePoint) level(c *rules.Curve, focus picture.Focus) picture.Level {
	switch {
	case focus.Measure == picture.Errors:
		return picture.Level{Sum: float64(p.errors), Count: 1}
	case c.Unit == string(quantity.UnitSeconds):
		return picture.Level{Sum: float64(p.latency), Count: 1}
	}
	return picture.Level{}
}

// Extend returns a rule's curve with what its measure was before the deployment. The quantile is that of a latency rule.
func (t *Tracker) Extend(c *rules.Curve, focus picture.Focus, quantile float64) *rules.Curve {
	var points []rules.CurvePoint
	add := func(end time.Time, level picture.Level) {
		if level.IsKnown() {
			points = append(points, newPoint(end.Sub(c.From), level, picture.Level{}))
		}
	}
	if route, isOfRoute := phrase.CutRoute(c.Title); isOfRoute {
		for _, p := range t.hourBefore.byRoute[route] {
			add(p.end, p.level(c, focus))
		}
	} else {
		for _, p := range t.hourBefore.whole {
			add(p.end, p.level(c, focus, quantile))
		}
	}
	if points == nil {
		return c
	}
	extended := *c
	extended.Before = rules.PackCurvePoints(points)
	return &extended
}

func newPoint(after time.Duration, value, control picture.Level) rules.CurvePoint {
	return rules.CurvePoint{Seconds: float32(after.Seconds()), Value: toCurveNumber(value), ControlLevel: toCurveNumber(control), EValue: toCurveNumber(picture.Level{})}
}

func toCurveNumber(l picture.Level) float32 {
	if !l.IsKnown() {
		return float32(math.NaN())
	}
	return min(float32(l.Mean()), rules.CurveInfinity)
}
