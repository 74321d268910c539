package judge

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/panics"
	"github.com/bakewatch/bakewatch/rules"
)

// controlFollower is a judge whose tests wait for less beside a control that is fine.
type controlFollower interface {
	FollowControl(isFine bool)
	WarmUp() course.WarmUp
}

func (g *Group) listControls() control.Runs {
	if g.controls == nil {
		return nil
	}
	return g.controls()
}

// withoutControl hides one that Bakewatch has started from the tests. They expect an old version that was there first, and
// would hold a breach back for its cold start, or for its few requests. An idle slot stays, as without a control.
func (g *Group) withoutControl(step *picture.Step) *picture.Step {
	if !slices.ContainsFunc(g.listControls(), func(run control.Run) bool { return run.MayShow(step.At) }) {
		return step
	}
	alone := *step
	alone.Previous, alone.Others = picture.Traffic{}, picture.Traffic{}
	if step.Previous.Requests() > 0 {
		alone.Previous = g.book.SumStandby(step)
	}
	return &alone
}

// undiluted keeps a control's good answers from putting off the page for grave harm.
func (g *Group) undiluted(step *picture.Step) *picture.Step {
	alone := g.withoutControl(step)
	if alone != step {
		alone.Whole = alone.Version
	}
	return alone
}

func (g *Group) addToControl(step *picture.Step) {
	for _, run := range g.listControls() {
		if run.Counts(step.At) {
			g.book.AddControl(step, run)
		}
	}
}

// readControls says for each rule about requests whether it wants a control, and what the one that runs shows. If that
// suffers, it speaks for every claim that it hasn't answered by itself: an outage breaches many rules.
func (s signs) readControls(release course.Release) {
	var suffering course.Control
	onsets := make([]time.Time, len(s))
	for i, j := range s {
		var shown course.Control
		shown, onsets[i] = j.readControl(release)
		if shown.Result.NeedsPeople() && (suffering.Result == "" || suffering.MayBeCold) {
			suffering = shown
		}
	}
	for i, j := range s {
		shareControl(j.rule.Case, suffering)
		isAnswered := suffering.Result != "" && !suffering.ForTroubleSince(onsets[i]).IsOutdated
		j.Control.IsWanted = j.Control.IsWanted && !isAnswered
	}
}

// shareControl takes nil for a rule without a breach.
func shareControl(c *guard.Case, shown course.Control) {
	if c != nil && c.Control.Result == "" && shown.Result.NeedsPeople() {
		c.Control = shown.ForTroubleSince(c.Since)
	}
}

// readControl returns what is known about trouble that goes on, and when that began.
func (j judged) readControl(release course.Release) (shown course.Control, onset time.Time) {
	r := j.rule
	isOfRequests := r.JudgesRequests() || r.claimsRefusals()
	if r.Group == nil || r.Group.controls == nil || !isOfRequests || r.IsShadow || !j.isMeasured() {
		return shown, onset
	}
	defer panics.Recover(j.leaveCauseUnknown)
	isConfirmed := false
	if j.hasFirstSign() || len(release.Controls) > 0 {
		c := r.newCase(release, r.breachOf(*j.Evaluation))
		weighed := guard.Weigh(c)
		if weighed.IsWorthControl() {
			shown, onset = c.Control, c.Since
			j.Control.IsAwaited = true
		}
		isConfirmed = shown.Result == control.Fine && !c.CameWithVersion() // no control tells a fault from a cold start
		j.Control.IsWanted = j.hasFirstSign() && weighed.CouldControlSettle() && r.Group.book.CanTellControl(release.Rollout)
		j.Control.MayPrecedeRollback = !c.Course.BeganAtOnce && c.StartsQuickly()
	}
	if shown.Result == "" && len(release.Controls) > 0 {
		shown = j.findSharedTrouble(release)
		j.Control.IsAwaited = j.Control.IsAwaited || shown.Result != ""
	}
	if follower, is := r.judge.(controlFollower); is && len(release.Controls) > 0 {
		follower.FollowControl(isConfirmed)
	}
	if release.Controls.IsRunning() {
		j.addAnswer(release.Controls.Last(), shown)
	}
	return shown, onset
}

// findSharedTrouble looks beyond the claim that leads now, which may be a thin tail of what the control has had too.
func (j judged) findSharedTrouble(release course.Release) course.Control {
	ofSum := guard.Breach{Counts: rules.Evaluation{EvaluatedInstant: j.EvaluatedInstant}, Focus: picture.Focus{Measure: picture.Errors}}
	if j.rule.readsDurations {
		ofSum.Focus.Measure = picture.MeanDuration
	}
	claims := []guard.Breach{ofSum}
	if claimant, hasMore := j.rule.judge.(guard.Claimant); hasMore {
		claims = slices.AppendSeq(claims, claimant.OtherBreaches(*j.Evaluation))
	}
	for _, claim := range claims[:min(len(claims), maxClaims)] {
		if c := j.rule.newCase(release, claim); c.Control.Result.NeedsPeople() && guard.Weigh(c).IsWorthControl() {
			return c.Control
		}
	}
	return course.Control{}
}

// hasFirstSign includes a plain limit that waits for its `for`.
func (j judged) hasFirstSign() bool {
	return j.rule.doubtsVersion() || j.Limit != nil && j.MeasuredValue != nil && *j.MeasuredValue > *j.Limit
}

// isMeasured is false while the rule reads its past, catches up, or has no data.
func (j judged) isMeasured() bool {
	return j.Verdict == rules.VerdictBreached || j.SequentialTest != nil || j.MeasuredValue != nil
}

func (j judged) addAnswer(run control.Run, shown course.Control) {
	book, reading := j.rule.Group.book, &j.Control
	reading.HasUsers = book.HasUsers(run)
	switch {
	case book.HasCrashed(run):
		reading.Result, reading.Text = control.Broken, "The control, one instance of "+run.Version+", has crashed."
	case shown.Run.Key == run.Key && !shown.MayBeCold:
		reading.Result, reading.Text = shown.Result, guard.DescribeControl(shown, j.rule.counter)
		if shown.IsErrorRate {
			reading.Errors = control.Errors{Rule: j.RuleName, Share: shown.Level.Mean()}
		}
	}
	reading.IsAwaited = reading.IsAwaited && reading.Result == ""
}
