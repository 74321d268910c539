// Package servicehealth tells which services got worse, with one query for all of them. It needs neither
// a deployment nor a watch, only the services' plans.
//
// Start reading at NewComparison.
package servicehealth

import (
	"cmp"
	"encoding/json"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/read"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/errorrate"
	"github.com/bakewatch/bakewatch/rules/internal/instances"
	"github.com/bakewatch/bakewatch/rules/latency"
)

// Comparison compares services with how they were before some trouble began.
type Comparison struct {
	// Queries has one query for each Prometheus server, or several if it would be too long.
	Queries []rules.Query
	reader  read.Neighbors
}

// ComparedPeriods says which times are compared.
type ComparedPeriods struct {
	// TroubleAge is how long ago the trouble began.
	TroubleAge time.Duration
	// MinRecentDuration is the least time that counts as now. Each service's last 8 evaluations count in any case.
	MinRecentDuration time.Duration
}

// maxComparedServices keeps the query cheap. Of more services, every n-th is compared: an outage
// that many of them share shows in these as well.
const maxComparedServices = 50

// NewComparison compares the services of these plans, which all cover the environment. A plan without an
// error rate or latency rule can't be compared.
func NewComparison(plans []rules.Plan, environment string, p ComparedPeriods) Comparison {
	reader := read.Neighbors{TroubleAge: p.TroubleAge, MinSpan: p.MinRecentDuration}
	for _, plan := range selectEvenlySpacedPlans(plans) {
		for _, source := range SourcesOf(plan, environment) {
			reader.Add(source)
		}
	}
	return Comparison{Queries: reader.Queries, reader: reader}
}

func selectEvenlySpacedPlans(plans []rules.Plan) (some []rules.Plan) {
	for i := range min(len(plans), maxComparedServices) {
		some = append(some, plans[i*len(plans)/min(len(plans), maxComparedServices)])
	}
	return some
}

// SourcesOf returns what the plan's first rule of each compared kind measures.
func SourcesOf(plan rules.Plan, environment string) (all []*read.NeighborSource) {
	seen := map[string]bool{}
	for _, spec := range plan.WithoutGuesses().Rules {
		if seen[spec.Kind] || !IsComparedRuleKind(spec.Kind) || read.CountsBesideService(plan, spec) {
			continue
		}
		measure, errOptions := measureOf(spec)
		source, err := read.NewNeighborSource(&plan, spec, environment, measure)
		if errOptions == nil && err == nil { // its own watch reports what is wrong with a rule
			seen[spec.Kind] = true
			all = append(all, source)
		}
	}
	return all
}

// IsComparedRuleKind reports whether NewComparison reads the options of such rules.
func IsComparedRuleKind(kind string) bool {
	return kind == errorrate.NewRuleKind().Name || kind == latency.NewRuleKind().Name || kind == rules.KindInstances
}

func measureOf(spec rules.RuleSpec) (read.NeighborMeasure, error) {
	switch spec.Kind {
	case rules.KindInstances:
		var o instances.Options
		err := json.Unmarshal(spec.Options, &o)
		return read.NeighborMeasure{Measure: picture.InstancesUp, Total: cmp.Or(o.Targets, o.Healthy)}, err
	case latency.NewRuleKind().Name:
		var o latency.Options
		err := json.Unmarshal(spec.Options, &o)
		return read.NeighborMeasure{Measure: picture.MeanDuration, Total: o.HistogramSelector, UnitsPerSecond: o.HistogramUnitsPerSecond()}, err
	}
	var o errorrate.Options
	err := json.Unmarshal(spec.Options, &o)
	return read.NeighborMeasure{Measure: picture.Errors, Total: o.RequestsSelector, Errors: o.ErrorsSelector, GRPC: o.GRPCErrors, AtCallers: o.CallerErrors, AreErrorsApart: o.RequestsExcludeErrors}, err
}
