package evaluate

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/guard"
	"github.com/bakewatch/bakewatch/internal/picture"
	"github.com/bakewatch/bakewatch/rules"
)

// weigh lets each breach meet the guards.
func (s signs) weigh(release guard.Release) {
	release.FollowsBadVersion = slices.ContainsFunc(s, func(j judged) bool { return j.rule.followsBadVersion() })
	for _, j := range s {
		j.rule.Case = nil
		if j.Verdict == rules.VerdictBreached {
			j.openCase(release)
		}
	}
	s.joinCases(release)
	for _, j := range s {
		if j.rule.isHeldByControl(j.Evaluation) {
			j.rule.weighSharedTrouble(release, j.Evaluation)
		} else {
			j.applyGuards()
			j.followEndedTrouble(release)
		}
	}
}

func (j judged) openCase(release guard.Release) {
	defer j.askOnPanic()
	j.rule.Case = j.rule.preferUnexcusedRoute(j.rule.newCase(release, *j.Evaluation))
}

func (j judged) applyGuards() {
	defer j.askOnPanic()
	if j.rule.Case != nil {
		guard.Weigh(j.rule.Case).ApplyTo(j.Evaluation)
	}
}

// followedMinutes outlast the time in which the guards ask about trouble that has ended.
const followedMinutes = 7

// followEndedTrouble lets the guards withdraw a question whose evidence has faded first. An inconclusive rule withdraws none.
func (j judged) followEndedTrouble(release guard.Release) {
	r := j.rule
	if r.Case != nil {
		r.troubledAt = cmp.Or(r.Case.Course.EndedAt, r.Case.At)
		return
	}
	if j.Verdict != rules.VerdictInconclusive || j.SequentialTest == nil || j.EvaluatedInstant.Sub(r.troubledAt) > followedMinutes*release.Minute {
		return
	}
	claim := *j.Evaluation
	claim.Verdict = rules.VerdictBreached
	judged{r, &claim}.openCase(release)
	judged{r, &claim}.applyGuards()
	r.Case = nil
	if claim.Verdict == rules.VerdictInconclusive && guard.HasEnded(claim.Reasoning) {
		*j.Evaluation = claim
	}
}

func (j judged) askOnPanic() {
	if p := recover(); p != nil {
		j.rule.Case = nil
		j.Attribution = rules.BreachAttribution{Cause: rules.CauseUnknown, Reasons: []string{fmt.Sprintf("Finding the cause failed: %v.", p)}}
	}
}

func (r *Rule) isHeldByControl(e *rules.Evaluation) bool {
	isAffected := slices.ContainsFunc(e.Comparisons, func(c rules.ComparisonResult) bool { return c.IsControlAffected })
	held, canTell := r.judge.(interface{ IsHeldByControl() bool })
	return e.Verdict == rules.VerdictInconclusive && isAffected && canTell && held.IsHeldByControl()
}

// sharedTroubleMinutes outlast a blip. A test's evidence can't tell, because the control has the same.
const sharedTroubleMinutes = 2

// weighSharedTrouble makes it a breach only if the guards ask about it. Otherwise the test keeps the version from passing.
func (r *Rule) weighSharedTrouble(release guard.Release, e *rules.Evaluation) {
	claim := *e
	claim.Verdict = rules.VerdictBreached
	claim.LimitPower(rules.PowerAsk, "The version isn't proven worse than its control.")
	judged{r, &claim}.openCase(release)
	judged{r, &claim}.applyGuards()
	c := r.Case
	goesOn := c != nil && c.Course.EndedAt.IsZero() && c.At.Sub(c.Since) >= sharedTroubleMinutes*release.Minute
	if !goesOn || claim.Attribution.Cause != rules.CauseUnknown {
		r.Case = nil
		return
	}
	claim.Reason = claim.Reasoning.Worse
	*e = claim
}

// newCase begins with what any rule's evaluation tells. The picture, and the rule itself, may know more.
func (r *Rule) newCase(release guard.Release, e rules.Evaluation) *guard.Case {
	c := &guard.Case{Release: release}
	c.IsWritten = r.isWritten(e)
	c.Part, e = r.leadingPart(e)
	c.At, c.Now = e.EvaluatedInstant, guard.Level{Sum: e.BadEvents, Count: e.TotalEvents}
	c.Since = r.onset()
	c.Before.WasAsBad = e.Attribution.Cause == rules.CauseAffectsAllVersions
	c.Before.IsUnreadable = e.Attribution.Cause == rules.CauseUnknown
	addComparisons(c, e.Comparisons)
	for _, o := range e.ReferenceObservations {
		if o.ExplainsBreach {
			c.Environment.Reference = o.Service
		}
	}
	if r.group != nil {
		r.group.testify(c, r)
	}
	if witness, is := As[guard.Witness](r); is {
		witness.Testify(c)
	}
	return c
}

// isWritten is true for all but the default rules, and for those if the plan has said how much is too much.
func (r *Rule) isWritten(e rules.Evaluation) bool {
	if !r.judgesRequests() {
		return r.isRaised || !rules.RuleSpec{Kind: r.kind}.WatchesLife() && !r.IsSideRule()
	}
	isOverLimit := e.Limit != nil && (e.SequentialTest == nil || e.MeasuredValue == nil || *e.MeasuredValue > *e.Limit)
	return r.isRaised || isOverLimit
}

func addComparisons(c *guard.Case, comparisons []rules.ComparisonResult) {
	c.Old.Name = c.Release.Previous
	for _, with := range comparisons {
		if with.MissingReason != "" {
			continue
		}
		switch with.ControlKind {
		case rules.ControlPreviousVersion, rules.ControlToggleOff:
			c.Old.Level, c.Old.New = guard.Level{Sum: with.ControlBadEvents, Count: with.ControlTotalEvents}, c.Now
			c.Old.IsAffected = with.IsControlAffected
		case rules.ControlBeforeDeployment, rules.ControlLastWeek, rules.ControlLoadTest:
			c.Usual = max(c.Usual, with.ControlLevelOrLimit)
		}
		if with.ControlKind == rules.ControlToggleOff {
			c.Old.Name = "The group without the feature"
		}
	}
}

var measuresOfRequests = map[picture.Measure]guard.Measure{
	picture.Errors: guard.Failures, picture.SlowRequests: guard.SlowRequests, picture.MeanDuration: guard.MeanDuration,
	picture.Unavailable: guard.Failures,
}

func (g *group) testify(c *guard.Case, r *Rule) {
	if !r.judgesRequests() && r.judge.Focus().Measure != picture.Unavailable || r.wantsImprovement {
		return
	}
	focus := r.judge.Focus()
	c.Measure, c.Edge = measuresOfRequests[focus.Measure], focus.Edge
	if focus.Route != "" || c.Part == "" { // the book doesn't divide by other labels
		g.book.Testify(c, focus.Route)
	}
}

// doubtingEValue is seldom reached by chance, and early in any real trouble.
const doubtingEValue = 10

// doubtsVersion reports whether the last evaluation may grow into a claim.
func (r *Rule) doubtsVersion() bool {
	test := r.Last.SequentialTest
	return r.Last.Verdict == rules.VerdictBreached || r.Last.Sign == rules.SignColdStart || r.isHeldByControl(&r.Last) ||
		test != nil && test.EValue >= doubtingEValue
}

// onset is zero if the rule doesn't know when its trouble began.
func (r *Rule) onset() time.Time {
	if dated, is := As[interface{ Onset() (time.Time, bool) }](r); is {
		if at, isKnown := dated.Onset(); isKnown {
			return at
		}
	}
	return time.Time{}
}

// followsBadVersion is false while the rule's past is being learned, which may be in another goroutine.
func (r *Rule) followsBadVersion() bool {
	return r.group != nil && r.group.members[0].Baseline == nil && r.group.followsBadVersion
}
