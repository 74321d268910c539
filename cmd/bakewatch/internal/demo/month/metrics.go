package month

import (
	"cmp"
	"hash/crc32"
	"math"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/prometheus/common/model"

	"github.com/bakewatch/bakewatch/rules"
)

// simulateQuery returns the results at from, from+step, … up to to.
func (m *Month) simulateQuery(q rules.Query, from, to time.Time, step time.Duration) []rules.QueryResult {
	if q.PlaceholderValues["version"] != "" {
		return m.computeResults(q, from, to, step)
	}
	// Baselines are most of the work, and one day is like another.
	key := [...]any{q.PlaceholderValues["service"], q.PromQLTemplate, to.Sub(from), step}
	results, ok := m.baselineCache.Load(key)
	if !ok {
		results, _ = m.baselineCache.LoadOrStore(key, m.computeResults(q, from, to, step))
	}
	return results.([]rules.QueryResult)
}

func (m *Month) computeResults(q rules.Query, from, to time.Time, step time.Duration) []rules.QueryResult {
	service, version := q.PlaceholderValues["service"], q.PlaceholderValues["version"]
	what := service + " " + version
	v := versionMetrics{usual: m.usual[service], name: what}
	// Time counts from the lane's latest deployment, so that the figures are the same whenever the demo runs.
	start, lane := from, rules.LaneID{Service: service, Environment: q.PlaceholderValues["environment"]}
	for i := range m.deployments {
		if d := &m.deployments[i]; version != "" && d.event.LaneID() == lane && !d.event.OccurredAt.After(from) {
			if start, v.changed = d.event.OccurredAt, nil; d.What == what && strings.Contains(q.PromQLTemplate, "$version") {
				v.changed = d.Metrics
			}
		}
	}
	sample := v.interpretQuery(q.PromQLTemplate)
	results := make([]rules.QueryResult, to.Sub(from)/step+1)
	for i := range results {
		results[i].Samples = sample(from.Sub(start) + time.Duration(i)*step)
	}
	return results
}

// versionMetrics are the metrics of one version, as functions of its age.
type versionMetrics struct {
	name           string
	usual, changed levels
}

// The buckets of the latency histogram.
var fastBucket, totalBucket = map[string]string{"le": "0.5"}, map[string]string{"le": "+Inf"}

// instances are always up.
var instances = []rules.Sample{{Labels: map[string]string{"instance": "a"}, Value: 1}, {Labels: map[string]string{"instance": "b"}, Value: 1}}

// interpretQuery recognizes the queries of the month's plans by their text. A PromQL engine would need minutes
// for the baselines of a month.
func (v versionMetrics) interpretQuery(query string) func(age time.Duration) []rules.Sample {
	has := func(part string) bool { return strings.Contains(query, part) }
	constant := func(samples ...rules.Sample) func(time.Duration) []rules.Sample {
		return func(time.Duration) []rules.Sample { return samples }
	}
	single := func(value func(time.Duration) float64) func(time.Duration) []rules.Sample {
		return func(age time.Duration) []rules.Sample { return []rules.Sample{{Value: value(age)}} }
	}
	switch {
	case strings.HasPrefix(query, "max by (instance") && has("(up{"), strings.HasPrefix(query, "count by (instance"):
		return constant(instances...)
	case strings.HasPrefix(query, "max by (instance"): // none restarts
		return constant()
	case strings.HasPrefix(query, "sum by (instance"), has("quantile"), has("vmrange) (increase("), has("duration_seconds") && !has("_bucket"):
		return constant() // there are no counts by instance and no native histograms
	case has("count by (le"):
		return constant(rules.Sample{Labels: fastBucket, Value: 1}, rules.Sample{Labels: totalBucket, Value: 1})
	case strings.HasPrefix(query, "count("), strings.HasPrefix(query, "topk"):
		return constant(rules.Sample{Value: 1})
	case has("_bucket"):
		total, slow := v.newCounter(query, "requests"), v.newCounter(query, "requests", "slow")
		return func(age time.Duration) []rules.Sample {
			return []rules.Sample{{Labels: fastBucket, Value: total(age) - slow(age)}, {Labels: totalBucket, Value: total(age)}}
		}
	case has(`code=~"5.."`):
		return single(v.newCounter(query, "requests", "errors"))
	case has("feature_used_total"):
		return single(v.newCounter(query, "sessions", "uses"))
	case has("support_tickets_total"):
		return single(v.newCounter(query, "sessions", "complaints"))
	case has("sessions_total"):
		return single(v.newCounter(query, "sessions"))
	case has("memory"):
		return single(v.newGauge("memory", 0.005))
	case has("queue"):
		length := v.newGauge("queue", 0.15)
		return single(func(age time.Duration) float64 { return math.Round(length(age)) })
	}
	return single(v.newCounter(query, "requests"))
}

func (v versionMetrics) level(metric string) float64 {
	return cmp.Or(v.changed[metric], v.usual[metric])
}

// newCounter returns the increase of a counter over the query's interval. Its rate per minute is the product of the
// metrics.
func (v versionMetrics) newCounter(query string, metrics ...string) func(time.Duration) float64 {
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
		return (to + (from-to)*math.Exp(-age.Minutes()/6)) * (1 + relativeNoise*noise(age))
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
