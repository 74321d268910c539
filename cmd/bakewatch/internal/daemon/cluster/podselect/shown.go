package podselect

import (
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
	"github.com/bakewatch/bakewatch/watcher"
)

// NamePods puts the real pods into the queries that a view shows. Rules don't know them, and write stand-ins.
func (s Sampler) NamePods(view watcher.WatchView) watcher.WatchView {
	if view.Plan == nil || view.Plan.SeriesSelection.PodLabel == "" {
		return view
	}
	scope, err := promql.NewSeriesScope(view.Plan.SeriesSelection)
	if err != nil {
		return view
	}
	shown := shownQuery{sampler: s, lane: view.Lane, podLabel: view.Plan.SeriesSelection.PodLabel, versions: map[string]string{}}
	versions := []string{view.Version, view.RollbackTarget}
	if view.Deployment != nil {
		versions = append(versions, view.Deployment.PreviousVersion)
	}
	for _, version := range versions {
		values := scope.PlaceholderValues(rules.Deployment{Version: version})
		shown.versions[values[promql.PodsOfRevision]], shown.anyPod = version, values[promql.PodsOfWorkload]
	}
	view.Evaluations = slices.Clone(view.Evaluations)
	for i, e := range view.Evaluations {
		if e.PromQL != (rules.QueryText{}) {
			shown.text, shown.at = e.PromQL, e.EvaluatedInstant
			view.Evaluations[i].PromQL = rules.NewLazyQueryText(new(shown))
		}
	}
	return view
}

// shownQuery becomes text only if someone looks at it.
type shownQuery struct {
	sampler  Sampler
	lane     rules.LaneID
	podLabel string
	versions map[string]string // by stand-in
	anyPod   string            // the stand-in for the workload's pods, and for its namespace
	text     rules.QueryText
	at       time.Time
}

// String returns "" if the cluster has forgotten the pods, because the query would draw others.
func (q *shownQuery) String() string {
	text := q.text.String()
	expr, err := parser.NewParser(parser.Options{}).ParseExpr(text)
	if err != nil {
		return text
	}
	isBound := false
	for _, m := range slices.Concat(parser.ExtractSelectors(expr)...) {
		pattern, isStandIn := q.findPattern(m)
		switch {
		case !isStandIn:
		case pattern == "" || pattern == noPod:
			return ""
		default:
			m.Value, isBound = pattern, true
		}
	}
	if isBound {
		return expr.String()
	}
	return text
}

func (q *shownQuery) findPattern(m *labels.Matcher) (pattern string, isStandIn bool) {
	find := func(version string) selection {
		return q.sampler.newSelector(question{lane: q.lane, revision: version})(q.at)
	}
	switch {
	case m.Name == q.podLabel && q.versions[m.Value] != "":
		return find(q.versions[m.Value]).revision, true
	case m.Type != labels.MatchRegexp || m.Value != q.anyPod:
	case m.Name == q.podLabel:
		return find("").workload, true
	case m.Name == promql.NamespaceLabelOf(q.podLabel):
		return find("").namespace, true
	}
	return "", false
}
