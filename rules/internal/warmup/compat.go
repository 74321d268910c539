// Package warmup keeps the names that other programs reach through compare.Config.Starts. The default rules use package course.
package warmup

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/read"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// Habit is how a service's instances start.
type Habit = course.ColdStart

// Counter returns the query for a counter of an arm, summed by these labels.
type Counter func(arm promql.ComparisonArm, by []string) string

// Measure is one way in which events can be bad.
type Measure struct {
	Counter Counter
	// CountsGood says that Counter has the events that aren't bad.
	CountsGood bool
	// UsualMean is set if Counter is a sum of durations. That mean counts as course.MeanShare of bad events.
	UsualMean float64
}

// Source is what a rule counts.
type Source struct {
	Scope    promql.SeriesScope
	Settings *rules.RuleSettings
	Total    Counter
	Measures []Measure
	// IsPartial says that the rule also counts events that no instance does. Then no start is known to be clean.
	IsPartial bool
}

// SourceOf returns what the reader needs for one of the measures. Its counter becomes that of failed requests.
func SourceOf(s *Source, measure int) read.Source {
	arm := promql.ComparisonArm{SelectsAllVersions: true}
	source := read.NewSource(s.Settings, s.Scope)
	source.Requests, source.ReadsStarts = read.SelectorIn(s.Total(arm, nil)), true
	source.Failures = &read.Failures{Errors: read.SelectorIn(s.Measures[measure].Counter(arm, nil))}
	return source
}

// TallyOf reads the picture of SourceOf.
func TallyOf(m Measure) course.Counter {
	return func(c *picture.Counts) picture.Level {
		switch a := c.Answers; {
		case m.CountsGood:
			return course.Bounded(a.All-a.Failed, a.All)
		case m.UsualMean > 0:
			return course.Bounded(a.Failed*course.MeanShare/m.UsualMean, a.All)
		}
		return course.CountFailures(c)
	}
}

// Queries returns one query for all counters, by instance.
//
// Deprecated: A rule reads them by itself.
func (s *Source) Queries(arm promql.ComparisonArm) []rules.Query {
	by := slices.DeleteFunc([]string{"instance", "pod", s.Settings.SeriesSelection.VersionLabel}, func(name string) bool { return name == "" })
	expr := s.Total(arm, by)
	for i, m := range s.Measures {
		expr += fmt.Sprintf(` or label_replace(%s, "measure", "%d", "", "")`, m.Counter(arm, by), i)
	}
	queries := s.Scope.BuildQueriesFromTemplates(s.Settings.PrometheusName, arm.Deployment, expr)
	queries[0].IsOptional = true
	return queries
}

// Past reads how instances started in the week before a deployment.
type Past struct {
	// Err says why some starts are unknown.
	Err    error
	source *Source
	unread []*read.Reader // one for each measure
	starts []picture.FleetPast
}

// NewPast has read nothing yet.
//
// Deprecated: A rule reads it by itself.
func (s *Source) NewPast(d rules.Deployment) *Past {
	p := &Past{source: s}
	for i := range s.Measures {
		p.unread = append(p.unread, read.NewReader(SourceOf(s, i), d, time.Time{}))
	}
	return p
}

// NextRequest returns what to query next.
func (p *Past) NextRequest() (rules.BaselineRequest, bool) {
	if len(p.unread) == 0 {
		return rules.BaselineRequest{}, false
	}
	return p.unread[0].NextRequest()
}

// Learn takes the results of NextRequest, one query after the other.
func (p *Past) Learn(results []rules.QueryResult, excluded []rules.TimeRange) {
	request, _ := p.NextRequest()
	r := p.unread[0]
	r.Learn(slices.Collect(slices.Chunk(results, request.InstantCount())), picture.PeriodsOf(excluded))
	if _, hasMore := r.NextRequest(); !hasMore {
		past := r.TakePast()
		p.starts, p.unread = append(p.starts, past.Fleet), p.unread[1:]
		p.Err = cmp.Or(p.Err, past.AnswersErr, past.Fleet.StartsErr)
	}
}

// Habit takes the worst share that is usual for a measure.
func (p *Past) Habit(measure int, null float64) (h Habit) {
	if measure < len(p.starts) {
		h = course.LearnStart(course.EarlierStarts{Past: &picture.Past{Fleet: p.starts[measure]}, Counter: TallyOf(p.source.Measures[measure]), WarmShare: null}).Cold
	}
	h.IsClean = h.IsClean && !p.source.IsPartial
	return h
}
