package compare

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/read"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/shift"
	"github.com/bakewatch/bakewatch/rules/internal/warmup"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// Another program may set Routes, Distribution or Starts beside its own BuildQueries. Those parts then come from a picture.

// NewStartsSource returns the Config.Starts for a pair whose part is bad.
//
// Deprecated: Build a rule with errorrate.Options instead.
func (c CounterPair) NewStartsSource(settings *rules.RuleSettings) *warmup.Source {
	counter := func(s *promql.Selector) warmup.Counter {
		return func(arm promql.ComparisonArm, by []string) string {
			return c.Scope.SeriesOfArm(s, arm).AggregatedExpr("sum", by...)
		}
	}
	return &warmup.Source{Scope: c.Scope, Settings: settings, Total: counter(c.Whole), Measures: []warmup.Measure{{Counter: counter(c.Part)}}}
}

func (c *Config) countsFailuresByRoute() bool { return c.judgesRoutes() && c.Routes.SumFailed != nil }

// sourceOfParts returns nil if the rule has none of them.
func (c *Config) sourceOfParts() *read.Source {
	if c.Routes == nil && c.Starts == nil && c.Distribution == nil {
		return nil
	}
	s := read.NewSource(&c.Settings, c.Scope)
	switch {
	case c.countsFailuresByRoute():
		failed := c.Routes.SumFailed(promql.SeriesScope{}, promql.ComparisonArm{SelectsAllVersions: true}, c.Settings.EvaluationInterval)
		s.Requests, s.Failures = c.Routes.Requests, &read.Failures{Errors: read.SelectorIn(failed.Template)}
	case c.Starts != nil && c.followsStarts():
		s = warmup.SourceOf(c.Starts, 0)
	}
	if c.judgesRoutes() && !c.countsFailuresByRoute() {
		s.Histogram = &read.Histogram{Selector: c.Routes.Requests, UnitsPerSecond: c.Routes.UnitsPerSecond}
	}
	if d := c.Distribution; d != nil {
		s.Histogram = shift.HistogramOf(&d.Source)
		if s.Selection.RouteLabels == nil {
			s.Selection.RouteLabels = slices.Concat(d.Groupings...)
		}
	}
	if s.Histogram != nil && c.Routes != nil && c.Routes.FixedCutoff > 0 {
		s.Histogram.Limits = []float64{c.Routes.FixedCutoff}
	}
	if s.Requests == nil && s.Histogram == nil || s.Failures != nil && s.Failures.Errors == nil {
		return nil
	}
	return &s
}

// partsReader reads that picture. Its queries follow those of the rule.
type partsReader struct {
	reader    *read.Alone // nil: there is nothing to read
	past      *picture.Past
	queries   []rules.Query
	isQueried bool
	step      *picture.Step // the last one
}

func (r *Rule) newPartsReader(d rules.Deployment) (p partsReader) {
	if s := r.source(d); s != nil {
		p.reader = read.NewAlone(*s, d)
	}
	return p
}

func (p *partsReader) nextRequest() (request rules.BaselineRequest, ok bool) {
	if p.reader == nil {
		return request, false
	}
	return p.reader.NextRequest()
}

func (p *partsReader) learn(results [][]rules.QueryResult, excluded []rules.TimeRange, done func(*picture.Past)) {
	p.reader.Learn(results, picture.PeriodsOf(excluded))
	if _, hasMore := p.reader.NextRequest(); !hasMore {
		p.queries = p.reader.FurtherQueries()
		markOptional(p.queries)
		p.past = p.reader.TakePast()
		done(p.past)
	}
}

func (p *partsReader) takePast() *picture.Past {
	past := cmp.Or(p.past, &picture.Past{})
	p.past = nil
	return past
}

func (p *partsReader) furtherQueries() []rules.Query {
	p.isQueried = len(p.queries) > 0
	return p.queries
}

// read also returns the results of the rule's own queries.
func (p *partsReader) read(at time.Time, got []rules.QueryResult) (*picture.Step, []rules.QueryResult) {
	if !p.isQueried {
		return &picture.Step{At: at}, got
	}
	own := got[:max(0, len(got)-len(p.queries))]
	if p.step == nil || at.After(p.step.At) {
		p.step = p.reader.Read(at, got[len(own):])
	}
	return p.step, own
}
