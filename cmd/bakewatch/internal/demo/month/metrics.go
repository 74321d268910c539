package month

import (
	"cmp"
	"context"
	"hash/crc32"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/common/model"

	"github.com/bakewatch/bakewatch/internal/pastcache"
	"github.com/bakewatch/bakewatch/rules"
)

// retention is that of the simulated Prometheus. With more, each deployment would read a whole day, and delay the demo's start.
const retention = 30 * time.Minute

// Metrics is a rules.Sampler for services that don't exist.
type Metrics struct {
	FindLatest func(rules.LaneID) (Deployed, bool)

	parsed sync.Map // a parser.Expr for each query
}

// Deployed is a lane's latest deployment. Its levels have the names of month.toml, and "routes" is their number.
type Deployed struct {
	Version        string
	At             time.Time
	Usual, Changed map[string]float64
}

// PastCache implements pastcache.Owner. It keeps nothing, because each deployment has a past of its own.
func (*Metrics) PastCache() *pastcache.Cache { return pastcache.New(0, 0) }

// QueryInstant implements rules.Sampler.
func (m *Metrics) QueryInstant(ctx context.Context, at time.Time, queries []rules.Query) []rules.QueryResult {
	return slices.Concat(m.QueryRange(ctx, at, at, time.Second, queries)...)
}

// QueryRange implements rules.Sampler.
func (m *Metrics) QueryRange(_ context.Context, from, to time.Time, step time.Duration, queries []rules.Query) [][]rules.QueryResult {
	results := make([][]rules.QueryResult, len(queries))
	for i, q := range queries {
		results[i] = m.simulateQuery(q, from, to, step)
	}
	return results
}

// simulateQuery returns the results at from, from+step, … up to to. Time counts from the lane's latest deployment, so that
// the figures are the same whenever the demo runs.
func (m *Metrics) simulateQuery(q rules.Query, from, to time.Time, step time.Duration) []rules.QueryResult {
	values := q.PlaceholderValues
	results := make([]rules.QueryResult, to.Sub(from)/step+1)
	d, isDeployed := m.FindLatest(rules.LaneID{Service: values["service"], Environment: values["environment"]})
	if !isDeployed {
		return results
	}
	v := versionMetrics{usual: d.Usual, name: values["service"] + " " + values["version"]}
	if values["version"] == d.Version {
		v.changed = d.Changed
	}
	all, isOwn := v.interpretOwnQuery(q.PromQLTemplate)
	if !isOwn {
		all = fleet{v, values, d.At, values["version"] != d.Version}.answer(m.parse(q.PromQLTemplate))
	}
	for i := range results {
		age := from.Sub(d.At) + time.Duration(i)*step
		for _, one := range all {
			if age > one.since {
				results[i].Samples = append(results[i].Samples, rules.Sample{Labels: one.labels, Value: one.value(age)})
			}
		}
	}
	return results
}

func (m *Month) findLatest(lane rules.LaneID, now time.Time) *deployment {
	for i := len(m.deployments) - 1; i >= 0; i-- {
		if d := &m.deployments[i]; !d.event.OccurredAt.After(now) && d.event.LaneID() == lane {
			return d
		}
	}
	return nil
}

// versionMetrics are the metrics of one version, as functions of its age.
type versionMetrics struct {
	name           string
	usual, changed levels
}

// interpretOwnQuery recognizes the rules that have queries of their own by their metrics.
func (v versionMetrics) interpretOwnQuery(query string) (_ []series, isOwn bool) {
	has := func(part string) bool { return strings.Contains(query, part) }
	one := series{since: -retention}
	switch {
	case has("feature_used_total"):
		one.value = v.newIncrease(query, "sessions", "uses")
	case has("support_tickets_total"):
		one.value = v.newIncrease(query, "sessions", "complaints")
	case has("sessions_total"):
		one.value = v.newIncrease(query, "sessions")
	case has("memory_used_ratio"):
		one.value = v.newGauge("memory", 0.005)
	case has("invoice_queue_length"):
		length := v.newGauge("queue", 0.15)
		one.value = func(age time.Duration) float64 { return math.Round(length(age)) }
	default:
		return nil, false
	}
	switch {
	case strings.HasPrefix(query, "sum by (instance"):
		return nil, true
	case strings.HasPrefix(query, "count("), strings.HasPrefix(query, "topk"):
		one.value = alwaysOne
	}
	return []series{one}, true
}

func (v versionMetrics) level(metric string) float64 {
	return cmp.Or(v.changed[metric], v.usual[metric])
}

// newIncrease returns the increase of a counter over the query's interval. Its rate per minute is the product of the
// metrics.
func (v versionMetrics) newIncrease(query string, metrics ...string) func(time.Duration) float64 {
	_, offset, _ := strings.Cut(query, " offset ")
	offset, _, _ = strings.Cut(offset, ")")
	interval, _ := model.ParseDuration(offset)
	mean := time.Duration(interval).Minutes()
	for _, metric := range metrics {
		mean *= v.level(metric)
	}
	noise := v.newNoise(metrics[len(metrics)-1])
	return func(age time.Duration) float64 { return max(0, math.Round(mean+math.Sqrt(mean)*noise(age))) }
}

// newGauge returns a value that moves from the usual level to the version's within about a quarter of an hour.
func (v versionMetrics) newGauge(metric string, relativeNoise float64) func(time.Duration) float64 {
	from, to, noise := v.usual[metric], v.level(metric), v.newNoise(metric)
	return func(age time.Duration) float64 {
		return (to + (from-to)*math.Exp(-max(0, age).Minutes()/6)) * (1 + relativeNoise*noise(age))
	}
}

// newNoise returns normally distributed values, always the same for the same age.
func (v versionMetrics) newNoise(metric string) func(time.Duration) float64 {
	seed, source := uint64(crc32.ChecksumIEEE([]byte(v.name+metric))), &rand.PCG{}
	random := rand.New(source)
	return func(age time.Duration) float64 {
		source.Seed(seed, uint64(age))
		return random.NormFloat64()
	}
}
