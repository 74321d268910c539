package guard

import (
	"cmp"
	"fmt"
	"math"
	"strings"

	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// MayBeCause is the verdict on a version that a guard has doubts about, without knowing another cause.
const MayBeCause = "This deployment may be the cause."

func (r Result) explain(e *rules.Evaluation) *rules.Reasoning {
	why := &rules.Reasoning{Worse: r.of.describeClaim(e.Reason), ShowsNoLoss: r.isHarmless(), ComesBack: r.of.Course.Returns >= returnsOfPattern}
	var ofUsers, ofVersion []string
	for _, l := range r.Limits {
		why.Guards = append(why.Guards, l.name)
		if l.asks.isAboutUsers() {
			ofUsers = append(ofUsers, l.Reason)
		} else {
			ofVersion = append(ofVersion, l.Reason)
		}
	}
	why.Harm = cmp.Or(strings.Join(ofUsers, " "), r.of.describeHarm())
	if c := r.of; (c.Loss.AreNoErrors || c.Loss.IsOnlyMissing) && c.Start.Served != course.AllServed && c.Now.Sum > 0 {
		why.Harm = fmt.Sprintf("About %s successful responses are lost. %s", formatCount(c.Now.Sum), why.Harm)
	}

	if HasEnded(why) {
		why.Worse, why.Harm = "Earlier: "+why.Worse, "None now."
	}

	blame := e.Attribution
	if ofVersion != nil && blame.Cause != rules.CauseAffectsAllVersions { // milder doubts would contradict that
		blame.Reasons = ofVersion
	}
	isOnlyByTiming := (!r.of.CameWithVersion() || r.of.Loss.IsOnlyMissing) && !r.of.AreOldFine()
	isDoubtedByRule := e.MaxPowerReason != "" && e.AutoRollbackExpectedAt.IsZero() && !r.of.AreOldFine()
	isInDoubt := isDoubtedByRule || r.of.doOldSuffer() || ofVersion != nil || ofUsers != nil && isOnlyByTiming
	why.Blame = blame.String()
	if isInDoubt && blame.Cause == rules.CauseThisDeployment {
		why.Blame = strings.TrimSpace(MayBeCause + " " + strings.Join(blame.Reasons, " "))
	}
	if e.Sign == SignOldFindings {
		why.Blame = "The previous version has these findings too."
	}
	return why
}

func (c *Case) isAboutRequests() bool {
	return c.Now.Count > 0 && (c.Measure == picture.Errors || c.Measure.IsOfDurations())
}

// describeClaim takes the first sentence of a rule's reason, unless the claim is about requests. Those are the figures that the guards weigh.
func (c *Case) describeClaim(reason string) string {
	isEstimate := c.AtMax.IsClaimed && c.AtMax.Standing == course.Estimated
	if !c.isAboutRequests() || isEstimate {
		return rules.FirstSentenceWithoutPeriod(reason) + "."
	}
	text := fmt.Sprintf("%s, usually %s.", c.describe(c.Now), formatMean(c.Measure, c.Usual))
	if c.LacksUsual || c.Usual == 0 && c.Before.Level.Count == 0 && c.Course.Clean == 0 { // nothing is known to be usual
		text = c.describe(c.Now) + "."
	}
	if c.Part != "" {
		return c.Part + ": " + text
	}
	return capitalize(text)
}

func (c *Case) describeHarm() string {
	switch {
	case c.IsOfImage:
		return "Not measured. The scan has more findings than the plan allows."
	case c.Start.Served == course.NoneServed:
		return "All users: no instance serves."
	case c.Start.Served == course.AllServed:
		return "None yet: the old instances serve all users."
	case c.Counter.AreRetries && c.Load.Now.Failed > 0:
		return fmt.Sprintf("%s of %s attempts were retried in %s.", formatCount(c.Load.Now.Failed), formatCount(c.Load.Now.Requests), phrase.Minutes(c.Load.Now.Span))
	case c.Counter.IsSet() && c.Load.Now.Failed > 0:
		return fmt.Sprintf("%s of %s %s %s in %s.", formatCount(c.Load.Now.Failed), formatCount(c.Load.Now.Requests), c.Counter.Metric, c.Counter.Verb(), phrase.Minutes(c.Load.Now.Span))
	case c.Measure == picture.Errors && c.Load.Now.Failed > 0:
		return fmt.Sprintf("%s of the service's %s requests failed in %s.", formatCount(c.Load.Now.Failed), formatCount(c.Load.Now.Requests), phrase.Minutes(c.Load.Now.Span))
	case c.Measure == picture.Rejections && c.Load.Now.Failed > 0:
		return fmt.Sprintf("%s of the service's %s requests were refused in %s.", formatCount(c.Load.Now.Failed), formatCount(c.Load.Now.Requests), phrase.Minutes(c.Load.Now.Span))
	case c.MeanDelay != nil && *c.MeanDelay >= FeltDelay:
		return fmt.Sprintf("Users wait about %s longer on average.", formatMean(picture.MeanDuration, c.MeanDelay.Seconds()))
	case c.Delay != nil:
		return fmt.Sprintf("Users wait about %s longer.", formatMean(picture.MeanDuration, c.Delay.Seconds()))
	case c.Measure == picture.Exhaustion:
		return "Requests will fail once the instances run out of memory or handles."
	case c.Measure == picture.Cost:
		return "None unless the CPU runs short. The plan limits what a request may cost."
	case c.Loss.IsOfCallers:
		return "The users of its callers are affected."
	case c.Loss.IsSeenByProbe && c.Now.Sum > 0:
		return fmt.Sprintf("About %s successful responses are lost, and a probe from outside fails too.", formatCount(c.Now.Sum))
	case c.Loss.IsSeenByProbe:
		return "Users who ask what the probe asks probably get no good response."
	case c.IsWritten:
		return "Not measured. The plan's own limit or severity makes it a breach."
	case c.Measure == picture.MissingRequests:
		return "Users get no response, unless their requests went elsewhere."
	case c.Measure == picture.InstancesDown && c.Now.Mean() >= 1:
		return "All users whom no older instance serves."
	case c.Measure == picture.Crashes:
		return "Each crash cuts off requests."
	case c.Measure == picture.InstancesDown:
		return "Requests will fail once the other instances can't take the load."
	}
	return "It is unknown whether users are affected."
}

// listSignsOfBlame claims only what was measured.
func (c *Case) listSignsOfBlame() (signs []string) {
	if c.AreOldFine() && !c.Old.FailsRequests {
		finding := "is fine in the same minutes"
		if c.Old.AreGone && c.Control.Result == "" {
			finding = "was fine until it was replaced"
		}
		signs = append(signs, fmt.Sprintf("%s %s: %s.", cmp.Or(c.Old.Name, "The old version"), finding, c.describe(c.Old.Level)))
	}
	switch after := c.Since.Sub(c.Release.DeployedAt); {
	case c.Since.IsZero():
	case after < c.Release.Minute && c.Incident.IsOpen(): // it began with an earlier one
		signs = append(signs, "This version has had it from its start.")
	case after < c.Release.Minute:
		signs = append(signs, "It began with the deployment.")
	case c.Course.Clean == 0:
		signs = append(signs, fmt.Sprintf("It began at most %s after the deployment.", phrase.Minutes(after)))
	default:
		signs = append(signs, fmt.Sprintf("It began %s after the deployment.", phrase.Minutes(after)))
	}
	if age, is := c.findSameAge(); is {
		signs = append(signs, fmt.Sprintf("It meets each instance %s after its start.", phrase.Minutes(age)))
	} else if !c.CameWithVersion() && c.brokeOneAfterAnother() {
		signs = append(signs, "The instances broke one after another.")
	}
	if c.doOldSuffer() {
		signs = append(signs, fmt.Sprintf("%s has had it too since then, so the release may break something that both use.", cmp.Or(c.Old.Name, "The old version")))
	}
	if c.Incident.IsOpen() {
		signs = append(signs, "The release before it had this regression too.")
	}
	if c.Course.Returns >= returnsOfPattern {
		signs = append(signs, fmt.Sprintf("It has come back %d times.", c.Course.Returns))
	}
	return signs
}

// doOldSuffer is for trouble that no guard excuses by them.
func (c *Case) doOldSuffer() bool {
	isShared := c.Scale().Suffers(c.Old.Level) && !c.AreOldFine() || c.Control.Result == control.AsBad
	return isShared && c.mayHaveBrokenBoth() && !c.followsBadVersion()
}

// describe returns a clause, such as "30% of requests fail (90 of 300)".
func (c *Case) describe(l picture.Level) string {
	return describeLevel(c.Measure, c.Counter, c.Edge, l)
}

func describeLevel(m picture.Measure, of picture.OwnCounter, edge float64, l picture.Level) string {
	mean, counts := formatMean(m, l.Mean()), formatCount(l.Sum)+" of "+formatCount(l.Count)
	switch m {
	case picture.Errors:
		return fmt.Sprintf("%s (%s)", of.Describe(mean), counts)
	case picture.Rejections:
		return fmt.Sprintf("%s of requests are refused or redirected (%s)", mean, counts)
	case picture.SlowRequests:
		return fmt.Sprintf("%s of requests take over %s (%s)", mean, FormatEdge(edge), counts)
	case picture.MeanDuration:
		return "requests take " + mean + " on average"
	case picture.MissingRequests:
		return mean + " of the expected requests are missing"
	case picture.InstancesDown:
		return counts + " instances don't serve"
	case picture.Crashes:
		return counts + " instances keep crashing"
	case picture.Exhaustion, picture.Cost:
		return counts + " instances need too much"
	case picture.Alerts:
		return counts + " alerts fire"
	default:
		return fmt.Sprintf("%s are bad (%s)", mean, counts)
	}
}

func formatMean(m picture.Measure, mean float64) string {
	if m == picture.MeanDuration {
		return quantity.Format(mean, quantity.UnitSeconds)
	}
	return quantity.Format(mean, quantity.UnitRatio)
}

func formatCount(n float64) string { return quantity.FormatNumber(math.Round(n)) }

func capitalize(text string) string { return strings.ToUpper(text[:1]) + text[1:] }

// FormatEdge returns what slow requests take longer than.
func FormatEdge(seconds float64) string {
	if seconds == picture.UnnamedEdge {
		return "the recording's limit"
	}
	return quantity.Format(seconds, quantity.UnitSeconds)
}
