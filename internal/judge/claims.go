package judge

import (
	"cmp"
	"slices"

	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/panics"
	"github.com/bakewatch/bakewatch/rules"
)

// maxClaims of one rule meet the guards at an instant, so that a thousand routes stay cheap.
const maxClaims = 32

// chooseGravestClaim lets the claims of a breach meet the guards, and keeps the one that allows most. So one excuse never
// clears a whole rule.
func (s signs) chooseGravestClaim(j judged) {
	defer panics.Recover(j.leaveCauseUnknown)
	first, breach := j.rule.Case, *j.Evaluation
	ofFirst := guard.Weigh(first)
	ofFirst.ApplyTo(j.Evaluation)
	claimant, hasMore := j.rule.judge.(guard.Claimant)
	if !hasMore || len(ofFirst.Limits) == 0 {
		return
	}
	count := 0
	for f := range claimant.OtherBreaches(breach) {
		count++
		if count == maxClaims {
			withholdPass(j.Evaluation)
			return
		}
		c := j.rule.newCase(first.Release, f)
		c.Underlying, c.Loss = first.Underlying, first.Loss
		shareControl(c, first.Control)
		sparesControl := c.Control.Result == control.Fine && first.Control.Result == control.AsBad && !first.Control.MayBeCold
		hasOwnCause := (sparesControl || c.IsOtherTroubleThan(first)) && !j.rule.Group.mayBeOfFewInstances(c)
		if !hasOwnCause && !ofFirst.IsOnlyOfClaim() { // the first one's excuse covers it
			continue
		}
		s.limitByPlanAndData(judged{j.rule, &f.Evaluation})
		guard.Weigh(c).ApplyTo(&f.Evaluation)
		if isGraver(&f.Evaluation, j.Evaluation) {
			f.Evaluation.Control = j.Control
			j.rule.Case, *j.Evaluation = c, f.Evaluation
		}
	}
}

// weighMax lets the value over a written limit's window claim too, if the rule's tests allow less than that.
func (s signs) weighMax(j judged, release course.Release) {
	claimant, hasMax := j.rule.judge.(guard.MaxClaimant)
	isBehind := j.MaxPower == rules.PowerNone
	if !hasMax || isBehind || j.Verdict == rules.VerdictBlind || j.Verdict == rules.VerdictNoData {
		return
	}
	f, exists := claimant.BreachOfMax(*j.Evaluation)
	if !exists {
		return
	}
	defer panics.Recover(j.leaveCauseUnknown)
	c := j.rule.newCase(release, f)
	c.Underlying = slices.Concat(s.casesOfPods(), s.casesOfInstances(release))
	s.limitByPlanAndData(judged{j.rule, &f.Evaluation})
	guard.Weigh(c).ApplyTo(&f.Evaluation)
	switch isBreached := j.Verdict == rules.VerdictBreached; {
	case isBreached && !isGraver(&f.Evaluation, j.Evaluation):
	case f.Evaluation.Verdict != rules.VerdictHealthy:
		j.rule.Case, *j.Evaluation = c, f.Evaluation
	case j.Sign == "":
		j.Sign, j.Reason = rules.SignRemark, f.Evaluation.Reason
	}
}

// addFinalFailures tells a claim about retries how many attempts fail for good. Those are no successes either.
func (s signs) addFinalFailures() {
	i := slices.IndexFunc(s, func(j judged) bool { return j.rule.Kind == "error-rate" && j.rule.counter == picture.OwnCounter{} })
	for _, j := range s {
		if c := j.rule.Case; i >= 0 && c != nil && c.Counter.AreRetries {
			var usual guard.Case
			addComparisons(&usual, s[i].Comparisons)
			c.Loss.FinalFailures, c.Loss.UsualFinalFailures = picture.Level{Sum: s[i].BadEvents, Count: s[i].TotalEvents}.Mean(), usual.Usual
		}
	}
}

func withholdPass(e *rules.Evaluation) {
	if e.Verdict == rules.VerdictHealthy {
		e.Verdict, e.BakeEndVerdictIfInconclusive, e.Sign = rules.VerdictInconclusive, rules.VerdictInconclusive, rules.SignDoubt
		e.Reason += " Too many routes are worse to weigh each one."
	}
}

// isGraver compares evaluations that have met the guards.
func isGraver(a, b *rules.Evaluation) bool {
	switch {
	case a.Verdict != rules.VerdictBreached:
		return a.Verdict == rules.VerdictInconclusive && b.Verdict == rules.VerdictHealthy
	case b.Verdict != rules.VerdictBreached:
		return true
	}
	return min(a.MaxPower, a.MaxPowerByCause()) > min(b.MaxPower, b.MaxPowerByCause())
}

// breachOf returns what an evaluation rests on. Any rule has this one.
func (r *Rule) breachOf(e rules.Evaluation) guard.Breach {
	f := guard.Breach{Evaluation: e, Since: r.OwnOnset()}
	f.Part, f.Counts = r.LeadingPart(e)
	f.Witness, _ = As[guard.Witness](r)
	if r.judge != nil {
		f.Focus = r.judge.Focus()
	}
	return f
}

// mayBeOfFewInstances is for a route that the counts of instances don't show. It is true if what the worst ones have beyond
// the middle one makes up half of the route's trouble.
func (g *Group) mayBeOfFewInstances(route *guard.Case) bool {
	sum := course.Account{Claim: course.Claim{Measure: route.Measure, Edge: route.Edge, At: route.At}, Release: route.Release}
	g.book.Testify(&sum, "")
	all := sum.Instances
	if route.Instances != nil || len(all) == 0 {
		return false
	}
	slices.SortFunc(all, func(a, b course.Instance) int { return cmp.Compare(a.Level.Mean(), b.Level.Mean()) })
	middle := all[(len(all)-1)/2].Level.Mean()
	var beyond picture.Level
	for _, i := range all {
		beyond = beyond.Plus(picture.Level{Sum: max(0, i.Level.Sum-middle*i.Level.Count), Count: i.Level.Count})
	}
	return 2*beyond.Mean()*route.Load.Now.Requests >= route.Now.Sum
}

type dividedRule interface {
	LeadingPart(rules.Evaluation) (string, rules.Evaluation)
}

// LeadingPart narrows an evaluation to the route that it rests on, if any. The sum's counts would hide who else has its trouble.
func (r *Rule) LeadingPart(a rules.Evaluation) (name string, narrowed rules.Evaluation) {
	if parts, is := As[dividedRule](r); is {
		return parts.LeadingPart(a)
	}
	return "", a
}

// CaseOf is Rule.Case, also for trouble of requests that no round has reported yet; nil: the picture doesn't show it.
func (p *Plan) CaseOf(r *Rule) *guard.Case {
	if r.Case != nil || r.Group == nil || !r.JudgesRequests() {
		return r.Case
	}
	return r.newCase(p.release, r.breachOf(r.Last))
}
