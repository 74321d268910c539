package read

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

// Locator counts a rule's measure by instance, over the time that its trouble has lasted. That is read only near a breach.
func (r *Reader) Locator(current func() picture.Focus) rules.AffectedInstanceLocatorFuncs {
	return rules.AffectedInstanceLocatorFuncs{
		BuildQueries: func(_ rules.Deployment, span rules.Duration) []rules.Query {
			f := &focus{service: r.service, Focus: current()}
			if !f.ComparesInstances || !f.canSelectOthers() {
				return nil
			}
			queries := expand(f.newSpread(time.Duration(span)).queries)
			for i := range queries {
				queries[i].IsOptional = false
			}
			return queries
		},
		ReadResults: func(results []rules.QueryResult) (rules.InstanceEventCountsByVersion, error) {
			f := &focus{service: r.service, Focus: current()}
			return f.readSpread(f.newSpread(f.Interval), results)
		},
	}
}

// canSelectOthers is false if the selector of errors names the version. Then other versions would seem to have none.
func (f *focus) canSelectOthers() bool {
	if f.Measure != picture.Errors {
		return f.groups.has(others)
	}
	_, isFound := f.Scope.OtherVersionsArm(f.deployment, f.Requests, f.Failures.Errors)
	return isFound
}

// newSpread returns a stream whose one step has the sums by instance. They include instances that have just ended.
func (f *focus) newSpread(span time.Duration) *stream {
	s := &stream{service: f.service, reading: reading{quantities: requests | failed | timed | bucket}}
	subjects := []subject{aboutAnswers}
	if f.Measure.IsOfDurations() {
		subjects = []subject{aboutNative, aboutBuckets}
	}
	var feeds []feed
	for _, about := range subjects {
		for g := range (version | others).each {
			t := s.findTable(topic{subject: about, group: g}, summed)
			for _, m := range s.metricsOf(about) {
				if m.quantity == bucket && m.edge != 0 && !picture.IsSameEdge(m.edge, f.Edge) {
					continue
				}
				expr := aggregate("sum", withBucketLabels(m, []string{"instance"}), f.increaseOver(m, g, span))
				feeds = append(feeds, feed{topic: t.topic, expr: expr, isAlone: true, add: s.newIntake(t, m).add})
			}
		}
	}
	s.queries = f.join(feeds)
	return s
}

func (f *focus) increaseOver(m metric, g groups, span time.Duration) string {
	var increases []string
	var series selection
	for _, one := range splitUnions([]metric{m}) {
		series = f.series(one.selector, g).part(m.suffix)
		now := m.lastValue(series, maxGap)
		increases = append(increases, now+" - "+m.lastValue(series.ago(span), seriesMemory)+" >= 0 or "+now)
	}
	return series.filtered(strings.Join(increases, " or "))
}

// lastValue allows for Prometheus 2.42, whose last_over_time drops native histograms.
func (m metric) lastValue(series selection, span time.Duration) string {
	last := m.valueOf(series.over("last_over_time", span))
	if m.value == nil {
		return last
	}
	return "(" + last + " or " + m.valueOf(series.String()) + ")"
}

func (f *focus) readSpread(s *stream, results []rules.QueryResult) (all rules.InstanceEventCountsByVersion, err error) {
	if len(results) != len(s.queries) {
		return all, rules.NewQueryError(rules.QueryResultWrongType, "%d results for %d queries", len(results), len(s.queries))
	}
	s.count(f.deployment.OccurredAt, s.queries, results)
	for _, t := range s.tables {
		list := &all.NewVersion
		if t.group == others {
			list = &all.OtherVersions
		}
		for _, tr := range t.order {
			err = cmp.Or(err, tr.owner.err, tr.fill(&s.scratch, f.unitsPerSecond()))
			name := tr.owner.instance
			i, isNative := slices.BinarySearchFunc(*list, name, func(c rules.InstanceEventCounts, name string) int { return strings.Compare(c.Name, name) })
			if counts, isKnown := f.countBad(name, &s.scratch); isKnown && !isNative {
				*list = slices.Insert(*list, i, counts)
			}
		}
	}
	return all, err
}

func (f *focus) countBad(name string, c *picture.Counts) (_ rules.InstanceEventCounts, isKnown bool) {
	if !f.Measure.IsOfDurations() {
		return rules.InstanceEventCounts{Name: name, BadEvents: c.Answers.Failed, TotalEvents: c.Answers.All}, c.Answers.HasSeries
	}
	b := c.Durations.Buckets
	return rules.InstanceEventCounts{Name: name, BadEvents: max(0, b.SurelyAbove(f.Edge)), TotalEvents: b.Total()}, b.EdgeFrom(f.Edge) > 0
}
