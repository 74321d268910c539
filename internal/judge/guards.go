package judge

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/panics"
	"github.com/bakewatch/bakewatch/rules"
)

// weigh lets each breach meet the guards.
func (s signs) weigh(release course.Release) {
	release.FollowsBadVersion = slices.ContainsFunc(s, func(j judged) bool { return j.rule.followsBadVersion() })
	for _, j := range s {
		j.rule.Case = nil
		if j.Verdict == rules.VerdictBreached {
			j.openCase(release)
		}
	}
	s.joinCases(release)
	s.addFinalFailures()
	s.readControls(release)
	for _, j := range s {
		if j.weighAccepted(release) {
			j.proposeAcceptance()
			continue
		}
		if j.rule.isHeldByControl(j.Evaluation) {
			j.weighSharedTrouble(release)
		} else if j.rule.Case != nil {
			s.chooseGravestClaim(j)
			j.proposeAcceptance()
		}
		j.followEndedTrouble(release)
		s.weighMax(j, release)
	}
}

func (j judged) openCase(release course.Release) {
	defer panics.Recover(j.leaveCauseUnknown)
	j.rule.Case = j.rule.newCase(release, j.rule.breachOf(*j.Evaluation))
}

// weighAsBreach returns what the guards would make of an inconclusive evaluation if it were a breach. It sets the rule's Case.
func (j judged) weighAsBreach(release course.Release, doubts ...guard.Doubt) (claim rules.Evaluation) {
	claim = *j.Evaluation
	claim.Verdict = rules.VerdictBreached
	for _, doubt := range doubts {
		doubt.Limit(&claim)
	}
	defer panics.Recover(judged{j.rule, &claim}.leaveCauseUnknown)
	j.rule.Case = j.rule.newCase(release, j.rule.breachOf(claim))
	guard.Weigh(j.rule.Case).ApplyTo(&claim)
	return claim
}

// followedMinutes outlast the time in which the guards ask about trouble that has ended.
const followedMinutes = 7

// followEndedTrouble lets the guards withdraw a question whose evidence has faded first. An inconclusive rule withdraws none.
// It also notes that a tolerated start is over, so that it doesn't count against a version that is replaced now.
func (j judged) followEndedTrouble(release course.Release) {
	r := j.rule
	if r.Case != nil {
		r.troubledAt = cmp.Or(r.Case.Course.EndedAt, r.Case.At)
		return
	}
	if j.Sign == rules.SignColdStart {
		r.toleratedAt = j.EvaluatedInstant
	}
	if j.Verdict != rules.VerdictInconclusive || j.SequentialTest == nil {
		return
	}
	isRecent := func(at time.Time) bool {
		return !at.IsZero() && j.EvaluatedInstant.Sub(at) <= followedMinutes*release.Minute
	}
	wasTroubled := isRecent(r.troubledAt)
	if !wasTroubled && !isRecent(r.toleratedAt) {
		return
	}
	claim := j.weighAsBreach(release)
	hasReturned := r.Case != nil && r.Case.Course.Returns > 0
	r.Case = nil
	switch {
	case !guard.HasEnded(claim.Reasoning):
	case wasTroubled && claim.Verdict == rules.VerdictInconclusive:
		*j.Evaluation = claim
	case !hasReturned:
		j.Reasoning = claim.Reasoning
	}
}

func (j judged) leaveCauseUnknown(err error) {
	j.rule.Case = nil
	j.Attribution = rules.BreachAttribution{Cause: rules.CauseUnknown, Reasons: []string{fmt.Sprintf("Finding the cause failed: %v.", err)}}
}

func (r *Rule) isHeldByControl(e *rules.Evaluation) bool {
	isAffected := slices.ContainsFunc(e.Comparisons, func(c rules.ComparisonResult) bool { return c.IsControlAffected })
	held, canTell := r.judge.(interface{ IsHeldByControl() bool })
	return e.Verdict == rules.VerdictInconclusive && isAffected && canTell && held.IsHeldByControl()
}

// blipMinutes outlast a blip where no test can tell: in trouble that the control has too, or of a gauge above its ceiling.
const blipMinutes = 2

func mayBeBlip(lasted time.Duration, release course.Release) bool {
	return guard.IsOnHold(guard.Symptom{Lasted: lasted, Patience: blipMinutes * release.Minute})
}

// weighSharedTrouble is for trouble that a labelled control has too, so that the test proves nothing.
// That is a breach only if the guards ask about it.
// Otherwise the test just keeps the version from passing.
func (j judged) weighSharedTrouble(release course.Release) {
	claim := j.weighAsBreach(release, guard.Doubt{Name: guard.WeakSign, Reason: "The version isn't proven worse than its control."})
	c := j.rule.Case
	goesOn := c != nil && c.Course.EndedAt.IsZero()
	if !goesOn || claim.Attribution.Cause != rules.CauseUnknown || mayBeBlip(c.At.Sub(c.Since), release) {
		j.rule.Case = nil
		return
	}
	claim.Reason = claim.Reasoning.Worse
	*j.Evaluation = claim
}

// newCase begins with what any rule's evaluation tells. The picture, and the rule itself, may know more.
func (r *Rule) newCase(release course.Release, f guard.Breach) *guard.Case {
	c, e := &guard.Case{Account: course.Account{Release: release}}, f.Counts
	c.IsUnproven, c.Counter = f.IsUnproven, r.counter
	c.IsOfImage = r.Kind == "security-scan"
	c.At, c.Now = e.EvaluatedInstant, picture.Level{Sum: e.BadEvents, Count: e.TotalEvents}
	c.Part, c.Since = f.Part, f.Since
	c.Before.IsBadByRule = e.Attribution.Cause == rules.CauseAffectsAllVersions
	c.Before.IsUnreadable = e.Attribution.Cause == rules.CauseUnknown
	addComparisons(c, e.Comparisons)
	c.IsWritten = r.isWritten(f.Evaluation)
	c.HasOwnClock = c.IsWritten && r.hasOwnClock
	c.Quantile = r.latency.Quantile
	if r.readsDurations && r.margin.Factor > rules.DefaultRegressionMargin.Factor && !isOverLimit(f.Evaluation) {
		c.LeastSlowdown = r.margin.Factor
	}
	for _, o := range e.ReferenceObservations {
		if o.ExplainsBreach {
			c.Environment.Reference = o.Service
		}
	}
	if r.Group != nil {
		c.Incident = r.Group.incident.Of(r.Name)
		r.Group.testify(c, r, f.Focus)
	}
	if c.HasCourse() && r.hasTest { // a test only has the mean of some minutes, and a blip spoils that
		c.Before.IsBadByRule = false
	}
	if f.Witness != nil {
		f.Witness.Testify(c)
	}
	if r.Group != nil && c.Measure == picture.Rejections {
		r.testifyRefusals(c)
	}
	if r.Group != nil && c.AtMax.Window > 0 {
		r.Group.book.TestifyAtMax(&c.Account, f.Focus.Route)
	}
	return c
}

// isWritten is true for all but the default rules, and for those if the plan has said how much is too much.
func (r *Rule) isWritten(e rules.Evaluation) bool {
	if !r.JudgesRequests() {
		return r.isRaised || !r.margin.IsZero() || rules.RuleSpec{Kind: r.Kind}.IsOwnMeasure()
	}
	return r.isRaised || r.hasStricterMargin(e) || isOverLimit(e)
}

func isOverLimit(e rules.Evaluation) bool {
	return e.Limit != nil && (e.SequentialTest == nil || e.MeasuredValue == nil || *e.MeasuredValue > *e.Limit)
}

// hasStricterMargin compares with the default. For percentage points, that depends on the share that they are added to.
func (r *Rule) hasStricterMargin(e rules.Evaluation) bool {
	if r.margin.Factor > 0 {
		return r.margin.Factor < rules.DefaultRegressionMargin.Factor
	}
	usual := 0.0
	for _, with := range e.Comparisons {
		isShare := with.ControlKind != "" && with.MissingReason == "" && with.Unit == ""
		if isShare && (usual == 0 || with.ControlKind == rules.ControlBeforeDeployment) {
			usual = with.ControlLevelOrLimit
		}
	}
	return !r.margin.IsZero() && r.margin.AddTo(usual) < rules.DefaultRegressionMargin.AddTo(usual)
}

func addComparisons(c *guard.Case, comparisons []rules.ComparisonResult) {
	c.Old.Name = c.Release.Previous
	for _, with := range comparisons {
		if with.MissingReason != "" {
			c.Old.AreGone = c.Old.AreGone || with.ControlKind == rules.ControlPreviousVersion
			continue
		}
		switch with.ControlKind {
		case rules.ControlPreviousVersion, rules.ControlToggleOff:
			c.Old.Level, c.Old.New = picture.Level{Sum: with.ControlBadEvents, Count: with.ControlTotalEvents}, c.Now
			c.Old.IsAffected = with.IsControlAffected
		case rules.ControlBeforeDeployment, rules.ControlLastWeek, rules.ControlLoadTest:
			c.Usual = max(c.Usual, with.ControlLevelOrLimit)
		}
		if with.ControlKind == rules.ControlToggleOff {
			c.Old.Name = "The group without the feature"
		}
	}
}

func (g *Group) testify(c *guard.Case, r *Rule, focus picture.Focus) {
	if !r.JudgesRequests() && focus.Measure != picture.Unavailable || r.wantsImprovement {
		return
	}
	c.Measure, c.Edge = focus.Measure, focus.Edge
	if c.Measure == picture.Unavailable {
		c.Measure = picture.Errors
	}
	if follower, is := r.judge.(controlFollower); is {
		c.WarmUp = follower.WarmUp()
	}
	if focus.Route != "" || c.Part == "" { // the book doesn't divide by other labels
		g.book.Testify(&c.Account, focus.Route)
	}
	c.Release.FollowsLastingHarm = g.followsLastingHarm
	if g.log.Now().Newer != "" && c.Control.Result == "" { // the book takes all others for the old one
		c.Old.Name = "Another version"
	}
}

// doubtingEValue is seldom reached by chance, and early in any real trouble.
const doubtingEValue = 10

// doubtsVersion reports whether the last evaluation may grow into a claim.
func (r *Rule) doubtsVersion() bool {
	test := r.Last.SequentialTest
	return r.Last.Verdict == rules.VerdictBreached || r.suspectsRefusals() || r.Last.Sign == rules.SignColdStart || r.isHeldByControl(&r.Last) ||
		test != nil && test.EValue >= doubtingEValue
}

// OwnOnset is zero if the rule doesn't know when its trouble began.
func (r *Rule) OwnOnset() time.Time {
	if dated, is := As[interface{ Onset() (time.Time, bool) }](r); is {
		if at, isKnown := dated.Onset(); isKnown {
			return at
		}
	}
	return time.Time{}
}

// followsBadVersion is false while the rule's past is being learned, which may be in another goroutine.
func (r *Rule) followsBadVersion() bool {
	return r.Group != nil && r.Group.Members[0].Baseline == nil && r.Group.followsBadVersion
}
