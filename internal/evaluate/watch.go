package evaluate

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/ceiling"
	"github.com/bakewatch/bakewatch/internal/judge"
	"github.com/bakewatch/bakewatch/internal/judge/callers"
	"github.com/bakewatch/bakewatch/internal/judge/effect"
	"github.com/bakewatch/bakewatch/internal/judge/ownsigns"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/rules"
)

// Watch evaluates a plan while time passes, and queries are late or fail. It lives in memory only. After a restart it is
// rebuilt from Prometheus, and must come to the same evaluations.
type Watch struct {
	judge.Grid
	Lane             rules.LaneID
	VerifiesRollback bool        // the rollback's target is evaluated, not the watched version
	Rules            []*Progress // in the order of the plan

	// These are as of the last Combine.
	Evaluations      []rules.Evaluation
	Serving          serving.Now
	HealthyRounds    int // consecutive rounds without a breach
	MetricsLostSince time.Time
	NoRuleDueUntil   time.Time // see noRuleDueUntil

	lateness                  lateness
	blindness                 blindness
	subject                   Subject
	plan                      *judge.Plan
	rollout                   rules.Rollout
	worseCallers              []callers.Finding
	raisedCounters            []ownsigns.Sign
	healthyRoundsCountedUntil time.Time // the last instant counted in HealthyRounds
}

// Subject is what a Watch is about. It changes with later events.
type Subject interface {
	// Describe says what to evaluate.
	Describe() judge.Config
	// Current returns the Watch whose evaluations count now, or nil.
	Current() *Watch
}

// StartWatch starts the evidence of every rule.
func StartWatch(lane rules.LaneID, subject Subject) *Watch {
	c := subject.Describe()
	w := &Watch{Grid: judge.GridOf(c.Plan), Lane: lane, VerifiesRollback: c.VerifiesRollback, subject: subject, plan: judge.Start(c)}
	w.Rules = w.newProgresses(w.plan, c)
	w.blindness.limit = time.Duration(c.Plan.MaxBlindDuration)
	return w
}

// IsCurrent reports whether the evaluations still count.
func (w *Watch) IsCurrent() bool { return w.subject.Current() == w }

// FollowRollout is that of Plan.
func (w *Watch) FollowRollout(rollout rules.Rollout) {
	w.rollout = rollout
	w.plan.FollowRollout(rollout)
}

// FollowRollback is that of Plan.
func (w *Watch) FollowRollback(beganAt time.Time) { w.plan.FollowRollback(beganAt) }

// FollowAcceptances is that of Plan.
func (w *Watch) FollowAcceptances(accepted map[string]ceiling.List) {
	w.plan.FollowAcceptances(accepted)
}

// FollowFindings takes effect with the next Combine.
func (w *Watch) FollowFindings(worse []callers.Finding, raised []ownsigns.Sign) {
	w.worseCallers, w.raisedCounters = worse, raised
}

// claimFindings starts the rule that the watch has gained for them.
func (w *Watch) claimFindings() {
	if len(w.worseCallers)+len(w.raisedCounters) == 0 {
		return
	}
	if c := w.subject.Describe(); len(c.Plan.Rules) > len(w.Rules) {
		added := c.StartSome(func(spec rules.RuleSpec) bool {
			return !slices.ContainsFunc(w.Rules, func(f *Progress) bool { return f.Name == spec.Name })
		})
		w.plan.Rules = append(w.plan.Rules, added.Rules...)
		w.Rules = append(w.Rules, w.newProgresses(added, c)...)
	}
	w.plan.FollowFindings(w.worseCallers, w.raisedCounters)
}

// FindFirstStart is that of Plan.
func (w *Watch) FindFirstStart() time.Time { return w.plan.FindFirstStart() }

// Combine renews Evaluations and what follows from them. An enforced rule is catching up while it reads its baseline, or
// instants that it has missed. So is a breached stand-in, whose past may yet allow a rollback.
func (w *Watch) Combine(now time.Time) (isCatchingUp bool) {
	w.claimFindings()
	w.waitForLateSamples()
	w.NoRuleDueUntil = w.noRuleDueUntil(now)
	last, blind, behind, calm := w.Latest(now), false, false, len(w.Rules) > 0
	w.evaluateReports(last)
	w.Evaluations = w.plan.Combine(func(i int) string { return w.Rules[i].noVerdictYetReason(last) })
	w.markLateSamples()
	w.Serving = w.plan.ReadServing(w.Evaluations)
	awaitsVerdict := false
	for i, f := range w.Rules {
		if f.IsShadow {
			continue
		}
		if f.IsPastPending() && !IsUpToDate(w.Evaluations[i]) && f.successor.Err != nil {
			harm := w.Evaluations[i].GraveHarm
			w.Evaluations[i] = f.successor.Last
			w.Evaluations[i].RuleName, w.Evaluations[i].GraveHarm = f.Name, harm
		}
		if harm := f.countedHarm[f.Name]; harm != nil && w.Evaluations[i].Verdict == rules.VerdictBlind {
			w.Evaluations[i].GraveHarm = harm
		}
		behind = behind || f.mayStartOver()
		verdict := w.Evaluations[i].Verdict
		blind = blind || verdict == rules.VerdictBlind
		awaitsVerdict = awaitsVerdict || !IsUpToDate(w.Evaluations[i])
		behind = behind || f.IsPastPending() || f.noVerdictYetReason(last) != "" || f.successor != nil && verdict == rules.VerdictBreached
		calm = calm && (verdict == rules.VerdictHealthy || verdict == rules.VerdictLowTraffic || w.Evaluations[i].Sign == rules.SignNotJudged)
	}
	w.updateHealthyRounds(last, calm)
	w.blindness.follow(now, blind, awaitsVerdict)
	w.MetricsLostSince = w.blindness.since
	return behind
}

func (w *Watch) updateHealthyRounds(last time.Time, calm bool) {
	switch {
	case !calm:
		w.HealthyRounds, w.healthyRoundsCountedUntil = 0, last
	case last.After(w.healthyRoundsCountedUntil) && !w.IsQuerying():
		w.HealthyRounds, w.healthyRoundsCountedUntil = w.HealthyRounds+1, last
	}
}

// noVerdictYetReason says why the rule has no verdict yet although its queries succeed; empty: it has
// one.
func (f *Progress) noVerdictYetReason(last time.Time) string {
	switch {
	case f.Err != nil && !f.waitsForItsTurn:
	case f.learning != nil:
		return judge.ReadingReason
	case last.Sub(f.next) >= f.Watch.Interval:
		return "Catching up with missed evaluations."
	}
	return ""
}

// IsUpToDate is false while a rule isn't evaluated yet, reads its baseline or catches up.
func IsUpToDate(e rules.Evaluation) bool {
	return e.Verdict != rules.VerdictInconclusive || !e.EvaluatedInstant.IsZero() && e.MaxPower != rules.PowerNone
}

// noRuleDueUntil returns the latest instant, or the zero time while a rule still has instants to
// catch up with. Nothing is queried before a later instant. Rules that failed, or wait for their
// baseline or their results, don't count: they continue at the next instant, or when these arrive.
func (w *Watch) noRuleDueUntil(now time.Time) time.Time {
	last := w.Latest(now)
	for _, f := range w.Rules {
		if f.Err == nil && !f.IsQuerying && !f.next.After(last) && (f.learning == nil || !f.learning.isQueued) {
			return time.Time{}
		}
	}
	return last
}

// IsQuerying reports whether any rule waits for results.
func (w *Watch) IsQuerying() bool {
	return slices.ContainsFunc(w.Rules, func(f *Progress) bool { return f.IsQuerying })
}

// ReportEffects is that of Plan.
func (w *Watch) ReportEffects() *effect.Report { return w.plan.ReportEffects() }
