package read

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/common/model"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// layout is which metrics, labels and sizes a service has. Before the survey, it is that of a small one.
type layout struct {
	sizes              [aboutNative + 1]size
	answers, durations naming
	// unsharedEdges are those that only some series have. In a sum, the requests of the others would all seem slow.
	unsharedEdges       []float64
	bucketCount         int
	hasRanges, isNative bool
	nativeEdges         []float64
	targetCount         int
	hasPods             bool
	proxy               *ProxyCounters
	usage               usageLayout
	checksFalls         bool
	// seesEachSample says that no series is scraped more often than it is read.
	seesEachSample bool
	// prefixedProbes leave out such routes as /api/ready.
	prefixedProbes matchers
}

// size is that of a subject.
type size struct {
	series               int
	sums                 int // by instance
	detail, detailOfPast detail
}

func newLayout(s *Source) layout {
	n := naming{routes: s.Selection.RouteLabels, seenRouteLabels: s.Selection.RouteLabels}
	n.by = slices.DeleteFunc(slices.Clone(s.By), func(label string) bool { return slices.Contains(n.routes, label) })
	return layout{answers: n, durations: n}
}

func (l *layout) namingOf(about subject) *naming {
	if about == aboutAnswers || about == aboutCallers {
		return &l.answers
	}
	return &l.durations
}

// coarsestOf keeps the labels of callers' errors, which tell whether they have a version.
func coarsestOf(about subject) detail {
	if about == aboutCallers {
		return byInstance
	}
	return summed
}

// survey looks at a service once, at its deployment.
type survey struct {
	*service
	queries      []query
	listings     map[topic]listing
	statuses     listing
	seriesByEdge map[float64]float64
	busiestProxy float64
	checks       checks
	gaps         Gaps
}

// recentSpan reaches from before any instance of the version, because none may run at the moment of a deployment.
const recentSpan = rules.MaxDeployAnnouncementDelay + maxGap

func countRecent(series selection, by []string) string {
	return aggregate("count", by, series.over("count_over_time", recentSpan))
}

func (s *service) newSurvey() *survey {
	v := &survey{service: s, listings: map[topic]listing{}, seriesByEdge: map[float64]float64{}}
	var feeds []feed
	if s.Requests != nil {
		feeds = append(v.listFeeds(aboutAnswers, s.all(s.Requests)), v.sizeFeed(aboutAnswers, s.all(s.Requests)))
	}
	if s.Histogram != nil {
		feeds = append(feeds, v.histogramFeeds(s.all(s.Histogram.Selector))...)
	}
	if s.Targets != nil {
		feeds = append(feeds, feed{topic: topic{subject: aboutTargets}, expr: countRecent(s.all(s.Targets), []string{"pod"}), add: func(one rules.Sample) {
			s.layout.hasPods = s.layout.hasPods || one.Labels["pod"] != ""
			if isAmount(one.Value) {
				s.layout.targetCount += int(one.Value)
			}
		}})
	}
	v.queries = s.join(slices.Concat(feeds, v.statusFeeds(), v.paceFeeds(), v.usageFeeds(), v.proxyFeeds(), s.fallFeeds(func() *checks { return &v.checks })))
	return v
}

// at allows for a very short interval, with which the service may be younger than this minute.
func (v *survey) at() time.Time {
	return floor(v.deployment.OccurredAt, min(time.Minute, 4*v.Interval))
}

// sizeFeed counts the series of each instance.
func (v *survey) sizeFeed(about subject, series selection) feed {
	expr := fmt.Sprintf("topk(%d, %s)", maxListed, countRecent(series, union(v.ownerLabels, []string{"namespace"})))
	return feed{topic: topic{subject: about}, expr: expr, add: func(one rules.Sample) {
		if isAmount(one.Value) {
			v.layout.sizes[about].series += int(one.Value)
			v.layout.sizes[about].sums++
			v.layout.usage.addNamespace(one.Labels)
		}
	}}
}

func (v *survey) histogramFeeds(h selection) []feed {
	edges := countRecent(h.part("_bucket").ago(rules.MaxDeployAnnouncementDelay), []string{model.BucketLabel, rangeLabel})
	// The last_over_time of Prometheus 2.42 drops histograms.
	native := fmt.Sprintf("count(histogram_count(%s) or histogram_count(%s) or histogram_count(%s))", h.over("last_over_time", picture.Day), h, h.ago(rules.MaxDeployAnnouncementDelay))
	return append(v.listFeeds(aboutBuckets, oneOfEachHistogram(h)...),
		v.sizeFeed(aboutBuckets, h.part("_bucket")),
		feed{topic: topic{subject: aboutBuckets}, expr: edges, add: v.addEdge},
		v.sizeFeed(aboutSums, h.part("_count")),
		v.sizeFeed(aboutNative, h),
		feed{topic: topic{subject: aboutNative}, expr: native, isAlone: true, add: func(rules.Sample) { v.layout.isNative = true }},
	)
}

func (v *survey) addEdge(one rules.Sample) {
	if f, err := parseBucket(one.Labels, v.unitsPerSecond()); err == nil {
		v.seriesByEdge[f.bound.High] += one.Value
		v.layout.hasRanges = v.layout.hasRanges || f.isRange
	}
}

// listFeeds ask for the routes of the last hour, and for the values of the plan's labels.
func (v *survey) listFeeds(about subject, series ...selection) (feeds []feed) {
	n := v.layout.namingOf(about)
	list := func(d picture.Division, by []string) {
		var lists []string
		for _, one := range series {
			lists = append(lists, aggregate("count", by, one.over("count_over_time", seriesMemory)))
		}
		key := topic{subject: about, isSplit: true, division: d}
		feeds = append(feeds, feed{topic: key, expr: fmt.Sprintf("topk(%d, %s)", maxListed, strings.Join(lists, " or ")), add: func(one rules.Sample) {
			v.listings[key] = append(v.listings[key], one.Labels)
		}})
	}
	ofRoute := slices.Concat(methodLabels, n.routes, actionLabels)
	if about == aboutAnswers {
		ofRoute = append(ofRoute, exceptionLabels...)
	}
	list(picture.ByRoute, ofRoute)
	for _, label := range n.by {
		list(picture.Division(label), []string{label})
	}
	if about != aboutAnswers && len(n.by) > 0 {
		list(picture.ByKind, union(ofRoute, n.by))
	}
	return feeds
}

// paceFeeds count the samples of a few intervals. Before Prometheus 3, a range includes those at both of its ends.
func (v *survey) paceFeeds() []feed {
	const intervals = 8
	series := v.all(v.mainSelector())
	if v.Requests == nil {
		series = series.part("_count")
	}
	expr := aggregate("max", nil, series.over("count_over_time", intervals*v.Interval))
	return []feed{{topic: topic{subject: aboutTargets}, expr: expr, add: func(one rules.Sample) { v.layout.seesEachSample = one.Value <= intervals+1 }}}
}

func (v *survey) proxyFeeds() (feeds []feed) {
	for i, p := range v.Proxies {
		expr := aggregate("sum", nil, v.unscoped(p.Requests).over("increase", recentSpan))
		feeds = append(feeds, feed{topic: topic{subject: aboutProxy}, expr: expr, isAlone: true, add: func(one rules.Sample) {
			if one.Value > v.busiestProxy {
				v.busiestProxy, v.layout.proxy = one.Value, &v.Proxies[i]
			}
		}})
	}
	return feeds
}

// read fills in the service's layout.
func (v *survey) read(results []rules.QueryResult) {
	errs := map[topic]error{}
	for i := range v.queries {
		q, result := &v.queries[i], resultAt(results, i)
		errs[q.topic] = cmp.Or(errs[q.topic], result.Err)
		q.deliver(result.Samples)
		// Many servers know no native histograms, and a division has an error of its own.
		if isTransient(result.Err) || q.subject != aboutNative && !q.isSplit && !isTooLarge(result.Err) {
			v.gaps.add(q.subject, result.Err)
		}
	}
	l := &v.layout
	l.checksFalls = l.checksFalls || v.checks.answersErr != nil || v.checks.durationsErr != nil
	for edge, series := range v.seriesByEdge {
		if series != v.seriesByEdge[math.Inf(1)] {
			l.unsharedEdges = append(l.unsharedEdges, edge)
		}
	}
	if v.Requests != nil {
		v.learnNaming(aboutAnswers, v.Requests, errs)
		v.learnRejected()
	}
	if v.Histogram != nil {
		v.learnNaming(aboutBuckets, v.Histogram.Selector, errs)
	}
	v.chooseDetails()
}

func (v *survey) learnNaming(about subject, selector *promql.Selector, errs map[topic]error) {
	n := v.layout.namingOf(about)
	key := func(d picture.Division) topic { return topic{subject: about, isSplit: true, division: d} }
	listed, err := v.listings[key(picture.ByRoute)], errs[key(picture.ByRoute)]
	v.learnPrefixed(n, selector, listed)
	probes, _ := v.all(selector).probes.bind(nil) // they have no placeholders
	routes := n.learnRoutes(listed, probes)
	if !v.Divides {
		return
	}
	if len(listed) >= maxListed {
		err = picture.ErrTooManyParts
	}
	n.addDivision(picture.ByRoute, routes, err)
	for _, label := range n.by {
		d := picture.Division(label)
		n.addDivision(d, v.listings[key(d)], errs[key(d)])
	}
	switch _, hasRoutes := n.divisions[picture.ByRoute]; {
	case about == aboutAnswers && !hasRoutes && routes.varies(n.methods):
		n.addDivision(picture.ByMethod, routes, nil)
	case about == aboutAnswers:
	case len(n.by) > 0:
		n.addDivision(picture.ByKind, v.listings[key(picture.ByKind)], errs[key(picture.ByKind)])
	case !hasRoutes:
		n.addDivision(picture.ByKind, routes, nil)
	}
}

// How many counters each subject has for one series, or for one instance.
const (
	sumsOfAnswers    = 3 // all, failed and rejected
	countersOfSums   = 2
	countersOfNative = 6 // with four edges
)

func (v *survey) chooseDetails() {
	sizes := &v.layout.sizes
	sizes[aboutAnswers].sums *= sumsOfAnswers
	sizes[aboutBuckets].sums *= max(1, len(v.seriesByEdge))
	for about, factor := range map[subject]int{aboutSums: countersOfSums, aboutNative: countersOfNative} {
		sizes[about].series *= factor
		sizes[about].sums *= factor
	}
	for i := range sizes {
		if sizes[i].sums > maxPlanned {
			sizes[i].detailOfPast = summed
		}
		switch s := &sizes[i]; {
		case s.series <= maxPlanned:
		case s.sums <= maxPlanned:
			s.detail = byInstance
		default:
			s.detail = summed
		}
	}
	v.layout.bucketCount = max(countersOfNative, len(v.seriesByEdge))
}
