package promql

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/rules"
)

// With select.pods, queries have these placeholders. Their values are regular expressions,
// and a sampler that knows the cluster replaces them. Without one, the pods of 2.4.0 are named like 2.4.0-a.
const (
	PodsNamespace  = "pods_namespace"
	PodsOfWorkload = "pods_of_workload"
	PodsOfRevision = "pods_of_revision"
)

// These values only tell that sampler what is asked.
const (
	PodsRevision = "revision" // the announced name
	// PodsDueAt is when the revision was deployed, in RFC 3339. A control has none, because rules can do without its pods.
	PodsDueAt = "due_at"
)

func isPodPattern(value string) bool {
	return value == "$"+PodsNamespace || value == "$"+PodsOfWorkload || value == "$"+PodsOfRevision
}

// NamespaceLabelOf returns the label that scrapers write beside the one with the pod's name.
func NamespaceLabelOf(podLabel string) string {
	before, after, isUsual := strings.Cut(podLabel, "pod")
	switch {
	case !isUsual:
		return "namespace"
	case strings.HasPrefix(before, "k8s"): // OpenTelemetry
		return before + "namespace" + after
	}
	return before + "namespace"
}

// selectsPodsOf is false if the selector or select.match names the pods.
func (s SeriesScope) selectsPodsOf(selector *Selector) bool {
	return s.podLabel != "" && !selector.WithDefaultMatchers(s.labelMatchers...).OverridesDefaultMatcherFor(s.podLabel)
}

// ofWorkload needs the namespace, because the same template gives pods the same prefix in every one.
func (s SeriesScope) ofWorkload(selector *Selector) *Selector {
	if !s.selectsPodsOf(selector) {
		return selector
	}
	return selector.WithDefaultMatchers(labels.MustNewMatcher(labels.MatchRegexp, NamespaceLabelOf(s.podLabel), "$"+PodsNamespace),
		labels.MustNewMatcher(labels.MatchRegexp, s.podLabel, "$"+PodsOfWorkload))
}

// ofRevision selects the version's pods or, with !~, the workload's others.
func (s SeriesScope) ofRevision(selector *Selector, match labels.MatchType) *Selector {
	selector = s.ofService(selector).withMatchers(labels.MustNewMatcher(match, s.podLabel, "$"+PodsOfRevision))
	if match == labels.MatchRegexp {
		selector.matchers = slices.DeleteFunc(selector.matchers, func(m *labels.Matcher) bool { return m.Value == "$"+PodsOfWorkload })
	}
	return selector
}

func placeholderValuesWithPods(d rules.Deployment) map[string]string {
	values := maps.Clone(d.PlaceholderValues())
	values[PodsNamespace], values[PodsOfWorkload] = ".*", ".*"
	if d.Version != "" {
		values[PodsRevision], values[PodsOfRevision] = d.Version, regexp.QuoteMeta(d.Version)+"-[a-z0-9]+" // a negated class takes milliseconds to compile
	}
	if d.Version != "" && (d.Revision == "" || d.Revision == d.Version) {
		values[PodsDueAt] = d.OccurredAt.Format(time.RFC3339Nano)
	}
	return values
}
