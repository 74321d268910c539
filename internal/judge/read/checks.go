package read

import (
	"cmp"
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/counting"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// fallsToCheck is more than a deployment and one crash cause. From then on, the server is asked how often series fall.
const fallsToCheck = 3

// checks is what a step shows about whether the plan selects the right series. A wrong label would look like a service without errors.
type checks struct {
	examples                 []rules.Sample // of the version's requests
	hasFailures              bool           // a series of them
	answersErr, durationsErr error
}

func (s *stream) noteExample(in *intake, tr *track, one rules.Sample) {
	if s.isPast || s.Failures == nil || in.table.isSplit || tr.class.isProbe || !(tr.owner.place.groups | in.table.group).has(version) {
		return
	}
	if tr.class.widen(in.quantity)&failed != 0 {
		s.checks.hasFailures = true
	} else if in.quantity == requests && in.table.detail == bySeries && !s.checks.hasFailures {
		s.checks.examples = append(s.checks.examples, one)
	}
}

func (s *stream) checkFeeds() (feeds []feed) {
	if s.Failures != nil && s.layout.sizes[aboutAnswers].detail != bySeries {
		by := union(counting.HTTPStatusLabels(), s.Failures.Errors.LabelsWithRequiredValue())
		feeds = append(feeds, feed{topic: topic{subject: aboutFalls}, expr: s.Scope.SeriesOfArm(s.Requests, s.arm(version)).ExampleSeriesExpr(by), add: func(one rules.Sample) {
			s.checks.examples = append(s.checks.examples, one)
		}})
	}
	if s.layout.checksFalls {
		feeds = append(feeds, s.fallFeeds(func() *checks { return &s.checks })...)
	}
	return feeds
}

// fallFeeds find series that fall too often for a counter, also between two steps. A crash loop ends with its version, and
// scrapes fail while it lasts.
func (s *service) fallFeeds(found func() *checks) (feeds []feed) {
	const span, recently = 30 * time.Minute, 2 * time.Minute
	add := func(series selection, name string, keep func(error)) {
		expr := fmt.Sprintf("%s > %d and %s > 0 unless on (instance) %s > 2",
			series.over("resets", span), promql.MaxResetsInHalfAnHour, series.over("resets", recently), series.named("up").over("resets", span))
		expr = fmt.Sprintf("topk(%d, %s)", picture.MaxParts, aggregate("max", series.probes.names(), expr))
		feeds = append(feeds, feed{topic: topic{subject: aboutFalls}, expr: expr, add: func(one rules.Sample) {
			if ofUsers, _ := series.probes.bind(nil); ofUsers.match(one.Labels) {
				keep(counting.CheckIsCounter([]rules.Sample{{Value: -one.Value}}, name))
			}
		}})
	}
	if s.Requests != nil {
		add(s.all(s.Requests), s.Requests.MetricName(), func(err error) { found().answersErr = err })
	}
	if s.Histogram != nil {
		add(s.all(s.Histogram.Selector).part("_count"), "the histogram", func(err error) { found().durationsErr = err })
	}
	return feeds
}

func (s *stream) addChecks() {
	if s.isPast {
		return
	}
	v := &s.now.Version
	v.BucketsErr = cmp.Or(v.BucketsErr, s.checks.durationsErr)
	v.MeanErr = cmp.Or(v.MeanErr, s.checks.durationsErr)
	if s.Failures == nil {
		return
	}
	var failures rules.QueryResult
	if s.checks.hasFailures {
		failures.Samples = []rules.Sample{{}}
	}
	counters := counting.EventCounters{BadSelector: s.Failures.Errors, TotalSelector: s.Requests}
	v.FailuresErr = cmp.Or(v.FailuresErr, counters.CheckMetrics([]rules.QueryResult{failures, {}, {Samples: s.checks.examples}}), s.checks.answersErr)
}
