package servicehealth

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

const (
	// TooManyVersions of one service at once means that its label doesn't hold versions.
	TooManyVersions = 30
	// partLabel tells the parts of the query apart.
	partLabel = "bakewatch_part"
)

// VersionSource says where to look for the versions of a service.
type VersionSource struct {
	series         promql.VersionedSeries
	prometheusName string
	scrapeInterval time.Duration // at most
}

// NewVersionSource returns false if the plan has no label with the version.
func NewVersionSource(plan rules.Plan, environment string) (VersionSource, bool) {
	scope, err := promql.NewSeriesScope(plan.SeriesSelection)
	if err != nil {
		return VersionSource{}, false
	}
	requests, isHistogram := findRequestsSelector(plan)
	if requests == nil {
		requests = new(promql.Selector).WithMetricName("up")
	}
	series, ok := scope.NewVersionedSeries(requests, isHistogram, rules.Deployment{Service: plan.Service, Environment: environment}, 4*plan.EvaluationInterval)
	return VersionSource{series, plan.PrometheusName, time.Duration(plan.EvaluationInterval)}, ok
}

// ID is the same for sources that read the same series.
func (s VersionSource) ID() string {
	return fmt.Sprintf("%q %s %q", s.prometheusName, s.series.Shape, s.series.ServiceLabels)
}

// HistoryQueries return the instances and the requests per second of each version. Versions are in the returned label.
func (s VersionSource) HistoryQueries() (instances, requests rules.Query, label string) {
	instances, requests = rules.Query{PrometheusName: s.prometheusName}, rules.Query{PrometheusName: s.prometheusName}
	_, instances.PromQLTemplate, requests.PromQLTemplate = promql.VersionListExprs([]promql.VersionedSeries{s.series}, 0, 0, TooManyVersions)
	return instances, requests, s.series.VersionLabel
}

// VersionListQuery lists the versions of any number of services in one query.
type VersionListQuery struct {
	Query                rules.Query
	sources              []VersionSource
	step                 time.Duration
	partsByName          map[string]versionListPart
	serviceLabelsByShape map[string][]string
}

// versionListPart is one figure of all services that have the same shape as the example.
type versionListPart struct {
	example promql.VersionedSeries
	store   func(*rules.SeenVersion, float64)
}

// NewVersionListQuery needs at least one source, and all on the same Prometheus.
func NewVersionListQuery(sources []VersionSource, lookback, step time.Duration) VersionListQuery {
	q := VersionListQuery{sources: sources, step: step, partsByName: map[string]versionListPart{}, serviceLabelsByShape: map[string][]string{}}
	prometheusName, byShape := sources[0].prometheusName, map[string][]promql.VersionedSeries{}
	for _, s := range sources {
		byShape[s.series.Shape] = append(byShape[s.series.Shape], s.series)
	}
	var exprs []string
	for _, shape := range slices.Sorted(maps.Keys(byShape)) {
		q.serviceLabelsByShape[shape] = slices.Sorted(maps.Keys(byShape[shape][0].ServiceLabels))
		addPart := func(expr string, store func(*rules.SeenVersion, float64)) {
			name := fmt.Sprint(len(exprs))
			q.partsByName[name] = versionListPart{byShape[shape][0], store}
			exprs = append(exprs, fmt.Sprintf(`label_replace(%s, %q, %q, "", "")`, expr, partLabel, name))
		}
		firstSeen, instances, requests := promql.VersionListExprs(byShape[shape], roundToSeconds(lookback), rules.Duration(step), TooManyVersions)
		addPart(firstSeen, func(v *rules.SeenVersion, x float64) { v.FirstSeenAt = time.UnixMilli(int64(x * 1000)).UTC() })
		addPart(instances, func(v *rules.SeenVersion, x float64) { v.Instances = int(x) })
		addPart(requests, func(v *rules.SeenVersion, x float64) { v.TrafficShare = x }) // see compareVersions
	}
	q.Query = rules.Query{PrometheusName: prometheusName, PromQLTemplate: unionExpr(exprs)}
	return q
}

// unionExpr builds a balanced tree, because a long chain of `or` takes quadratic time.
func unionExpr(exprs []string) string {
	if half := len(exprs) / 2; half > 0 {
		return "(" + unionExpr(exprs[:half]) + " or " + unionExpr(exprs[half:]) + ")"
	}
	return exprs[0]
}

// ReadVersions returns the versions of each source, oldest first. The samples are the query's result at that instant.
func (q VersionListQuery) ReadVersions(samples []rules.Sample, at time.Time) [][]rules.SeenVersion {
	bySource := make(map[versionSourceKey][]rules.SeenVersion, len(q.sources))
	for _, sample := range samples {
		part, isKnown := q.partsByName[sample.Labels[partLabel]]
		if !isKnown {
			continue
		}
		key, label := q.newSourceKey(part.example.Shape, sample.Labels), sample.Labels[part.example.VersionLabel]
		i := slices.IndexFunc(bySource[key], func(v rules.SeenVersion) bool { return v.Label == label })
		if i < 0 && len(bySource[key]) < TooManyVersions {
			i, bySource[key] = len(bySource[key]), append(bySource[key], rules.SeenVersion{Label: label, FirstSeenAt: at})
		}
		if i >= 0 {
			part.store(&bySource[key][i], sample.Value)
		}
	}
	versions := make([][]rules.SeenVersion, len(q.sources))
	for i, s := range q.sources {
		if found := bySource[q.newSourceKey(s.series.Shape, s.series.ServiceLabels)]; len(found) < TooManyVersions {
			versions[i] = compareVersions(slices.Clone(found), max(s.scrapeInterval, q.step))
		}
	}
	return versions
}

// versionSourceKey tells the sources of one query apart.
type versionSourceKey struct{ shape, serviceLabelValues string }

func (q VersionListQuery) newSourceKey(shape string, labels map[string]string) versionSourceKey {
	key := versionSourceKey{shape: shape}
	for _, name := range q.serviceLabelsByShape[shape] {
		key.serviceLabelValues += labels[name] + "\xff"
	}
	return key
}

// compareVersions sorts them, turns requests per second into shares, and marks the new ones. After a gap in the
// metrics, all versions come back within the tolerance.
func compareVersions(versions []rules.SeenVersion, tolerance time.Duration) []rules.SeenVersion {
	slices.SortFunc(versions, func(a, b rules.SeenVersion) int {
		return cmp.Or(a.FirstSeenAt.Compare(b.FirstSeenAt), cmp.Compare(a.Label, b.Label))
	})
	requests, instances := 0.0, 0
	for _, v := range versions {
		requests, instances = requests+v.TrafficShare, instances+v.Instances
	}
	for i := range versions {
		v := &versions[i]
		v.IsNew = v.FirstSeenAt.Sub(versions[0].FirstSeenAt) > tolerance
		if requests > 0 {
			v.TrafficShare /= requests
		} else if v.Instances > 0 && v.Instances == instances {
			v.TrafficShare = 1
		}
	}
	return versions
}

func roundToSeconds(d time.Duration) rules.Duration { return rules.Duration(d.Round(time.Second)) }
