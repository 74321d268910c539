package compare

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/counting"
	"github.com/bakewatch/bakewatch/rules/eprocess"
)

// ReferenceRule is the rule that counts the events of a reference service.
type ReferenceRule struct {
	Service       string
	Rule          rules.Rule // of the same kind, and built with the interval and the Prometheus of the rule that uses it
	MissingReason string     // why there is no rule; empty: there is one
}

// WithReferenceServices returns a copy of the rule that doesn't blame a version for what these services suffer from too. It
// returns an error for rates, wanted events and required improvements, of which other services say little.
func (r *Rule) WithReferenceServices(references []ReferenceRule) (*Rule, error) {
	switch c := r.config; {
	case len(references) == 0:
	case c.FewerIsWorse, c.Rate != nil:
		return nil, fmt.Errorf("reference services cannot be used for %s", c.CountedEventsNoun)
	case c.requiresImprovement():
		return nil, fmt.Errorf("reference services cannot be used for %s with better_by", c.CountedEventsNoun)
	}
	borrowing := *r
	borrowing.referenceRules = references
	return &borrowing, nil
}

// referenceService follows another service, to compare it with its own history.
type referenceService struct {
	eprocess.ReferenceService
	name            string
	history         historyLoader
	queries         []rules.Query // empty if the rule has a picture
	reader          countReader
	startFilter     counting.CountsSinceDeploymentFilter
	unusablePeriods rules.UnusableReferencePeriods
	unusableReason  string // for the whole watch
	lastSkipReason  string // why the last evaluation didn't count
}

func (r *Rule) newReferenceServices(d rules.Deployment) (services []*referenceService) {
	for _, reference := range r.referenceRules {
		s := &referenceService{name: reference.Service}
		services = append(services, s)
		rule, isComparison := reference.Rule.(*Rule)
		if reference.MissingReason != "" || !isComparison {
			s.unusableReason = cmp.Or(reference.MissingReason, "Its rule compares nothing.")
			continue
		}
		of := rules.Deployment{Service: s.name, Environment: d.Environment, OccurredAt: d.OccurredAt}
		s.history = newHistoryLoader(&rule.config, of)
		s.startFilter = counting.CountsSinceDeploymentFilter{DeployedAt: d.OccurredAt, EvaluationInterval: rule.config.evaluationInterval()}
		if s.unusableReason = rule.config.describeUnboundPlaceholder(s.history.wholeServiceArm()); s.unusableReason == "" {
			s.queries = rule.config.evaluationQueries(s.history.wholeServiceArm())
			markOptional(s.queries)
		}
	}
	return services
}

func markOptional(queries []rules.Query) {
	for i := range queries {
		queries[i].IsOptional = true
	}
}

func (s *referenceService) isLearning() bool {
	return len(s.queries) > 0 && s.unusableReason == "" && !s.history.isComplete()
}

// learnHistory gives the service up if a query failed at every instant.
func (s *referenceService) learnHistory(results [][]rules.QueryResult) {
	for _, ofQuery := range results {
		if !slices.ContainsFunc(ofQuery, func(r rules.QueryResult) bool { return r.Err == nil }) {
			if s.unusableReason = "Its history was not read."; len(ofQuery) > 0 {
				s.unusableReason += " " + rules.DescribeQueryError(ofQuery[0].Err)
			}
			s.history = historyLoader{}
			return
		}
	}
	s.history.LearnBaseline(results, s.unusablePeriods.BadVersionPeriods)
}

func (s *referenceService) learnPast(past *picture.Past) {
	switch {
	case s.unusableReason != "":
	case past == nil:
		s.unusableReason = "Its history was not read."
	case past.Err(s.history.config.measure()) != nil:
		s.unusableReason = "Its history was not read. " + rules.DescribeQueryError(past.Err(s.history.config.measure()))
	default:
		s.history.learnPast(past, s.unusablePeriods.BadVersionPeriods)
	}
}

func (s *referenceService) estimateBaseline() {
	if s.unusableReason != "" {
		return
	}
	var ok bool
	if s.Baseline, ok = s.history.estimateBaselineAndFreeRows(); !ok {
		s.unusableReason = s.history.missingReason
	}
}

// addResults returns the counts of one evaluation. They are missing if they say nothing about other services.
func (s *referenceService) addResults(at time.Time, of events) eprocess.Counts {
	if s.lastSkipReason = s.unusableReason; s.unusableReason != "" {
		return eprocess.MissingCounts
	}
	counts, err := s.reader.readCounts(s.history.config, of, s.history.cutoff)
	switch isFirstAfterGap := s.startFilter.UpdateAndCheckFirstAfterGap(at, err == nil); {
	case (rules.TimeRange{From: at.Add(-s.startFilter.EvaluationInterval), To: at}).OverlapsAny(s.unusablePeriods.PeriodsAffectedByOwnDeployments):
		counts, s.lastSkipReason = eprocess.MissingCounts, "Its last deployment has not passed."
	case err != nil:
		s.lastSkipReason = rules.DescribeQueryError(err)
	case isFirstAfterGap:
		counts, s.lastSkipReason = eprocess.MissingCounts, "This is its first data after a gap."
	}
	s.RecentCounts = lastItems(append(s.RecentCounts, counts), eprocess.ReferenceWindowLength)
	return counts
}

// updateSharedIncrease takes the version's latest counts, and returns by which share the reference services are worse now.
func (e *evidence) updateSharedIncrease(version eprocess.Counts) float64 {
	if len(e.referenceServices) == 0 {
		return 0
	}
	e.recentVersionCounts = lastItems(append(e.recentVersionCounts, version), eprocess.ReferenceWindowLength)
	services := make([]eprocess.ReferenceService, len(e.referenceServices))
	for i, s := range e.referenceServices {
		services[i] = s.ReferenceService
	}
	increase, ok := eprocess.EstimateSharedIncrease(e.recentVersionCounts, services...)
	if !ok {
		for _, s := range e.referenceServices {
			s.lastSkipReason = cmp.Or(s.lastSkipReason, "It has too little traffic.")
		}
	}
	return increase
}

// ReferenceServices implements rules.EvidenceWithReferenceServices.
func (e *evidence) ReferenceServices() (names []string) {
	for _, s := range e.referenceServices {
		names = append(names, s.name)
	}
	return names
}

// SetUnusableReferencePeriods implements rules.EvidenceWithReferenceServices.
func (e *evidence) SetUnusableReferencePeriods(service string, periods rules.UnusableReferencePeriods) {
	for _, s := range e.referenceServices {
		if s.name == service {
			s.unusablePeriods = periods
		}
	}
}

// listReferenceObservations returns what the reference services show in the window, if they are used.
func (e *evidence) listReferenceObservations(f eprocess.Finding) (all []rules.ReferenceObservation) {
	if !f.UsesReferenceServices {
		return nil
	}
	const minStandardErrors = 3
	isOnlyLimitBroken := f.LimitEValue >= e.requiredEValue() && f.BaselineEValue < e.requiredEValue()
	version := e.windowCountsOfArm(versionArmIndex)
	for i, s := range e.referenceServices {
		counts := e.windowCountsOfArm(firstControlArmIndex + len(e.controls) + i)
		o := rules.ReferenceObservation{Service: s.name, BadEvents: counts.Bad, TotalEvents: counts.Total, UsualBadShare: s.Baseline.UsualShare, NotComparedReason: s.lastSkipReason}
		if excess, variance := s.Baseline.ExcessBadEvents(counts); s.lastSkipReason == "" && excess > minStandardErrors*math.Sqrt(variance) {
			o.IncreaseAboveNormal = excess / counts.Total
			o.ExplainsBreach = isOnlyLimitBroken && version.Total > 0 && 2*o.IncreaseAboveNormal >= version.BadShare()-e.shownNullShare
		}
		all = append(all, o)
	}
	return all
}
