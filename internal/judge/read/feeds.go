package read

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/prometheus/common/model"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// detail is how much of the counting the server does. A larger service needs more of that, because answers are limited.
type detail uint8

const (
	// bySeries reads each counter as it stands.
	bySeries detail = iota
	// byInstance reads their sums for each instance and version. Splits then need queries of their own.
	byInstance
	// summed reads the increase of each group. Samples that are late for their step are lost.
	summed
)

const (
	// maxListed bounds a list of routes or instances, also if a new version writes raw paths.
	maxListed = 16 * picture.MaxParts
	// maxRead is the most series of one answer. It is below the default of limits.series.
	maxRead = 40_000
	// maxPlanned leaves room for a rollout, in which there are twice as many.
	maxPlanned = maxRead / 2
)

// metric is one kind of counter in a table.
type metric struct {
	quantity quantity
	selector *promql.Selector
	or       *promql.Selector // its series count too, but none twice
	suffix   string
	// value takes the number out of a native histogram, and edge is where it cuts that, in seconds.
	value func(expr string) string
	edge  float64
}

func (m metric) valueOf(expr string) string {
	if m.value == nil {
		return expr
	}
	return m.value(expr)
}

// metricsOf returns those of a subject, the total first.
func (s *stream) metricsOf(about subject) (all []metric) {
	var f Failures
	if s.Failures != nil {
		f = *s.Failures
	}
	var h *promql.Selector
	if s.Histogram != nil {
		h = s.Histogram.Selector
	}
	switch about {
	case aboutAnswers:
		all = []metric{{quantity: requests, selector: s.Requests}, {quantity: failed, selector: f.Errors, or: f.GRPC}, s.rejectedMetric(), {quantity: unavailable, selector: s.Unavailable}}
	case aboutCallers:
		all = []metric{{quantity: failedAtCallers, selector: f.AtCallers}}
	case aboutBuckets:
		all = []metric{{quantity: bucket, selector: h, suffix: "_bucket"}}
	case aboutSums:
		all = []metric{{quantity: timed, selector: h, suffix: "_count"}, {quantity: seconds, selector: h, suffix: "_sum"}}
	default:
		all = s.nativeMetrics(h)
	}
	isUnwanted := func(m metric) bool {
		return m.selector == nil || m.quantity&s.quantities == 0 || m.quantity&(bucket|seconds) != 0 && s.Histogram.UnitsPerSecond == 0
	}
	return slices.DeleteFunc(all, isUnwanted)
}

func (s *stream) nativeMetrics(h *promql.Selector) []metric {
	if h == nil || s.isPast && !s.layout.isNative {
		return nil
	}
	call := func(function string) func(string) string {
		return func(expr string) string { return function + "(" + expr + ")" }
	}
	all := []metric{{quantity: timed, selector: h, value: call("histogram_count"), edge: math.Inf(1)}, {quantity: seconds, selector: h, value: call("histogram_sum")}}
	for _, edge := range union(s.Histogram.Limits, s.layout.nativeEdges) {
		all = append(all, metric{quantity: bucket, selector: h, edge: edge, value: func(expr string) string {
			// Without observations, the fraction is NaN.
			return fmt.Sprintf("(histogram_count(%[1]s) * histogram_fraction(-Inf, %[2]g, %[1]s) >= 0 or histogram_count(%[1]s))", expr, edge*s.unitsPerSecond())
		}})
	}
	return all
}

func (s *service) unitsPerSecond() float64 {
	if s.Histogram == nil {
		return 1
	}
	return cmp.Or(s.Histogram.UnitsPerSecond, 1)
}

// requestFeeds ask for answers and durations. A native histogram comes before the classic one, which it replaces.
func (s *stream) requestFeeds() (feeds []feed) {
	for _, about := range []subject{aboutAnswers, aboutCallers, aboutNative, aboutBuckets, aboutSums} {
		metrics, d := s.metricsOf(about), s.layout.sizes[about].detail
		if s.isPast {
			d = max(d, byInstance, s.layout.sizes[about].detailOfPast)
		}
		if len(metrics) == 0 {
			continue
		}
		// Sums of the server can't tell which instances have both kinds of histogram.
		isOtherKind := about != aboutAnswers && about != aboutCallers && (about == aboutNative) != s.layout.isNative
		switch {
		case s.wanted == 0:
		case d == bySeries:
			feeds = append(feeds, s.seriesFeeds(about, metrics)...)
		case d == byInstance:
			feeds = append(feeds, s.instanceFeeds(about, metrics)...)
		case !isOtherKind:
			for g := range (s.wanted & s.groups).each {
				feeds = append(feeds, s.summedFeeds(topic{subject: about, group: g}, metrics)...)
			}
		}
		if d != bySeries && about != aboutCallers && !isOtherKind {
			feeds = append(feeds, s.splitFeeds(about, metrics)...)
		}
	}
	return feeds
}

func (s *stream) newIntake(t *table, m metric) *intake {
	in := &intake{stream: s, table: t, quantity: m.quantity, edge: m.edge, naming: s.layout.namingOf(t.subject)}
	if t.detail != summed {
		if s.sorters[m.selector] == nil {
			s.sorters[m.selector] = s.newSorter(m.selector, s.wanted)
		}
		in.sorter = s.sorters[m.selector]
		s.versionErr = cmp.Or(s.versionErr, in.sorter.err)
	}
	return in
}

// seriesFeeds read no series twice: errors are picked out of the requests here, where that is possible.
func (s *stream) seriesFeeds(about subject, metrics []metric) (feeds []feed) {
	t, total := s.findTable(topic{subject: about}, bySeries), metrics[0]
	var subsets []subset
	var own []metric
	for _, m := range splitUnions(metrics) {
		if picked, isSubset := s.findSubset(m, total); isSubset {
			subsets = append(subsets, picked)
		} else {
			own = append(own, m)
		}
	}
	for _, m := range own {
		in, series := s.newIntake(t, m), s.all(m.selector).part(m.suffix)
		in.namesProbe = s.newProbeTest(in.naming, series)
		if m.quantity == requests {
			in.subsets = subsets
		}
		if about != aboutCallers {
			in.divisions = in.naming.readable()
		}
		feeds = append(feeds, feed{topic: t.topic, expr: m.valueOf(s.current(series, about)), add: in.add})
	}
	return append(feeds, s.stampFeeds(t, total)...)
}

func splitUnions(metrics []metric) (all []metric) {
	for _, m := range metrics {
		all = append(all, m)
		if m.or != nil {
			all = append(all, metric{quantity: m.quantity, selector: m.or})
		}
	}
	return all
}

func (s *stream) findSubset(m, total metric) (subset, bool) {
	if total.quantity != requests || m.quantity == requests {
		return subset{}, false
	}
	part, all := s.of(m.selector, version), s.of(total.selector, version)
	bound, err := part.matchers.without(all.matchers).bind(s.values(version))
	isWithin := part.metric == all.metric && len(all.matchers.without(part.matchers)) == 0 && len(part.probes) == len(all.probes)
	return subset{m.quantity, bound}, isWithin && err == nil
}

// current returns the series as they stand. If they are scraped more often than read, some may have got a sample and ended since.
func (s *stream) current(series selection, about subject) string {
	switch {
	case s.recalls:
		return series.over("last_over_time", seriesMemory)
	case about == aboutNative, s.layout.seesEachSample:
		return series.String()
	}
	return "1 * (" + series.String() + " or " + series.over("last_over_time", s.step) + ")" // merging would send both sides of a bare or
}

var lastBucket = pattern(model.BucketLabel, `\+Inf|`)

// oneOfEachHistogram selects few series, among which is one of each histogram of any kind.
func oneOfEachHistogram(h selection) []selection {
	return []selection{h.part("_count"), h.part("_bucket").with(lastBucket), h}
}

// stampFeeds show late samples, ended series, and a replica that lags behind the one before.
func (s *stream) stampFeeds(t *table, total metric) []feed {
	if s.isPast || s.recalls || t.subject == aboutNative && !s.layout.isNative {
		return nil
	}
	series := s.all(total.selector).part(total.suffix)
	if total.quantity == bucket {
		series = series.with(lastBucket)
	}
	t.hasStamps = true
	stamps := "timestamp(" + series.String() + ")"
	if total.quantity == requests && s.Failures.areApart() { // a version that fails every job may have no other series
		stamps += " or timestamp(" + s.all(s.Failures.Errors).String() + ")"
	}
	return []feed{{topic: t.topic, expr: aggregate("max", s.ownerLabels, stamps), add: s.newIntake(t, total).addStamp}}
}

func (s *stream) instanceFeeds(about subject, metrics []metric) (feeds []feed) {
	t := s.findTable(topic{subject: about}, byInstance)
	value := func(m metric, series selection) string {
		if s.recalls {
			return m.valueOf(series.over("last_over_time", seriesMemory))
		}
		return m.valueOf(series.String())
	}
	for _, m := range metrics {
		in := s.newIntake(t, m)
		ofUsers := s.unite(m, whole, func(series selection) string { return value(m, series.ofUsers(s.probeLabels(about))) })
		feeds = append(feeds, feed{topic: t.topic, expr: aggregate("sum", withBucketLabels(m, s.ownerLabels), ofUsers), add: in.add})

		var ofProbes []string
		series := s.all(m.selector)
		for _, probe := range series.probes.on(slices.Collect(maps.Keys(in.naming.seenProbes))) {
			ofProbes = append(ofProbes, value(m, series.with(pattern(probe.Name, probe.Value))))
		}
		if ofProbes != nil && s.readsInstances && m.quantity&(requests|failed) != 0 {
			probes := *in
			probes.isProbe = true
			feeds = append(feeds, feed{topic: t.topic, expr: aggregate("sum", s.ownerLabels, strings.Join(ofProbes, " or ")), add: probes.add})
		}
	}
	return append(feeds, s.stampFeeds(t, metrics[0])...)
}

// probeLabels allows for a new version with another route label.
func (s *stream) probeLabels(about subject) []string {
	if s.isPast || about == aboutNative {
		return s.layout.namingOf(about).seenRouteLabels
	}
	return s.Selection.RouteLabels
}

func withBucketLabels(m metric, by []string) []string {
	if m.quantity == bucket && m.value == nil {
		return union(by, []string{model.BucketLabel, rangeLabel})
	}
	return by
}

// unite joins an expression over each selector of a metric.
func (s *service) unite(m metric, g groups, build func(selection) string) string {
	series := s.of(m.selector, g).part(m.suffix)
	if m.or == nil {
		return series.filtered(build(series))
	}
	return series.filtered(build(series) + " or " + build(s.of(m.or, g)))
}

func (s *stream) splitFeeds(about subject, metrics []metric) (feeds []feed) {
	metrics = slices.DeleteFunc(slices.Clone(metrics), func(m metric) bool { return m.quantity == unavailable })
	for g := range (s.divided & s.groups).each {
		for _, d := range s.layout.namingOf(about).readable() {
			feeds = append(feeds, s.summedFeeds(topic{subject: about, group: g, isSplit: true, division: d}, metrics)...)
		}
	}
	return feeds
}

func (s *stream) summedFeeds(about topic, metrics []metric) (feeds []feed) {
	if s.recalls {
		return nil
	}
	t := s.findTable(about, summed)
	for _, m := range metrics {
		in := s.newIntake(t, m)
		var by []string
		if about.isSplit {
			in.divisions, by = []picture.Division{about.division}, in.naming.labelsOf(about.division)
		}
		if about.isSplit && m.quantity&(failed|rejected) != 0 {
			by = union(by, s.withCodeLabel(statusLabels))
		}
		expr := aggregate("sum", withBucketLabels(m, by), s.unite(m, about.group, func(series selection) string { return s.increase(m, series, about) }))
		if about.isSplit && !s.isPast {
			expr = fmt.Sprintf("topk(%d, %s)", maxListed, expr)
		}
		feeds = append(feeds, feed{topic: about, expr: expr, add: in.add})
	}
	return feeds
}

// increase lets the server subtract. Shares of durations can do without the first value of a series, but an error is often just that.
func (s *stream) increase(m metric, series selection, about topic) string {
	ofUsers := series.ofUsers(s.layout.namingOf(about.subject).seenRouteLabels)
	if about.subject != aboutAnswers && s.isPast && s.step >= picture.CoarseRow {
		return m.valueOf(ofUsers.over("increase", s.step))
	}
	now := m.valueOf(ofUsers.String())
	steady := now + " - " + m.valueOf(series.ago(s.step).String()) + " >= 0"
	if about.subject != aboutAnswers {
		return steady
	}
	return steady + " or " + now + " unless " + series.String() + " >= " + series.ago(s.step).over("last_over_time", seriesMemory)
}
