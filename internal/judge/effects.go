package judge

import (
	"cmp"

	"github.com/bakewatch/bakewatch/internal/judge/effect"
	"github.com/bakewatch/bakewatch/internal/judge/ownsigns"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

// tracker is nil while the past is being learned, which may happen in another goroutine.
func (r *Rule) tracker() *effect.Tracker {
	if r.Group == nil || r.Group.Members[0].Baseline != nil {
		return nil
	}
	return r.Group.effects
}

// measures are those that the group's rules judge. Its picture may lack the others without saying so.
func (g *Group) measures() (all []effect.Measure) {
	for _, r := range g.Members {
		all = append(all, r.listEffectMeasures()...)
	}
	return all
}

// listEffectMeasures has none for a team's own counter, which says nothing of the service's error rate.
func (r *Rule) listEffectMeasures() []effect.Measure {
	if r.counter.IsSet() || r.counter.AreRetries {
		return nil
	}
	return effect.OfRule(r.Kind)
}

// ReportEffects says what the release has changed so far. It is nil if no rule reads the service's picture.
func (p *Plan) ReportEffects() (report *effect.Report) {
	for _, r := range p.Rules {
		if t := r.tracker(); t != nil && len(r.listEffectMeasures()) > 0 {
			report = cmp.Or(report, &effect.Report{})
			t.AddTo(report, r.listEffectMeasures())
		}
	}
	return report
}

// ExtendCurve adds the hour before the deployment to the rule's curve, which may be nil.
func (r *Rule) ExtendCurve(c *rules.Curve) *rules.Curve {
	if t := r.tracker(); t != nil && c != nil {
		return t.Extend(c, r.judge.Focus(), r.latency.Quantile)
	}
	return c
}

// LookLater reads and judges at once, and keeps nothing. After an error, try again later.
func (c Config) LookLater(look effect.Look, marks picture.Periods, query Querier) (effect.Result, error) {
	result := effect.Result{Until: look.Until}
	if !look.HasHours() {
		return result, nil
	}
	plan := c.StartSome(func(spec rules.RuleSpec) bool {
		return len(effect.OfRule(spec.Kind)) > 0 && spec.EnforcementMode != rules.ModeShadow
	})
	for _, r := range plan.Rules {
		if r.Group == nil || r.Follows() {
			continue
		}
		hours, err := r.Group.Reader.ReadHours(look.Periods(), marks, query)
		if err != nil {
			return result, err
		}
		look.AddTo(&result, hours.Rows, hours.Usage, r.Group.measures())
	}
	for _, job := range ownsigns.FindFailingJobs(ownsigns.Config{Plan: c.Plan, Deployment: c.Deployment, Periods: marks}, look.Until, ownsigns.QueryFunc(query)) {
		look.AddJob(&result, job.Counter, job.Text)
	}
	return result, nil
}

func (r *Rule) showsLatency() bool { return r.readsDurations && r.JudgesRequests() }

// addLatency gives the last evaluation its figures in milliseconds. Only a version in doubt needs the sentence.
func (r *Rule) addLatency(step *picture.Step) {
	if !r.showsLatency() {
		return
	}
	r.latency.Add(step)
	if r.Last.Verdict == rules.VerdictNoData || r.Last.Verdict == rules.VerdictBlind {
		return
	}
	r.latency.AddFigures(&r.Last)
	if r.doubtsVersion() {
		r.Last.Latency = r.latency.Describe()
	}
}
