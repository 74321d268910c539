package work

import (
	"cmp"
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/internal/ceiling"
	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/losses"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// mostProbeRate is in requests a second. A route that loses no more may have had only its probes.
const mostProbeRate = 1

func isWholeRefusal(l *losses.Loss) bool { return l.IsReplaced && l.Route == "" && l.Instance == "" }

// AcceptLostRoutes takes effect with the next step.
func (e *evidence) AcceptLostRoutes(accepted ceiling.List) { e.accepted = accepted }

func (e *evidence) followLosses(step *picture.Step) {
	e.finder.Accepted = e.accepted
	e.loss = e.finder.Add(step, e.rollout)
	if e.loss == nil {
		return
	}
	if isMeant := e.removesTraffic && !e.isLikeErrors(e.loss); isMeant {
		e.loss = nil
	}
}

func (r *rule) isLikeErrors(l *losses.Loss) bool {
	return l.IsLikeErrors && r.settings.RefusalsRollBack
}

func (e *evidence) withLoss(result guard.Finding) guard.Finding {
	switch l := e.loss; {
	case result.Verdict == rules.VerdictBreached:
		e.loss = nil
	case l != nil && l.IsProven:
		result.Verdict, result.Sign, result.Reason = rules.VerdictBreached, "", l.Reason
	case result.Verdict != rules.VerdictHealthy:
	case l != nil && !l.IsUnjudged:
		result.Verdict, result.Sign, result.Reason = rules.VerdictInconclusive, rules.SignDoubt, l.Reason
	case result.Sign == rules.SignIdle:
	case l != nil:
		result.Sign, result.Reason = rules.SignRemark, l.Reason
	case e.finder.LacksPastOfFalls():
		result.Sign = rules.SignRemark
		result.Reason += " Whether some requests or a small route are missing wasn't judged: there is too little history."
	case e.finder.LacksPastOfRoutes():
		result.Sign = rules.SignRemark
		result.Reason += " Whether a small route has lost its requests wasn't judged: there is too little history."
	}
	if change := e.finder.DescribeFewerSuccesses(); change != "" && e.loss == nil && result.Verdict == rules.VerdictHealthy {
		result.Sign = cmp.Or(result.Sign, rules.SignRemark)
		result.Reason += " " + change
	}
	if l := e.loss; l != nil && result.Reason == l.Reason {
		addLostShare(&result, l)
	}
	return result
}

// addLostShare is for the losses that a plot of all requests wouldn't show.
func addLostShare(result *guard.Finding, l *losses.Loss) {
	title := "Lost successful responses"
	if part := cmp.Or(l.Route, l.Instance); part != "" {
		title = fmt.Sprintf("%.80s: lost successful responses", part)
	} else if !l.IsReplaced {
		return
	}
	if l.Expected() > 0 {
		result.AddSubject(rules.Figure{Title: title, Value: l.Now().Mean(), Unit: string(quantity.UnitRatio)})
	}
}

// GraveLoss implements grave.Answers.
func (e *evidence) GraveLoss() (text string, since time.Time) {
	l := e.loss
	if l == nil || !l.IsProven || !l.IsGrave {
		return "", time.Time{}
	}
	return l.Reason, e.ago(l.Duration)
}

func (e *evidence) testifyLoss(c *guard.Case, l *losses.Loss) {
	c.Part, c.Now, c.Since = l.Route, l.Now(), e.ago(l.Duration)
	c.Course.Clean = course.TimeClean(e.rollout, e.firstServedAt, c.Since)
	c.Before.Level = l.Before.Level()
	c.Old.Level, c.Old.New = l.Old.Level(), c.Now
	c.Loss.IsOfUsers = l.Instance == "" && (l.IsGrave || isWholeRefusal(l) || l.Level().Sum > mostProbeRate*l.Duration.Seconds())
	c.Loss.AreRefusals = l.IsReplaced
	if e.removesTraffic { // it may be meant, so not even a probe confirms it
		c.Loss.AreNoErrors, c.Loss.IsOfUsers = true, false
		return
	}
	if e.isLikeErrors(l) {
		c.Measure, c.Part = picture.Rejections, ""
		c.IsWritten, c.HasOwnClock = e.settings.IsRaised, false // a written for only adds to the waits
		return
	}
	if l.IsReplaced {
		// A route may have been removed on purpose, whatever the rule's severity.
		mayBeRemoved := e.source.Rejected == nil && l.SparesRoutes
		c.Loss.AreNoErrors = !e.settings.IsRaised || !isWholeRefusal(l) || mayBeRemoved
		return
	}
	c.Measure, c.Loss.IsOnlyMissing = picture.MissingRequests, true
}
