package judge

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/ceiling"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/rules"
)

func termsOf(spec rules.RuleSpec) serving.Terms {
	comparesWithNothing := spec.ControlGroups != nil && len(spec.ControlGroups) == 0
	return serving.Terms{
		Margin: spec.RegressionMargin, HasOnlyLimit: spec.EvaluationMethod == "threshold" || comparesWithNothing,
		WarmUp: time.Duration(spec.WarmUpDuration), IsWarmUpWritten: spec.WarmUpSource != rules.WarmUpFromStarts,
	}
}

// startExperiment takes the rollback's target.
func (g *Group) startExperiment(c Config, d rules.Deployment) {
	var rollback rules.RollbackSpec
	if c.Plan != nil {
		rollback, _ = c.Plan.RollbackForStrategy(d.Strategy)
	}
	g.experiment = serving.NewExperiment(serving.Rollback{
		From: cmp.Or(d.PreviousRevision, d.PreviousVersion), Strategy: d.Strategy, BeganAt: c.RollbackBeganAt, EndedAt: d.OccurredAt,
		Interval: g.source.Interval, Minute: c.release().Minute, Verify: time.Duration(rollback.VerifyTimeout), HadStartedWell: c.HadStartedWell,
	})
	for _, r := range g.Members {
		r.terms.WasBystander = len(c.BreachedRules) > 0 && !slices.Contains(c.BreachedRules, r.Name)
		if own, is := As[interface{ JoinExperiment() }](r); is && r.JudgesRequests() {
			own.JoinExperiment()
		}
	}
}

func (r *Rule) startTrial(past *picture.Past) {
	switch x := r.Group.experiment; {
	case x == nil:
	case r.JudgesRequests():
		r.terms.Focus = r.judge.Focus()
		r.trial = x.NewTrial(r.terms, past)
	case r.Kind == rules.KindWork:
		r.trial = x.NewTrialOfRefusals(r.terms, past)
	}
}

// hasTrial leaves accepted losses to their rule, which knows their routes.
func (r *Rule) hasTrial() bool {
	return r.trial != nil && (r.JudgesRequests() || len(r.accepted) == 0)
}

// weighRecovery is instead of the guards: the service has to be healthy, whatever the cause. Only people raise that level.
func (s signs) weighRecovery() {
	for _, j := range s {
		r := j.rule
		switch {
		case r.IsShadow, r.IsSideRule(), r.Last.EvaluatedInstant.IsZero():
		case j.isWithinAccepted():
			guard.WithdrawAccepted(j.Evaluation, r.accepted)
			r.troubledAt = time.Time{}
		case r.hasTrial(): // a rule's window remembers trouble for minutes
			r.troubledAt = r.trial.TroubleSeenAt
		case j.Verdict == rules.VerdictBreached, j.Sign == rules.SignDoubt:
			r.troubledAt = j.EvaluatedInstant
		}
		j.TroubleSeenAt = r.troubledAt
	}
}

// isWithinAccepted takes the figures as they are. A figure that isn't sure yet shows no recovery.
func (j judged) isWithinAccepted() bool {
	if len(j.rule.accepted) == 0 || j.Verdict != rules.VerdictBreached && j.Verdict != rules.VerdictInconclusive {
		return false
	}
	figures := j.listFigures()
	for i, f := range figures {
		if f.Subject == (ceiling.Subject{}) {
			figures[i].Sure = f.Now
		}
	}
	return len(figures) > 0 && len(j.rule.accepted.FindExcesses(figures)) == 0
}

// ReadServing says who serves and how well. It takes what Combine has just returned, and uses only rules that are up to date.
func (p *Plan) ReadServing(evaluations []rules.Evaluation) serving.Now {
	now := p.readRequests(evaluations)
	now.RangesEndAt = p.findEndOfRanges()
	now.Turnover = p.readTurnover()
	now.Totals, now.EarlierTotals = p.readTotals(meters.ofDeployment), p.readTotals(meters.ofReleaseBefore)
	return now
}

func (p *Plan) readRequests(evaluations []rules.Evaluation) (now serving.Now) {
	var lead, ofOwnCounter *Group
	var trials []*serving.Trial
	var worst serving.Finding
	var failingToo []string
	for i, r := range p.Rules {
		e := evaluations[i]
		isBehind := e.MaxPower == rules.PowerNone && e.Verdict == rules.VerdictInconclusive
		if r.Group == nil || p.isOnTrial(r) || r.Err != nil || isBehind || r.Group.Members[0].Baseline != nil {
			continue
		}
		if r.counter.IsSet() {
			ofOwnCounter = cmp.Or(ofOwnCounter, r.Group)
		} else if r.JudgesRequests() {
			lead = cmp.Or(lead, r.Group)
		}
		if !r.hasTrial() || e.Sign == rules.SignNotJudged {
			continue
		}
		trials = append(trials, r.trial)
		if r.trial.DoesTargetFailToo() {
			failingToo = append(failingToo, r.Name)
		}
		if e.Verdict == rules.VerdictBreached && !worst.IsClear && (worst.Rule == "" || r.trial.Finding.IsClear) {
			worst = r.trial.Finding
		}
	}
	lead = cmp.Or(lead, ofOwnCounter)
	if lead == nil {
		return serving.Now{}
	}
	now = lead.log.Now()
	now.HasBetterRoute = func(s serving.Symptom) bool { return hasBetterRoute(lead.book.ListFigures(s != serving.Slowness)) }
	now.MendedRoute = lead.book.FindMendedRoute
	if lead.experiment != nil {
		now.Rollback = cmp.Or(lead.experiment.FindRemains(trials), worst)
		now.TargetFailsToo = failingToo
		now.ProgressEndsAt = lead.experiment.FindEndOfProgress()
		now.IsRolledAway = lead.experiment.IsBadVersionGone()
		now.HasJustCrashed = lead.experiment.HasJustCrashed()
		now.Rollback.IsClear = now.Rollback.IsClear || now.HasJustCrashed && p.hasCrashLoop(evaluations)
	}
	return now
}

func (p *Plan) isOnTrial(r *Rule) bool {
	return r.IsShadow && slices.ContainsFunc(p.Rules, func(other *Rule) bool { return !other.IsShadow })
}

func (p *Plan) hasCrashLoop(evaluations []rules.Evaluation) bool {
	for i, e := range evaluations {
		if !p.Rules[i].IsShadow && e.Verdict == rules.VerdictBreached && e.Sign == rules.SignCrashLoop {
			return true
		}
	}
	return false
}

func hasBetterRoute(figures ceiling.Figures) bool {
	return slices.ContainsFunc(figures, func(f ceiling.Figure) bool {
		return f.Route != "" && f.Before > serving.WorseningFactor*(f.Now+f.Slack)
	})
}
