package routes

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eprocess"
)

// Context is what the test of the sum has found.
type Context struct {
	IsSuspicious bool
	// IsShared says that a control or a reference service is in trouble too.
	IsShared bool
	// IsExcused says that the sum leads to no rollback, so a part counts even if it doesn't stand out.
	IsExcused bool
	// IsDaily says that the service is worse at this time on most days.
	IsDaily bool
	// UsualRequests is how many a window had before the deployment.
	UsualRequests float64
}

// Finding is what the test of one part shows. Its EValue is weighted.
type Finding struct {
	eprocess.Finding
	Doubts    []guard.Doubt
	IsInDoubt bool
	Demand    guard.Demand

	split   *Split
	part    *part
	isWorse bool
}

// Findings returns one for each part that has had requests.
func (s *Split) Findings(c Context) (all []Finding) {
	if s.judgeConfig == nil || s.isRenamed() {
		return nil
	}
	var excess, requests float64
	all = make([]Finding, 0, len(s.parts))
	for _, p := range s.parts {
		if p.arms[0].all.Total == 0 {
			continue
		}
		f := Finding{split: s, part: p}
		if p.isAboveNull() {
			f.Finding = p.judge.Finding()
			c.IsShared = c.IsShared || slices.ContainsFunc(f.Controls, eprocess.ControlFinding.SharesTrouble)
		}
		all, excess, requests = append(all, f), excess+p.excess(), requests+p.counts(0).Total
	}
	for i := range all {
		if f := &all[i]; f.part.isAboveNull() {
			own := f.part.counts(0).Total
			f.weigh(c, standsOut(f.part.excess(), own, excess-f.part.excess(), requests-own+s.rest.counts(0).Total))
		}
	}
	return all
}

// standsOut is false for trouble of the whole service. That is for the sum to judge, which knows it better.
func standsOut(excess, requests, otherExcess, otherRequests float64) bool {
	return otherRequests > 0 && excess/requests >= 4*otherExcess/otherRequests
}

func (f *Finding) weigh(c Context, isLocal bool) {
	s, p := f.split, f.part
	hasNoComparison := f.HasNoUsableControl && len(p.judge.Config().Baselines) == 0
	if hasNoComparison || guard.TimeOfDay.Applies(c.IsDaily && f.isLikeYesterday()) {
		f.EValue = 0
		return
	}
	// In a shared outage, the control of one part among many is spared by chance.
	needed := 20.0
	if c.IsShared {
		needed = s.judgeConfig.RequiredEValue
	}
	isConfirmed := !f.HasNoUsableControl && !slices.ContainsFunc(f.Controls, func(c eprocess.ControlFinding) bool { return c.IsUsable && c.EValue < needed })
	if s.isHistogram() && !isConfirmed && s.isAddition(p) { // it has nothing to be slower than
		f.EValue = 0
		return
	}
	f.EValue *= s.partWeight()
	f.IsInDoubt = p.isStillFarWorse() || max(f.EValue, s.partWeight()*f.BaselineEValue) >= 2 && p.badStepShare >= 0.2
	f.isWorse = f.IsInDoubt || c.IsSuspicious || f.EValue >= 2
	if guard.ControlInTrouble.Applies(!isConfirmed && c.IsShared) {
		f.EValue, f.IsOnHold = 0, true
	}
	if !isLocal && !c.IsExcused && !f.isSlowBelowCutoff() {
		f.EValue = 0
	}
	f.Demand.Label = s.Label
	if isConfirmed {
		return
	}
	if p.usual == nil {
		f.Doubts = []guard.Doubt{{Name: guard.NoPast, Reason: f.Name() + " has no past to compare with."}}
		return
	}
	if f.isLikeYesterday() {
		f.Doubts = []guard.Doubt{{Name: guard.WeakSign, Reason: f.Name() + " did about as badly at this time yesterday."}}
	} else if f.isBelowCutoff() && !f.isSlowBelowCutoff() {
		f.Doubts = []guard.Doubt{{Name: guard.NoControl, Reason: f.Name() + " may still be as fast as the service's other routes, and no control confirms the change."}}
	}
	f.Demand.Window = picture.Level{Sum: p.counts(0).Bad, Count: p.counts(0).Total}
	f.Demand.UsualRequests, f.Demand.OrdinaryShare = c.UsualRequests*p.usual.trafficShare, p.baseline.NullShare
}

// isBelowCutoff reports whether slower routes have set the sum's cutoff, so that the sum can't see this part's trouble.
func (f Finding) isBelowCutoff() bool {
	return !isAtLeast(f.split.edges[f.part.edge], slices.Min(f.split.cutoffs))
}

// clearlySlowShare is ten times what a part's own tail has. Less may be the drift of one route among many.
const clearlySlowShare = 10 * (1 - tailQuantile)

func (f Finding) isSlowBelowCutoff() bool {
	return f.isBelowCutoff() && f.part.counts(0).BadShare() > clearlySlowShare
}

func (f Finding) isLikeYesterday() bool {
	return f.HasNoUsableControl && f.part.usual != nil && f.part.counts(0).BadShare() < 2*f.part.usual.shareYesterday
}

// SortWorstFirst orders findings for people.
func SortWorstFirst(all []Finding) {
	rank := func(f Finding) int {
		switch {
		case !f.isWorse:
			return 2
		case f.split.Label != "":
			return 1
		}
		return 0
	}
	slices.SortStableFunc(all, func(a, b Finding) int {
		return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(b.part.excess(), a.part.excess()))
	})
}

// MayBeSpike reports whether one part carries the excess, and may still recover as parts have before. The sum doesn't know the
// spikes of small routes, so it takes that of a large one for new. The findings are sorted.
func MayBeSpike(all []Finding) bool {
	worse := carriers(all)
	return len(worse) > 0 && worse[0].mayRecover() && (len(worse) == 1 || worse[0].part.excess() >= 4*worse[1].part.excess())
}

// mayRecover is true before the part's own proof too, which takes longer than the sum's.
func (f Finding) mayRecover() bool {
	beganLate := f.BadSteps > 0 && 2*f.BadSteps*f.split.EvaluationsPerStep < f.split.evaluations
	return f.MayBeBlip || f.HasNoUsableControl && beganLate && f.BadSteps <= f.part.baseline.MaxBlipSteps
}

// IsLikeProbe reports whether the part is called like a health check.
func (f Finding) IsLikeProbe() bool { return f.part.isLikeProbe }

// Onset returns when the part got worse.
func (f Finding) Onset() (time.Time, bool) {
	steps, ok := f.part.judge.OnsetStep()
	at, deployedAt := f.part.firstStepAt.Add(time.Duration(steps-1)*f.split.stepDuration()), f.split.DeployedAt
	if at.Before(deployedAt) {
		at = deployedAt
	}
	return at, ok
}

// Focus is on the part alone. In the sum, a small route's errors vanish among the others'.
func (f Finding) Focus() picture.Focus {
	focus := picture.Focus{Measure: f.split.measure(), Edge: f.split.edges[f.part.edge], Labels: f.part.labels, ComparesInstances: true}
	if f.split.Label == "" {
		focus.Route = f.part.name
	}
	return focus
}

// Narrow returns the evaluation with the part's counts instead of the sum's.
func (f Finding) Narrow(e rules.Evaluation) rules.Evaluation {
	p := f.part
	e.BadEvents, e.TotalEvents, e.Comparisons = p.counts(0).Bad, p.counts(0).Total, nil
	add := func(kind rules.ControlGroupKind, c eprocess.Counts, isAffected bool) {
		e.Comparisons = append(e.Comparisons, rules.ComparisonResult{
			ControlKind: kind, ControlBadEvents: c.Bad, ControlTotalEvents: c.Total, ControlLevelOrLimit: c.BadShare(), IsControlAffected: isAffected,
		})
	}
	for i, c := range f.Controls {
		if c.IsUsable {
			add(f.split.Controls[i], p.counts(1+i), c.IsAffected)
		}
	}
	if p.usual != nil {
		add(rules.ControlBeforeDeployment, p.usualCounts(), false)
	}
	return e
}
