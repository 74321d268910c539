package judge

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/grave"
	"github.com/bakewatch/bakewatch/rules"
)

// markGraveHarm gives it to the rule whose measure it is, whatever that rule's verdict. So the rule's mode and severity hold for it.
func (p *Plan) markGraveHarm(evaluations []rules.Evaluation, isBehind func(rule int) bool) {
	if p.verifiesRollback && p.rollbackBeganAt.IsZero() { // a fallback has replaced nothing
		return
	}
	p.FollowRollback(p.rollbackBeganAt) // for those that were learning
	for i, r := range p.Rules {
		if r.mayPage && r.Err == nil && !isBehind(i) {
			evaluations[i].GraveHarm = p.findGraveHarm(r)
		}
	}
}

// FindCountedHarm is for a plan of rules on errors that was given incomplete answers. It returns their failures by rule,
// and nothing that series which are missing could explain.
func (p *Plan) FindCountedHarm(usualRate float64) map[string]*rules.GraveHarm {
	found := map[string]*rules.GraveHarm{}
	for _, r := range p.Rules {
		if r.mayPage && r.Err == nil && !r.seesSeveralProcesses() && p.countsForService(r) {
			found[r.Name] = r.Group.harm.CountedFailures(p.graveTermsOf(r), usualRate)
		}
	}
	return found
}

// UsualRate returns the service's requests a second while it was well, or 0. The rule must lead a group.
func (r *Rule) UsualRate() float64 {
	if r.Baseline != nil {
		return 0
	}
	return r.Group.harm.UsualRate()
}

func (p *Plan) graveTermsOf(r *Rule) grave.Terms {
	terms := grave.Terms{DeployedAt: p.release.DeployedAt, Rollout: p.release.Rollout, Interval: p.grid.Interval, Settle: p.grid.Delay, WarmUp: r.warmUp, AreRetries: r.counter.AreRetries}
	if !p.rollbackBeganAt.IsZero() { // its whole time counts as a start
		terms.DeployedAt, terms.Rollout = p.rollbackBeganAt, rules.Rollout{}
	}
	if r.Kind == "error-rate" && r.Last.Limit != nil {
		terms.Limit = *r.Last.Limit
	}
	return terms
}

func (p *Plan) findGraveHarm(r *Rule) *rules.GraveHarm {
	terms := p.graveTermsOf(r)
	if answers, is := As[grave.Answers](r); is && !slices.ContainsFunc(p.Rules, (*Rule).seesSeveralProcesses) {
		return p.limitToRollback(grave.OfAnswers(answers, r.Last.EvaluatedInstant, terms), terms)
	}
	switch pods, knowsPods := As[grave.Pods](r); {
	case knowsPods:
		return p.limitToRollback(grave.OfPods(pods, r.Last.EvaluatedInstant, terms), terms)
	case r.Group == nil, !p.countsForService(r):
	case r.Kind == "error-rate" && !slices.ContainsFunc(p.Rules, (*Rule).seesSeveralProcesses):
		if !slices.ContainsFunc(p.Rules, (*Rule).judgesInstances) { // no other rule would tell of downtime
			return cmp.Or(r.Group.harm.Failures(terms), r.Group.harm.Downtime(terms))
		}
		return r.Group.harm.Failures(terms)
	case r.Kind == rules.KindInstances && !slices.ContainsFunc(p.Rules, (*Rule).countsReadyPods):
		return r.Group.harm.Downtime(terms)
	}
	return nil
}

// countsForService is false for a team's own counter, unless that is the only one with the service's failures.
func (p *Plan) countsForService(r *Rule) bool {
	seesRequests := func(other *Rule) bool {
		return other.Kind == "error-rate" && !other.counter.IsSet() && other.Last.TotalEvents > 0
	}
	if !r.counter.IsSet() {
		return true
	}
	return r.counter.MayBeRequests && !slices.ContainsFunc(p.Rules, seesRequests)
}

func (p *Plan) limitToRollback(harm *rules.GraveHarm, t grave.Terms) *rules.GraveHarm {
	if p.rollbackBeganAt.IsZero() {
		return harm
	}
	return grave.SinceRollback(harm, t)
}

// FollowRollback lets the check for grave harm go on while a rollback runs. From then on, it finds only what is worse than before.
// It may run beside Baseline.Learn.
func (p *Plan) FollowRollback(beganAt time.Time) {
	p.rollbackBeganAt = beganAt
	for _, r := range p.Rules {
		if r.Group != nil && r.Group.Members[0].Baseline == nil {
			r.Group.harm.FollowRollback(beganAt, p.verifiesRollback)
		}
	}
}

// seesSeveralProcesses means that the counts of requests are wrong.
func (r *Rule) seesSeveralProcesses() bool { return r.Last.Sign == rules.SignSeveralProcesses }

// countsReadyPods means that instances serve, even if their scrapes fail.
func (r *Rule) countsReadyPods() bool {
	return r.JudgesPods() && r.Last.MeasuredValue != nil && *r.Last.MeasuredValue > 0
}

func (r *Rule) judgesInstances() bool { return r.Kind == rules.KindInstances || r.JudgesPods() }
