// Package warmup follows the starts of instances: how bad and how long earlier ones were, and which instances are cold now.
//
// It reads counters as they are, summed by instance, which costs Prometheus far less than exact increases. Its counts only say
// where bad events come from, and are never evidence themselves.
//
// Start reading at Source, then past.go, habit.go and fleet.go.
package warmup

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eprocess"
	"github.com/bakewatch/bakewatch/rules/promql"
)

const (
	maxInstances = 2000
	// maxMeasures allows for two cutoffs and the mean.
	maxMeasures  = 3
	measureLabel = "measure"
)

var errTooMany = rules.NewQueryError(rules.QueryResultTooLarge, "there are more than %d instances", maxInstances)

// Counter returns the query for a counter of an arm, summed by these labels.
type Counter func(arm promql.ComparisonArm, by []string) string

// Measure is one way in which events can be bad.
type Measure struct {
	Counter Counter
	// CountsGood says that Counter has the events that aren't bad.
	CountsGood bool
	// UsualMean is set if Counter is a sum of durations. That mean counts as MeanShare of bad events.
	UsualMean float64
}

// MeanShare lets a mean be compared like a share, up to ten times the usual one.
const MeanShare = 0.1

// Source is what a rule counts.
type Source struct {
	Scope    promql.SeriesScope
	Settings *rules.RuleSettings
	Total    Counter
	Measures []Measure // up to three
	// IsPartial says that the rule also counts events that no instance does. Then no start is known to be clean.
	IsPartial bool
}

// labels tell instances apart. Behind a proxy's metrics, only the version does.
func (s *Source) labels() []string {
	names := []string{"instance", "pod"}
	if version := s.Settings.SeriesSelection.VersionLabel; version != "" && !slices.Contains(names, version) {
		return append(names, version)
	}
	return names
}

// Queries returns the one query that reads all counters.
func (s *Source) Queries(arm promql.ComparisonArm) []rules.Query {
	exprs := []string{s.Total(arm, s.labels())}
	for i, m := range s.Measures {
		exprs = append(exprs, fmt.Sprintf(`label_replace(%s, %q, "%d", "", "")`, m.Counter(arm, s.labels()), measureLabel, i))
	}
	return s.optionalQueries(arm, strings.Join(exprs, " or "))
}

func (s *Source) optionalQueries(arm promql.ComparisonArm, template string) []rules.Query {
	queries := s.Scope.BuildQueriesFromTemplates(s.Settings.PrometheusName, arm.Deployment, template)
	queries[0].IsOptional = true
	return queries
}

// reading is an instance's counters at one instant.
type reading struct {
	total  float64
	values [maxMeasures]float64
	has    [maxMeasures]bool
}

// counts has those of each measure.
type counts [maxMeasures]eprocess.Counts

func (c *counts) add(d counts) {
	for i := range c {
		c[i] = c[i].Plus(d[i])
	}
}

// read also returns the names in order, so that sums come out alike after a restart.
func (s *Source) read(result rules.QueryResult) (names []string, byName map[string]reading) {
	byName = map[string]reading{}
	for _, sample := range result.Samples {
		if sample.Value < 0 || math.IsNaN(sample.Value) || math.IsInf(sample.Value, 0) {
			continue
		}
		name := sample.Labels["instance"] + "\x00" + sample.Labels["pod"] + "\x00" + sample.Labels[s.Settings.SeriesSelection.VersionLabel]
		r := byName[name]
		if label := sample.Labels[measureLabel]; label == "" {
			r.total = sample.Value
		} else if i, err := strconv.Atoi(label); err == nil && i >= 0 && i < maxMeasures {
			r.values[i], r.has[i] = sample.Value, true
		}
		byName[name] = r
	}
	return slices.Sorted(maps.Keys(byName)), byName
}

// isResetSince is false if only a few series have expired.
func (r reading) isResetSince(last reading) bool { return r.total < last.total/2 }

// increase has no events for a measure whose counter is missing. A counter of errors may begin with the first one.
func (s *Source) increase(last, now reading) (c counts) {
	total := max(0, now.total-last.total)
	for i, m := range s.Measures {
		bad := now.values[i] - last.values[i]
		switch {
		case !now.has[i] && (m.CountsGood || m.UsualMean > 0):
			continue
		case m.CountsGood:
			bad = total - bad
		case m.UsualMean > 0:
			bad *= MeanShare / m.UsualMean
		}
		c[i] = eprocess.Counts{Total: total, Bad: min(total, max(0, bad))}
	}
	return c
}

// isAbove allows for two standard deviations.
func isAbove(c eprocess.Counts, share float64) bool {
	return c.Bad > share*c.Total+2*math.Sqrt(share*c.Total)+2
}
