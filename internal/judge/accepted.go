package judge

import (
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/ceiling"
	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// FollowAcceptances tells the rules what people have accepted, by rule.
func (p *Plan) FollowAcceptances(accepted map[string]ceiling.List) { p.accepted = accepted }

// routeDropper is a rule that makes one claim, so it must pass over an accepted one by itself.
type routeDropper interface{ AcceptLostRoutes(ceiling.List) }

func (r *Rule) follow(accepted ceiling.List) {
	r.accepted = accepted
	if dropper, is := As[routeDropper](r); is {
		dropper.AcceptLostRoutes(accepted)
	}
}

// listFigures returns nil for what no one can accept: a written limit, and a version that crashes or does no work.
func (j judged) listFigures() ceiling.Figures {
	r, c := j.rule, j.rule.Case
	limit, isComparison := As[interface{ IsLimitInQuestion() bool }](r)
	hasMarginAsLimit := r.Kind == rules.KindResources || isComparison && !r.hasTest
	switch {
	case r.wantsImprovement, r.ReadsReports(), r.judgesInstances(), j.Sign.MeansNoWork(), j.MeasuredValue == nil:
		return nil
	case isComparison && limit.IsLimitInQuestion():
		return nil
	case r.JudgesRequests() && r.Group != nil:
		isOfTenant := c != nil && c.Demand.Label != "" // the course doesn't follow those
		if isOverLimit(*j.Evaluation) || isOfTenant {
			return nil
		}
		return r.Group.book.ListFigures(!r.readsDurations)
	case c == nil, j.Limit != nil && !hasMarginAsLimit:
		return nil
	}
	f := ceiling.Figure{Now: *j.MeasuredValue, Unit: quantity.Unit(j.Unit)}
	switch shown := slices.IndexFunc(j.Figures, func(f rules.Figure) bool { return f.IsSubject }); {
	case r.Kind == rules.KindWork:
		f.Route, f.Now, f.Unit = c.Part, c.Now.Mean(), quantity.UnitRatio
	case shown >= 0:
		f.Title, f.Now, f.Unit = j.Figures[shown].Title, j.Figures[shown].Value, quantity.Unit(j.Figures[shown].Unit)
	default:
		f.IsFloor = j.IsLimitMinimum || slices.ContainsFunc(j.Comparisons, func(with rules.ComparisonResult) bool { return with.ControlLevelOrLimit > f.Now })
	}
	f.Sure = f.Now
	if f.Now < 0 || f.Now >= float64(rules.CurveInfinity) {
		return nil
	}
	return ceiling.Figures{f}
}

// weighAccepted is instead of chooseGravestClaim for a rule whose finding people have accepted. It reports whether there is one.
func (j judged) weighAccepted(release course.Release) bool {
	r := j.rule
	isInDoubt := j.Verdict == rules.VerdictInconclusive && r.doubtsVersion()
	if len(r.accepted) == 0 || r.Case == nil && !isInDoubt {
		return false
	}
	figures := j.listFigures()
	ceilings := r.accepted.InUse(figures)
	if len(ceilings) == 0 {
		return false
	}
	excesses := ceilings.FindExcesses(figures)
	if len(excesses) == 0 {
		r.acceptedAt = j.EvaluatedInstant
	}
	isGauge := !r.JudgesRequests()
	switch {
	case len(excesses) == 0, isGauge && mayBeBlip(j.EvaluatedInstant.Sub(r.acceptedAt), release):
		guard.WithdrawAccepted(j.Evaluation, ceilings)
		r.Case, r.troubledAt = nil, time.Time{}
		return true
	case r.Case == nil:
		return false
	case isGauge:
		j.Reason += fmt.Sprintf(" It was accepted only %s.", ceilings)
		return false
	}
	breach, underlying := *j.Evaluation, r.Case.Underlying
	for i, excess := range excesses[:min(len(excesses), maxClaims)] {
		e := breach
		c := r.newCase(release, r.breachOfExcess(excess, e))
		c.Underlying = underlying
		guard.Weigh(c).ApplyToExcess(&e, ceilings)
		if i == 0 || isGraver(&e, j.Evaluation) {
			r.Case, *j.Evaluation = c, e
		}
	}
	return true
}

// breachOfExcess takes the accepted level for usual, so that the guards see when the rest began and who else has it.
func (r *Rule) breachOfExcess(excess ceiling.Excess, e rules.Evaluation) guard.Breach {
	focus := picture.Focus{Measure: picture.Errors, Route: excess.Route, Edge: excess.Edge}
	if excess.Edge > 0 {
		focus.Measure = picture.SlowRequests
	} else if r.readsDurations {
		focus.Measure = picture.MeanDuration
	}
	usual := rules.ComparisonResult{ControlKind: rules.ControlBeforeDeployment, ControlLevelOrLimit: excess.Expected}
	counts := rules.Evaluation{EvaluatedInstant: e.EvaluatedInstant, Comparisons: []rules.ComparisonResult{usual}}
	return guard.Breach{Evaluation: e, Part: excess.Route, Counts: counts, Focus: focus}
}

// proposeAcceptance offers none for grave harm, which would page anyway.
func (j judged) proposeAcceptance() {
	c := j.rule.Case
	if j.Verdict != rules.VerdictBreached || c == nil || guard.HasEnded(j.Reasoning) {
		return
	}
	figures := j.listFigures()
	isGrave := func(f ceiling.Figure) bool {
		return c.Measure == picture.Errors && !c.Counter.IsSet() && f.Route == "" && f.Now >= guard.GraveShare
	}
	if !slices.ContainsFunc(figures, isGrave) {
		j.Acceptable, j.Accepted = figures.Propose(), j.rule.accepted
	}
}
