package read

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// service is what stays the same for all queries about one deployment.
type service struct {
	Source
	deployment rules.Deployment
	// groups are those that can be told apart.
	groups groups
	// shift is how long ago a control group is read.
	shift time.Duration
	// ownerLabels tell instances and versions apart.
	ownerLabels []string
	// labelsTell says that labels show which processes are those of the deployment.
	labelsTell bool
	layout     layout
	// isFixed says that the queries of the present must not change.
	isFixed bool
}

func newService(source Source, d rules.Deployment) *service {
	s := &service{Source: source, deployment: d, groups: whole | version}
	main := s.mainSelector()
	if _, missing := s.Scope.PreviousVersionOrSlotArm(d, main); missing == "" && !s.namesVersion() {
		s.groups |= previous
	}
	if _, isFound := s.Scope.OtherVersionsArm(d, main); isFound {
		s.groups |= others
	}
	s.labelsTell = s.Scope.SelectsNewVersionOnly(main) && !d.ShouldWatchAgain && d.Version != d.PreviousVersion
	s.ownerLabels = s.findOwnerLabels()
	s.layout = newLayout(&source)
	return s
}

// mainSelector is that of the first metric which the source has.
func (s *Source) mainSelector() *promql.Selector {
	if s.Requests == nil && s.Histogram != nil {
		return s.Histogram.Selector
	}
	return cmp.Or(s.Requests, s.Targets, s.Healthy)
}

// namesVersion is true for a matcher such as job="shop-$version". Then other versions need queries of their own.
func (s *service) namesVersion() bool {
	return slices.ContainsFunc(s.all(s.mainSelector()).matchers, func(m *labels.Matcher) bool {
		return strings.Contains(m.Value, "$version") || strings.Contains(m.Value, "$slot")
	})
}

func (s *service) findOwnerLabels() []string {
	names := append([]string{"instance", "pod", s.Selection.VersionLabel, s.canaryLabel(s.deployment)}, s.memberLabels()...)
	for _, slot := range s.Selection.SlotMatchers {
		names = slices.AppendSeq(names, maps.Keys(slot))
	}
	selectors := []*promql.Selector{s.mainSelector()}
	if s.Histogram != nil {
		selectors = append(selectors, s.Histogram.Selector)
	}
	for _, selector := range selectors {
		names = append(names, s.narrowing(selector, version).names()...)
	}
	return slices.DeleteFunc(union(names), func(name string) bool { return name == "" })
}

// arm returns how package promql selects one group.
func (s *service) arm(g groups) promql.ComparisonArm {
	arm := promql.DeployedVersionArm(s.deployment)
	switch g {
	case previous:
		arm, _ = s.Scope.PreviousVersionOrSlotArm(s.deployment, s.mainSelector())
	case others:
		arm.SelectsOtherVersionsOnly = true
	default:
	}
	return arm
}

// values returns those of the placeholders in a query about one group.
func (s *service) values(g groups) map[string]string {
	return s.Scope.PlaceholderValues(s.arm(g).Deployment)
}

// all selects the series of all versions, with probes.
func (s *service) all(selector *promql.Selector) selection { return s.of(selector, whole) }

// of lets the server select the series of one group.
func (s *service) of(selector *promql.Selector, g groups) selection {
	var series promql.Series
	if g == whole {
		series, _ = s.Scope.SeriesOfAllVersions(selector)
	} else {
		series = s.Scope.SeriesOfArm(selector, s.arm(g))
	}
	scoped, filter := series.Parts()
	return selection{metric: scoped.MetricName(), matchers: scoped.Matchers(), probes: s.probesOf(selector), filter: filter, offset: s.shift}
}

// narrowing returns the matchers that a group has beyond those of all versions.
func (s *service) narrowing(selector *promql.Selector, g groups) matchers {
	return s.of(selector, g).matchers.without(s.all(selector).matchers)
}

// surelyBefore is rounded, so that deployments of the same minute share their requests.
func (s *service) surelyBefore() time.Time {
	return floor(s.deployment.OccurredAt.Add(-rules.MaxDeployAnnouncementDelay), time.Minute)
}

// floor rounds down to a multiple of the step since 1970, as query frontends do.
func floor(t time.Time, step time.Duration) time.Time {
	return t.Add(-time.Duration(t.UnixNano() % int64(step))).UTC()
}
