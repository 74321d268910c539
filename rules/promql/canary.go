package promql

import (
	"fmt"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/rules"
)

// maxCanaryPause is how long a canary may have no request before it counts as promoted. It outlasts a scrape every minute.
const maxCanaryPause = rules.Duration(90 * time.Second)

// NewRuleScope is NewSeriesScope for a rule that can tell a canary's requests by a proxy's label.
func NewRuleScope(settings rules.RuleSettings) (SeriesScope, error) {
	scope, err := NewSeriesScope(settings.SeriesSelection)
	if err != nil || settings.Canary.Label == "" {
		return scope, err
	}
	scope.canaryLabel = settings.Canary.Label
	scope.canaryRequests, err = ParseSelector(settings.Canary.Requests)
	return scope, err
}

// marksCanary is false for other strategies, because a canary that is always there would hide their requests.
func (s SeriesScope) marksCanary(d rules.Deployment) bool {
	return s.canaryLabel != "" && d.Strategy == rules.StrategyCanary
}

// buildCanaryFilter gives the series without the label to the previous version while the canary has requests, and to the
// new one otherwise. A count has no label, so it matches just those series.
func (s SeriesScope) buildCanaryFilter(a ComparisonArm) string {
	operator := "unless"
	if a.isPreviousVersion {
		operator = "and"
	}
	canary := s.ofService(s.canaryRequests).withMatchers(labels.MustNewMatcher(labels.MatchNotRegexp, s.canaryLabel, "|-"))
	return fmt.Sprintf(" %s on (%s) count(%s unless %[4]s == %[4]s offset %s)", operator, quoteLabelIfNeeded(s.canaryLabel), canary, canary.withProbes(), maxCanaryPause)
}
