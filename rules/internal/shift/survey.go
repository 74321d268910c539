package shift

import (
	"maps"
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// Source is a histogram or a summary of durations. All watches of a rule share it.
type Source struct {
	Scope          promql.SeriesScope
	Selector       *promql.Selector // without a suffix
	PrometheusName string
	UnitsPerSecond float64
	Groupings      [][]string // labels that tell routes apart; the first set with at most maxRoutes counts
	Quantile       float64    // where the tail begins
	Factor         float64    // the smallest slowdown that matters
}

const (
	maxRoutes = 500
	maxEdges  = 100
	row       = 5 * time.Minute
	day       = 24 * time.Hour
)

type stage uint8

// The requests of a survey, in order.
const (
	stageLayout stage = iota
	stageNativeQuantiles
	stageBucketsOfDay
	stageRoutes
	stageBucketsByRoute
	stageMeansOfWeek
	stageDone
)

// Survey learns what kind of histogram a service has, and what is usual in it.
type Survey struct {
	*Source
	service, environment string
	end                  time.Time
	stage                stage
	isForTailOnly        bool

	// IsNative is false for classic buckets, for ranges and for a summary.
	IsNative bool
	// TailEdge is the first edge at or above the quantile, in seconds; 0: there is none.
	TailEdge float64
	// IsBeyondBuckets says that most requests take longer than the last edge, so that there is no tail to count.
	IsBeyondBuckets bool

	hasRanges bool
	grouping  int
	edges     []float64 // finite, in seconds
	past
}

// NewSurvey starts the survey for a deployment. One for the tail only finds edges, and allows no Test.
func (s *Source) NewSurvey(d rules.Deployment, isForTailOnly bool) *Survey {
	return &Survey{Source: s, service: d.Service, environment: d.Environment, end: d.OccurredAt.Add(-rules.MaxDeployAnnouncementDelay), isForTailOnly: isForTailOnly}
}

// IsDone reports whether there are no more requests.
func (s *Survey) IsDone() bool { return s.stage == stageDone }

// EdgeFrom returns the first classic edge at or above the limit, or 0.
func (s *Survey) EdgeFrom(limit float64) float64 {
	if i, _ := slices.BinarySearch(s.edges, limit*(1-1e-9)); i < len(s.edges) && !s.IsNative && !s.hasRanges {
		return s.edges[i]
	}
	return 0
}

// routeLabels returns nil if routes aren't told apart.
func (s *Survey) routeLabels() []string {
	if s.grouping == len(s.Groupings) {
		return nil
	}
	return s.Groupings[s.grouping]
}

func (s *Survey) durationsOf(arm promql.ComparisonArm) promql.Durations {
	d := promql.Durations{Scope: s.Scope, Selector: s.Selector, Arm: arm, IsNative: s.IsNative}
	if s.IsNative {
		for _, edge := range s.edges {
			d.NativeEdges = append(d.NativeEdges, edge*s.UnitsPerSecond)
		}
	}
	return d
}

// Request returns what to query next. Long requests end at a round time, so that watches of one service share them. Only the first
// is required, so that the survey waits for a server that is away.
func (s *Survey) Request() rules.BaselineRequest {
	arm := promql.WholeServiceArm(rules.Deployment{Service: s.service, Environment: s.environment})
	d, to, span := s.durationsOf(arm), s.end.Truncate(2*row), row
	var templates []string
	switch s.stage {
	case stageLayout:
		to, templates = s.end.Truncate(time.Minute), []string{s.Scope.HistogramOfArm(s.Selector, arm).SeriesPerBucketExpr(), d.NativeSeriesExpr(day)}
	case stageNativeQuantiles:
		templates = []string{d.NativeQuantileExpr(s.Quantile, day), d.NativeQuantileExpr(0.5, day)}
	case stageBucketsOfDay:
		span, templates = day, []string{d.BucketsExpr(row, nil)}
	case stageRoutes:
		to, templates = s.end.Truncate(time.Minute), slices.Concat(d.CountAndSumExprs(day, s.routeLabels(), maxRoutes+1), d.CountAndSumExprs(row, s.routeLabels(), maxRoutes+1), []string{d.BucketsExpr(row, nil)})
	case stageBucketsByRoute:
		templates = []string{d.BucketsExpr(day, s.routeLabels())}
	default:
		span, templates = 7*day, d.CountAndSumExprs(row, nil, 0)
	}
	return rules.BaselineRequest{Queries: s.buildQueries(arm, templates, s.stage > stageLayout), From: to.Add(row - span), To: to, Step: row}
}

func (s *Source) buildQueries(arm promql.ComparisonArm, templates []string, isOptional bool) []rules.Query {
	queries := s.Scope.BuildQueriesFromTemplates(s.PrometheusName, arm.Deployment, templates...)
	for i := range queries {
		queries[i].IsOptional = isOptional
	}
	return queries
}

// answers are by query and instant.
type answers [][]rules.QueryResult

func (a answers) at(query, instant int) []rules.Sample {
	if query >= len(a) || instant >= len(a[query]) {
		return nil
	}
	return a[query][instant].Samples
}

// value is NaN unless there is exactly one sample.
func (a answers) value(query, instant int) float64 {
	if samples := a.at(query, instant); len(samples) == 1 {
		return samples[0].Value
	}
	return math.NaN()
}

// Learn takes the results of Request. Times at which bad versions were live aren't usual, but the starts of good ones are.
func (s *Survey) Learn(results [][]rules.QueryResult, excluded []rules.TimeRange) {
	for _, ofQuery := range results {
		if n := len(ofQuery); n > 0 && ofQuery[n-1].Err != nil {
			s.giveUp(ofQuery[n-1].Err)
			return
		}
	}
	a := answers(results)
	switch s.stage {
	case stageLayout:
		s.IsNative, s.edges = a.value(1, 0) > 0, s.findSharedEdges(a.at(0, 0))
	case stageNativeQuantiles:
		s.chooseNativeEdges(a.value(0, 0), a.value(1, 0))
	case stageBucketsOfDay:
		s.learnBuckets(a, s.usualInstants(excluded))
	case stageRoutes:
		if len(a.at(0, 0)) > maxRoutes && s.routeLabels() != nil {
			s.grouping++
			return // and ask again
		}
		s.learnRoutes(a)
	case stageBucketsByRoute:
		s.learnBucketsByRoute(a.at(0, 0))
	default:
		s.learnMeans(a, s.usualInstants(excluded))
	}
	s.stage++
	for !s.needsStage() {
		s.stage++
	}
}

// giveUp keeps what doesn't depend on the request that failed.
func (s *Survey) giveUp(err error) {
	switch reason := rules.DescribeQueryError(err); s.stage {
	case stageBucketsByRoute:
		s.stage, s.shareMargins, s.note = stageMeansOfWeek, nil, "The middle isn't judged. "+reason
	case stageMeansOfWeek:
		s.stage, s.note = stageDone, "The mean isn't judged. "+reason
	default:
		s.stage, s.past = stageDone, past{note: "The middle and the mean aren't judged. " + reason}
	}
}

func (s *Survey) needsStage() bool {
	switch s.stage {
	case stageNativeQuantiles:
		return s.IsNative
	case stageRoutes:
		return !s.isForTailOnly
	case stageBucketsByRoute:
		return len(s.routes) > 1 && s.hasMiddle()
	case stageMeansOfWeek:
		return s.whole.mean > 0
	default:
		return true
	}
}

func (s *Survey) usualInstants(excluded []rules.TimeRange) (instants []int) {
	request, bad := s.Request(), rules.PeriodsOfBadVersions(excluded)
	for i := range request.InstantCount() {
		if to := request.From.Add(time.Duration(i) * row); !(rules.TimeRange{From: to.Add(-row), To: to}).OverlapsAny(bad) {
			instants = append(instants, i)
		}
	}
	return instants
}

func (s *Survey) findSharedEdges(series []rules.Sample) []float64 {
	have := s.sumByEdge(series)
	return limitEdges(slices.DeleteFunc(slices.Sorted(maps.Keys(have)), func(edge float64) bool { return have[edge] != have[math.Inf(1)] }))
}

// limitEdges returns up to maxEdges of the finite ones, evenly spread.
func limitEdges(all []float64) (edges []float64) {
	for i := 0; i < len(all) && !math.IsInf(all[i], 1); i += 1 + (len(all)-1)/maxEdges {
		edges = append(edges, all[i])
	}
	return edges
}

// chooseNativeEdges takes a power of two for the tail, because native histograms keep that edge when their resolution changes.
func (s *Survey) chooseNativeEdges(tail, median float64) {
	roundUp := func(x, edgesPerDoubling float64) float64 {
		return math.Exp2(math.Ceil(edgesPerDoubling*math.Log2(x)) / edgesPerDoubling)
	}
	if s.edges = nil; tail > 0 && isAmount(tail) {
		s.TailEdge = roundUp(tail, 1) / s.UnitsPerSecond
	}
	if median > 0 && isAmount(median) {
		usual := roundUp(median, 2) / s.UnitsPerSecond
		s.edges = []float64{usual, roundUp(s.slowerThan(usual)*s.UnitsPerSecond, 2) / s.UnitsPerSecond}
	}
}

// minSlowdown in seconds is too little for users to notice, whatever factor it is.
const minSlowdown = 0.005

func (s *Source) slowerThan(seconds float64) float64 {
	return max(seconds*s.Factor, seconds+minSlowdown)
}
