package target

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/read"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	// StartTime is how long tests tolerate a version's trouble as a start, and so say little about it.
	StartTime = 10 * time.Minute
	// TimeToShow is how long the series of a version may take to appear.
	TimeToShow = 2 * time.Minute
	// timeToLeak is how long most leaks take to show.
	timeToLeak = 20 * time.Minute
	// maxSentenceBytes keeps the ledger small.
	maxSentenceBytes = 200
)

// Watch is what the rules saw of a version when its watch ended.
type Watch struct {
	Plan *rules.Plan
	// Evaluations are the last that each rule could make, with the verdicts of a bake's end.
	Evaluations     []rules.Evaluation
	LiveAt, EndedAt time.Time
	HasServed       bool
	// Kept reports whether people have voted to keep this finding.
	Kept func(rules.Evaluation) bool
	// FollowsHarm means that the version before did harm. To have inherited that is no excuse.
	FollowsHarm bool
	// LeakBefore is the Leak of the version before.
	LeakBefore string
	// SuccessorFrom is since when the next version may have run unannounced; zero: it hasn't.
	SuccessorFrom time.Time
}

// WithWatch returns the record with the findings of the watch.
func (r Record) WithWatch(w Watch) Record {
	for _, e := range w.Evaluations {
		spec, _ := w.Plan.FindRule(e.RuleName)
		if spec.EnforcementMode == rules.ModeShadow || e.Sign == rules.SignNotJudged {
			continue
		}
		if e.EvaluatedInstant.After(r.At) && (w.HasServed || e.Verdict == rules.VerdictBreached) {
			r.At = e.EvaluatedInstant
		}
		if spec.Kind == rules.KindResources && e.Verdict == rules.VerdictBreached {
			r.Leak = describe(e)
		}
		finding := w.weigh(spec, e)
		isKept := w.Kept(e) && !w.isGrave() && finding != otherCause
		r.IsKept = r.IsKept || isKept
		r.IsExcused = r.IsExcused || isKept || finding == otherCause
		switch {
		case finding == nothing:
		case finding != harm, isKept:
			r.Doubt = cmp.Or(r.Doubt, describe(e))
		case r.Harm == "" || !IsReadable(w.Plan, spec): // no reading may end the harm of such a rule
			r.Harm, r.Rule, r.IsGrave = describe(e), e.RuleName, w.isGrave()
			r.Since, r.WaitsUntil = e.Attribution.BeganAt, guard.EndOfLateWait(e)
			r.NeverStarted = spec.WatchesLife() && e.Verdict == rules.VerdictBreached && !w.HasServed && e.Attribution.BeganAt.Before(w.LiveAt.Add(TimeToShow))
		}
	}
	if w.EndedAt.Sub(w.LiveAt) < min(timeToLeak, time.Duration(w.Plan.BakeDuration)) {
		r.Leak = cmp.Or(r.Leak, w.LeakBefore)
	}
	r.WasBrief = !w.HasServed && w.EndedAt.Sub(w.LiveAt) < min(TimeToShow, time.Duration(w.Plan.BakeDuration))
	if !w.HasServed && !r.IsExcused {
		r.Doubt = "No rule saw it serve users."
	}
	return r
}

// IsReadable reports whether a Reading can see the harm that such a rule finds.
func IsReadable(plan *rules.Plan, spec rules.RuleSpec) bool {
	isOfService := JudgesRequests(spec) && !read.CountsBesideService(*plan, spec)
	return isOfService || spec.WatchesLife()
}

// JudgesRequests is true for errors and latency.
func JudgesRequests(spec rules.RuleSpec) bool {
	return spec.Kind == "error-rate" || spec.Kind == "latency"
}

type finding uint8

const (
	nothing finding = iota
	doubt
	otherCause
	harm
)

func (w Watch) weigh(spec rules.RuleSpec, e rules.Evaluation) finding {
	isInherited := e.Attribution.Cause == rules.CauseAffectsAllVersions
	mayBeOldFindings := e.Verdict == rules.VerdictBreached && e.MaxPower < rules.PowerAuto && spec.CountsOnlyNewFindings()
	switch {
	case e.Verdict == rules.VerdictHealthy, e.Verdict == rules.VerdictBlind, e.Sign == serving.SignRemembers:
		return nothing
	case guard.HasEnded(e.Reasoning) && !e.Reasoning.ComesBack:
		return nothing
	case guard.HasOtherCause(e.Reasoning), e.Sign == guard.SignOldFindings, mayBeOldFindings, isInherited && !w.FollowsHarm:
		return otherCause
	case e.Verdict != rules.VerdictBreached:
		return w.weighUnproven(spec, e)
	case w.mayBeOfSuccessor(spec, e), spec.Origin == rules.OriginShape:
		return doubt
	case e.Reasoning != nil && e.Reasoning.ShowsNoLoss && !e.Sign.MeansNoWork():
		return doubt
	}
	return harm
}

// weighUnproven counts a suspicion as harm only where no proof could be expected: during the start, or with few requests.
func (w Watch) weighUnproven(spec rules.RuleSpec, e rules.Evaluation) finding {
	isStarting := e.EvaluatedInstant.Sub(w.LiveAt) < StartTime
	isSuspected := e.Sign == rules.SignDoubt || e.Verdict == rules.VerdictInconclusive && e.MeasuredValue != nil
	switch {
	case e.Sign == rules.SignColdStart, e.Reasoning != nil && e.Reasoning.ComesBack:
		return harm
	case hasManyBadEvents(e) && (isStarting || !isSuspected):
		return harm
	case !isSuspected:
		return nothing
	case spec.Kind == rules.KindPods && e.MeasuredValue == nil: // no pod was in sight
		return doubt
	case spec.Kind == rules.KindWork && w.HasServed: // requests have only stayed away so far
		return doubt
	case e.Sign == "" && e.BadEvents > 0 && e.BadEvents < guard.NegligibleShare*e.TotalEvents:
		return doubt
	case isStarting, e.Sign == rules.SignDoubt && !JudgesRequests(spec):
		return harm
	}
	return doubt
}

// hasManyBadEvents doesn't go by one, or by two among many, which every service has at times.
func hasManyBadEvents(e rules.Evaluation) bool {
	allowed := serving.Errors.LeastHarm()
	for _, c := range e.Comparisons {
		if c.ControlKind == rules.ControlBeforeDeployment {
			allowed = max(allowed, serving.WorseningFactor*c.ControlLevelOrLimit)
		}
	}
	stray := min(2, max(1, guard.GraveShare*e.TotalEvents))
	return e.BadEvents > max(stray, allowed*e.TotalEvents)
}

// mayBeOfSuccessor is true for trouble that met a proven version just before the next was announced, unless a label ties it to this one.
func (w Watch) mayBeOfSuccessor(spec rules.RuleSpec, e rules.Evaluation) bool {
	selected, beganAt := w.Plan.SeriesSelection, e.Attribution.BeganAt
	isLabelled := JudgesRequests(spec) && (selected.VersionLabel != "" || selected.VersionJoin != nil || selected.PodLabel != "")
	return !w.SuccessorFrom.IsZero() && !isLabelled && beganAt.After(w.SuccessorFrom) && beganAt.Sub(w.LiveAt) > TimeToShow
}

func (w Watch) isGrave() bool {
	return slices.ContainsFunc(w.Evaluations, func(e rules.Evaluation) bool { return e.GraveHarm != nil })
}

func describe(e rules.Evaluation) string {
	if e.Reasoning != nil {
		return FirstSentence(e.Reasoning.Worse)
	}
	return FirstSentence(cmp.Or(e.Reason, "Rule "+e.RuleName+" objects."))
}

// FirstSentence returns the symptom of a rule's reason.
func FirstSentence(reason string) string {
	first := rules.FirstSentenceWithoutPeriod(reason)
	if len(first) > maxSentenceBytes {
		return strings.ToValidUTF8(first[:maxSentenceBytes], "") + "…"
	}
	return first + "."
}
