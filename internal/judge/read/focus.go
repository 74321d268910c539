package read

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/counting"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// shownRange is that of rate() in a query for people. It holds two samples at any usual scrape interval.
const shownRange = 5 * time.Minute

// Show returns a query that draws the version's measure, for people to read and to paste. The rules count more exactly.
func (r *Reader) Show(f picture.Focus) rules.QueryText {
	if f.Measure == 0 {
		return rules.QueryText{}
	}
	return rules.NewLazyQueryText(&drawing{focus{r.service, f, r.isNative()}, r.podsOfVersion()})
}

// isNative also looks at the present, because the survey finds no histogram of a new service.
func (r *Reader) isNative() bool {
	has := func(about subject) bool {
		return r.present != nil && slices.ContainsFunc(r.present.tables, func(t *table) bool { return t.subject == about && len(t.order) > 0 })
	}
	return r.service.layout.isNative || has(aboutNative) && !has(aboutBuckets)
}

// focus builds queries about one measure. It uses only what never changes after the survey.
type focus struct {
	*service
	picture.Focus
	isNative bool
}

// series leaves out just the probes that the service has.
func (f *focus) series(selector *promql.Selector, g groups) selection {
	series, n := f.of(selector, g), &f.layout.answers
	if f.Measure.IsOfDurations() {
		n = &f.layout.durations
	}
	for _, name := range slices.Sorted(maps.Keys(f.Labels)) {
		series = series.with(&labels.Matcher{Name: name, Value: promql.EscapeDollars(f.Labels[name])})
	}
	for _, name := range slices.Sorted(maps.Keys(n.seenProbes)) {
		var routes []string
		for _, route := range n.seenProbes[name] {
			routes = append(routes, promql.EscapeDollars(regexp.QuoteMeta(route)))
		}
		if f.Labels[name] == "" {
			series = series.with(&labels.Matcher{Type: labels.MatchNotRegexp, Name: name, Value: strings.Join(routes, "|")})
		}
	}
	return series
}

// podsOfVersion returns those of the last step, if the plan selects by pods.
func (r *Reader) podsOfVersion() (names []string) {
	if r.present == nil || r.service.Selection.PodLabel == "" {
		return nil
	}
	for key, m := range r.present.members {
		if m.groups.has(version) {
			names = append(names, strings.TrimSuffix(key, "\x00"))
		}
	}
	return names
}

// drawing becomes text only if someone looks at it.
type drawing struct {
	focus
	pods []string
}

// replicaSetPod finds the part of a name that later pods of the version have too. Kubernetes' hashes have no vowels.
var replicaSetPod = regexp.MustCompile(`^(.+-[b-df-hj-np-tv-z2-9]{8,10}-)[a-z0-9]{5}$`)

func (d *drawing) String() string {
	values := maps.Clone(d.values(version))
	var patterns []string
	for _, name := range d.pods {
		patterns = append(patterns, replicaSetPod.ReplaceAllString(regexp.QuoteMeta(name), "${1}.*"))
	}
	if patterns != nil {
		pods := strings.Join(union(patterns), "|")
		values[promql.PodsOfRevision], values[promql.PodsOfWorkload] = pods, pods
		values[promql.PodsNamespace] = cmp.Or(strings.Join(d.layout.usage.namespaces, "|"), ".*")
	}
	return counting.BoundTextOrTemplate(rules.Query{PromQLTemplate: d.graph(), PlaceholderValues: values})
}

// rate returns the sum over all selections that exist.
func (f *focus) rate(all ...selection) string { return f.sumOver("rate", shownRange, all...) }

func (f *focus) sumOver(function string, span time.Duration, all ...selection) string {
	var parts []string
	for _, series := range all {
		parts = append(parts, series.over(function, span))
	}
	expr, join := strings.Join(parts, " or "), f.Selection.VersionJoin
	switch label := f.canaryLabel(f.deployment); {
	case label != "":
		return aggregate("sum", []string{label}, expr)
	case join == nil, all[0].filter == "":
		return "sum(" + expr + ")"
	case len(all) > 1:
		expr = "(" + expr + ")"
	}
	info := f.info(*join).with(&labels.Matcher{Name: join.VersionLabel, Value: "$version"})
	return "sum(" + expr + " and on (" + labelList(join.SharedLabels) + ") " + info.String() + ")"
}

// shareExpr draws 0 while the part has no series, as before a version's first error.
func shareExpr(part, total string) string { return "(" + part + " or vector(0)) / " + total }

func (f *focus) rateOf(selectors ...*promql.Selector) string {
	var all []selection
	for _, selector := range selectors {
		if selector != nil {
			all = append(all, f.series(selector, version))
		}
	}
	return f.rate(all...)
}

func (f *focus) graph() string {
	switch f.Measure {
	case picture.Errors:
		all := f.rateOf(f.Requests, f.Failures.AtCallers)
		if f.Failures.AreApart {
			all = plus(all, f.rateOf(f.Failures.Errors))
		}
		return shareExpr(f.rateOf(f.Failures.Errors, f.Failures.GRPC, f.Failures.AtCallers), all)
	case picture.Rejections:
		m := f.rejectedMetric()
		return shareExpr(f.rateOf(m.selector, m.or), f.rateOf(f.Requests))
	case picture.Unavailable:
		return shareExpr(f.rateOf(f.Unavailable), f.rateOf(f.Requests))
	case picture.InstancesUp:
		return aggregate("max", []string{"instance"}, f.all(cmp.Or(f.Targets, f.Healthy, f.Requests)).String())
	case picture.Requests:
		return f.rateOf(f.Requests)
	default:
		return f.graphOfDurations(f.series(f.Histogram.Selector, version))
	}
}

func (f *focus) graphOfDurations(h selection) string {
	part := func(suffix string) string {
		if f.isNative {
			return "histogram" + suffix + "(" + f.rate(h) + ")"
		}
		return f.rate(h.part(suffix))
	}
	edge := strconv.FormatFloat(f.Edge*f.unitsPerSecond(), 'g', 12, 64)
	switch {
	case f.Measure == picture.TimedRequests:
		return part("_count")
	case f.Measure == picture.MeanDuration, f.Edge == 0, f.layout.hasRanges:
		return part("_sum") + " / " + part("_count")
	case f.isNative:
		return "histogram_fraction(" + edge + ", +Inf, " + f.rate(h) + ")"
	}
	within := &labels.Matcher{Name: model.BucketLabel, Value: edge}
	if !strings.Contains(edge, ".") { // libraries write 1 or 1.0
		within = pattern(model.BucketLabel, edge+"|"+edge+".0")
	}
	return "1 - " + f.rate(h.part("_bucket").with(within)) + " / " + f.rate(h.part("_bucket").with(&labels.Matcher{Name: model.BucketLabel, Value: "+Inf"}))
}
