package read

import (
	"cmp"
	"reflect"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// Source says what a rule wants in its picture. Each selector may be nil.
type Source struct {
	Prometheus  string
	Interval    time.Duration
	Selection   rules.SeriesSelection
	Scope       promql.SeriesScope // of Selection
	CanaryLabel string
	// MaxSampleAge is how old a sign of life may be; 0: it doesn't matter.
	MaxSampleAge time.Duration

	Requests, Rejected, Unavailable *promql.Selector
	Failures                        *Failures
	Histogram                       *Histogram
	// Counter says what Requests are, if not the service's. Only texts and the judge's rule need it.
	Counter picture.OwnCounter
	// FindsRejected asks to tell them by their status, if Rejected is nil.
	FindsRejected bool
	// CodeLabel is one more label that may have the status of Requests. See FindCodeLabel.
	CodeLabel string
	// Divides asks for splits by route, and by each label of By.
	Divides bool
	By      []string
	// DividesOthers is for a control, which needn't be of the previous version.
	DividesOthers bool

	// FollowsInstances asks for their restarts and downtimes.
	FollowsInstances bool
	Targets, Healthy *promql.Selector
	Proxies          []ProxyCounters
	Usage            *Usage

	Depth Depth
	// Lookback lengthens picture.Past.Recent.
	Lookback    time.Duration
	ReadsStarts bool
	// ReadsSeam asks for picture.Past.Seam.
	ReadsSeam bool
	// WeekNeeds get the last day, and return the measure of which they need a week by the minute, or 0.
	WeekNeeds []func(*picture.Past) picture.Measure

	Controls []rules.ControlGroupKind
	Related  []Related
}

// Depth is how much of the past is read.
type Depth uint8

// The depths.
const (
	NoPast Depth = iota
	RecentPast
	WholePast
)

// Failures selects the requests that failed. Only Errors is required.
type Failures struct {
	Errors, GRPC, AtCallers *promql.Selector
	// AreApart says that the counter of requests leaves Errors out, as that of completed jobs does.
	AreApart bool
	// Patience is how long a version may have no request and still count as serving.
	Patience time.Duration
	// IsForProbes says that any GRPC and AtCallers will do.
	IsForProbes bool
}

// Histogram is classic, native, or a summary.
type Histogram struct {
	Selector       *promql.Selector // without a suffix
	UnitsPerSecond float64          // 0: only its requests are counted
	// A native histogram is cut at Limits, in seconds, at its usual Quantiles, and at its median times Slowdown.
	Limits, Quantiles []float64
	Slowdown          float64
	// WrittenLimit is the max of one rule, which only texts and plots need.
	WrittenLimit float64
}

// ProxyCounters are read without the plan's [select].
type ProxyCounters struct{ Requests, Errors *promql.Selector }

// Usage asks for CPU, memory and handles.
type Usage struct {
	CPU, Memory    *promql.Selector // nil: a usual metric
	ContainersOnly bool
	Span           time.Duration // of rates
	Step           time.Duration // of picture.FleetPast.Youths
}

// Related is read beside a Source.
type Related struct {
	picture.Relation
	Source Source
}

// NewSource returns one that asks for nothing yet.
func NewSource(s *rules.RuleSettings, scope promql.SeriesScope) Source {
	return Source{
		Prometheus: s.PrometheusName, Interval: max(time.Second/10, time.Duration(s.EvaluationInterval)), Selection: s.SeriesSelection, Scope: scope,
		Depth: WholePast,
	}
}

// CanMerge reports whether one picture of a deployment can serve both.
func (s *Source) CanMerge(o *Source, d rules.Deployment) bool {
	hasSameSeries := s.Prometheus == o.Prometheus && reflect.DeepEqual(s.Selection, o.Selection) && s.canaryLabel(d) == o.canaryLabel(d)
	hasSameTimes := s.Interval == o.Interval && s.Depth == o.Depth && fits(s.MaxSampleAge, o.MaxSampleAge)
	hasSameCounters := fitsText(s.Requests, o.Requests) && fitsText(s.Rejected, o.Rejected) && fitsText(s.Unavailable, o.Unavailable)
	hasOneFleet := (!s.FollowsInstances || !o.FollowsInstances) && fits(s.Usage, o.Usage) && fitsText(s.Targets, o.Targets)
	for _, related := range o.Related {
		if i := s.findRelated(related.Relation); i >= 0 && !s.Related[i].Source.CanMerge(&related.Source, d) {
			return false
		}
	}
	return hasSameSeries && hasSameTimes && hasSameCounters && hasOneFleet && s.Failures.fits(o.Failures) && s.Histogram.fits(o.Histogram)
}

// Merge adds what another asks for. It changes nothing that s shares with its copies.
func (s *Source) Merge(o *Source) {
	s.MaxSampleAge = cmp.Or(s.MaxSampleAge, o.MaxSampleAge)
	s.Requests = cmp.Or(s.Requests, o.Requests)
	s.Rejected = cmp.Or(s.Rejected, o.Rejected)
	s.FindsRejected = s.FindsRejected || o.FindsRejected
	s.CodeLabel = cmp.Or(s.CodeLabel, o.CodeLabel)
	s.Unavailable = cmp.Or(s.Unavailable, o.Unavailable)
	if s.Failures == nil || s.Failures.IsForProbes {
		s.Failures = cmp.Or(o.Failures, s.Failures)
	}
	s.Histogram = s.Histogram.merge(o.Histogram)
	s.Divides, s.By = s.Divides || o.Divides, union(s.By, o.By)
	if o.FollowsInstances {
		s.FollowsInstances = true
		s.Healthy, s.Proxies = o.Healthy, o.Proxies
	}
	s.Targets = cmp.Or(s.Targets, o.Targets)
	s.Usage = cmp.Or(s.Usage, o.Usage)
	s.Lookback = max(s.Lookback, o.Lookback)
	s.ReadsStarts = s.ReadsStarts || o.ReadsStarts
	s.WeekNeeds = slices.Concat(s.WeekNeeds, o.WeekNeeds)
	s.Controls = union(s.Controls, o.Controls)
	s.Related = slices.Clone(s.Related)
	for _, related := range o.Related {
		if i := s.findRelated(related.Relation); i >= 0 {
			s.Related[i].Source.Merge(&related.Source)
		} else {
			s.Related = append(s.Related, related)
		}
	}
}

// CheckBindable returns an error if an arm lacks a value for a placeholder of the requests.
func (s *Source) CheckBindable(arm promql.ComparisonArm) error {
	selector, _ := s.Scope.SeriesOfArm(s.mainSelector(), arm).Parts()
	_, err := matchers(selector.Matchers()).bind(s.Scope.PlaceholderValues(arm.Deployment))
	return err
}

func (s *Source) findRelated(relation picture.Relation) int {
	return slices.IndexFunc(s.Related, func(r Related) bool { return r.Relation == relation })
}

// canaryLabel is "" for other strategies, because a canary that is always there would hide their requests.
func (s *Source) canaryLabel(d rules.Deployment) string {
	if d.Strategy != rules.StrategyCanary {
		return ""
	}
	return s.CanaryLabel
}

// ofControl has only what a control group is compared by.
func (s *Source) ofControl() Source {
	c := Source{
		Prometheus: s.Prometheus, Interval: s.Interval, Selection: s.Selection, Scope: s.Scope, CanaryLabel: s.CanaryLabel,
		Requests: s.Requests, Failures: s.Failures, Histogram: s.Histogram, Divides: s.Divides, By: s.By, Lookback: s.Lookback,
	}
	if s.Lookback > 0 {
		c.Depth = s.Depth
	}
	return c
}

func (f *Failures) areApart() bool { return f != nil && f.AreApart }

func (f *Failures) fits(o *Failures) bool {
	if f == nil || o == nil {
		return true
	}
	hasSameExtras := textOf(f.GRPC) == textOf(o.GRPC) && textOf(f.AtCallers) == textOf(o.AtCallers) && f.AreApart == o.AreApart
	return fitsText(f.Errors, o.Errors) && (hasSameExtras || f.IsForProbes || o.IsForProbes)
}

func (h *Histogram) fits(o *Histogram) bool {
	return h == nil || o == nil || fitsText(h.Selector, o.Selector) && fits(h.UnitsPerSecond, o.UnitsPerSecond) && fits(h.Slowdown, o.Slowdown)
}

func (h *Histogram) merge(o *Histogram) *Histogram {
	if h == nil || o == nil {
		return cmp.Or(h, o)
	}
	return &Histogram{
		Selector: h.Selector, UnitsPerSecond: cmp.Or(h.UnitsPerSecond, o.UnitsPerSecond),
		Limits: union(h.Limits, o.Limits), Quantiles: union(h.Quantiles, o.Quantiles), Slowdown: cmp.Or(h.Slowdown, o.Slowdown),
	}
}

// fits reports whether both are equal, or one isn't set.
func fits[T comparable](a, b T) bool { return cmp.Or(a, b) == cmp.Or(b, a) }

func fitsText(a, b *promql.Selector) bool { return fits(textOf(a), textOf(b)) }

func textOf(s *promql.Selector) string {
	if s == nil {
		return ""
	}
	return s.String()
}

func union[T cmp.Ordered](lists ...[]T) []T {
	all := slices.Concat(lists...)
	slices.Sort(all)
	return slices.Compact(all)
}
