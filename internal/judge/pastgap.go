package judge

import (
	"cmp"
	"slices"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/read"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
)

// pastGap is what a rule couldn't read of its past. That must lead to neither a pass nor a rollback, but a total failure needs no past.
type pastGap struct {
	// isPending says that the days are still being read.
	isPending bool
	// ofDay says why the rule doesn't know what is usual, and ofWeek why it knows only a day.
	ofDay, ofWeek error
	// knowsLastInstances is about the minutes before the deployment.
	knowsLastInstances bool
}

// ReadingReason is that of a rule that waits for its past.
const ReadingReason = "Reading the baseline."

// findPastGap finds none for a plain limit, which knows what to do without its past.
func (r *Rule) findPastGap(past *picture.Past) pastGap {
	g, gaps := r.Group, r.Group.Reader.Gaps()
	gap := pastGap{knowsLastInstances: past.Before != nil && past.Before.Fleet.Err == nil}
	switch {
	case g.Depth != read.WholePast:
		gap.isPending = g.WantedDepth == read.WholePast
	case r.readsDurations:
		gap.ofDay, gap.ofWeek = past.DurationsErr, gaps.Durations
	case r.Kind == rules.KindInstances:
		gap.ofDay, gap.ofWeek = past.Fleet.Err, cmp.Or(past.Fleet.DowntimesErr, gaps.Instances, gaps.Answers)
	case r.IsSideRule():
		gap.ofDay, gap.ofWeek = past.Fleet.Err, cmp.Or(gaps.Instances, gaps.Answers)
	default:
		gap.ofDay, gap.ofWeek = past.AnswersErr, gaps.Answers
	}
	return gap
}

// allowForPastGap keeps a rule that lacks its past from passing a version, and doubts its breach.
func (r *Rule) allowForPastGap(e *rules.Evaluation) {
	gap := r.pastGap
	err := cmp.Or(gap.ofDay, gap.ofWeek)
	if err == nil && !gap.isPending || e.Verdict == rules.VerdictBlind {
		return
	}
	isBreached := e.Verdict == rules.VerdictBreached
	needsDays := r.readsDurations || r.IsSideRule() // durations, CPU and memory vary too much to be judged by half an hour
	mayStillBeRead := !IsRefusal(err)
	hasNoComparison := r.JudgesRequests() && !hasLiveControl(e)
	switch {
	case gap.isPending && (needsDays || !isBreached):
		*e = rules.Evaluation{RuleName: e.RuleName, Verdict: rules.VerdictInconclusive, MaxPower: rules.PowerNone, EvaluatedInstant: e.EvaluatedInstant, Reason: ReadingReason}
	case isBreached:
		r.findDoubtOfPast(e, mayStillBeRead).Limit(e)
	case gap.ofDay == nil, r.IsSideRule():
	case mayStillBeRead, hasNoComparison:
		*e = rules.Evaluation{RuleName: e.RuleName, Verdict: rules.VerdictBlind, MaxPower: rules.PowerAuto, EvaluatedInstant: e.EvaluatedInstant, Reason: describeFailedBaseline(err)}
	}
	if err != nil && !phrase.Quotes(e.Reason, rules.DescribeQueryError(err)) {
		e.Reason += " A part of the past is unknown. " + rules.DescribeQueryError(err)
	}
}

// findDoubtOfPast is for a breach. A control in the same minutes stands in for the week, or for a day that the server refuses
// for good. Without a control, the day is enough only if the server refuses the week.
func (r *Rule) findDoubtOfPast(e *rules.Evaluation, mayStillBeRead bool) guard.Doubt {
	lacksDay := r.pastGap.ofDay != nil
	isDayAwaited := lacksDay && mayStillBeRead
	switch {
	case r.seesTotalFailure(e):
	case r.pastGap.isPending:
		return guard.Doubt{Name: guard.NoPast, Reason: "The baseline isn't read yet."}
	case hasLiveControl(e) && !isDayAwaited:
	case lacksDay, mayStillBeRead:
		return guard.Doubt{Name: guard.NoPast, Reason: "A part of the service's past can't be read."}
	}
	return guard.Doubt{}
}

// seesTotalFailure takes a crash loop only if the last half hour is known, which would show an earlier one.
func (r *Rule) seesTotalFailure(e *rules.Evaluation) bool {
	if r.Kind == rules.KindInstances {
		return e.Sign == rules.SignCrashLoop && r.pastGap.knowsLastInstances
	}
	return r.Kind == "error-rate" && e.MeasuredValue != nil && *e.MeasuredValue >= course.NearlyAll
}

func hasLiveControl(e *rules.Evaluation) bool {
	return slices.ContainsFunc(e.Comparisons, func(c rules.ComparisonResult) bool {
		return c.MissingReason == "" && (c.ControlKind == rules.ControlPreviousVersion || c.ControlKind == rules.ControlToggleOff)
	})
}

func describeFailedBaseline(err error) string {
	return "Reading the baseline failed. " + rules.DescribeQueryError(err)
}

// IsPastPending reports whether the rule is a stand-in, while the days are still being read.
func (r *Rule) IsPastPending() bool { return r.pastGap.isPending }
