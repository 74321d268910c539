package watcher

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/history"
	"github.com/bakewatch/bakewatch/watcher/internal/topic"
)

// This file says whose samples a watch judges. They are the version's if a witness shows that, or if its sender says so and
// nothing contradicts it. Otherwise they are a guess, which may only ask. For another version's, see arrival.go.

// guess is zero if the samples are the version's.
type guess struct {
	reason string
	// sparesLife says that it is only about requests. Instances that are down may still be the version's.
	sparesLife bool
	// spared is the time in which trouble that begins shows that the version runs.
	spared rules.TimeRange
	until  time.Time // zero: it has no end
}

func (l Lane) findGuess(in LaneInput) guess {
	w := l.OpenWatch
	version, seen := w.Deployment.Version, findTurnover(w, in)
	areOldOnly := seen != nil && seen.FindReplacement(w.eventTime().Add(-usualAnnouncementDelay)).New == 0
	isOnlyAwaited := areOldOnly && mayFindStart(w) && w.start.witness == "" && !seen.LabelsTell && findByInstances(l, seen).arrival == history.Awaited
	switch {
	case w.reopens != nil:
		return guess{}
	case w.start.isGuess && !w.start.isLive:
		reason := fmt.Sprintf("Its instances restarted long before the event, and nothing shows that they run %s.", version)
		return guess{reason: reason, spared: findTimeSinceRollout(w, seen, in.Now)}
	case w.isUnconfirmedJob():
		return guess{reason: describeUnconfirmedJob(version), sparesLife: seen != nil && !areOldOnly}
	case isOnlyAwaited:
		withEvent := rules.TimeRange{From: w.eventTime().Add(-maxScrapeDelay), To: w.eventTime().Add(maxScrapeDelay)} // as after a hot reload
		return guess{reason: fmt.Sprintf("No instance has been replaced yet, so %s may not be running.", version), sparesLife: true, spared: withEvent}
	case w.mayJudgeOtherEnvironment():
		return guess{reason: w.describeSharedSeries()}
	}
	return l.findGuessFromQueue(in.Now)
}

// findTimeSinceRollout returns zero unless most instances have been replaced since the event, or all are down.
func findTimeSinceRollout(w *Watch, seen *course.Turnover, now time.Time) rules.TimeRange {
	from := w.eventTime().Add(-maxScrapeDelay)
	if seen == nil || !seen.FindReplacement(from).IsMost() && !seen.EmptySince.After(from) {
		return rules.TimeRange{}
	}
	return rules.TimeRange{From: from, To: now}
}

// findGuessFromQueue doubts a watch whose version may be on its way out.
func (l Lane) findGuessFromQueue(now time.Time) guess {
	next := l.Ledger.Queue.FindNext()
	switch {
	case next.Version == "":
	case !l.wouldShowSuccessor():
		return guess{reason: fmt.Sprintf("A job has reported %s since, and nothing would show whether that serves.", next.Version)}
	case next.Step == rules.DeploymentStarted && now.Sub(next.OccurredAt) < maxScrapeDelay:
		return guess{reason: fmt.Sprintf("The rollout of %s has just begun.", next.Version), until: next.OccurredAt.Add(maxScrapeDelay)}
	}
	return guess{}
}

// limit returns a copy if it changes a breach.
func (g guess) limit(plan *rules.Plan, evaluations []rules.Evaluation) []rules.Evaluation {
	if g == (guess{}) {
		return evaluations
	}
	evaluations = slices.Clone(evaluations)
	for i, e := range evaluations {
		spec, _ := plan.FindRule(e.RuleName)
		isSpared := g.sparesLife && (spec.Kind == rules.KindInstances || spec.Kind == rules.KindPods)
		isSpared = isSpared || e.Attribution.BeganAt.After(g.spared.From) && e.Attribution.BeganAt.Before(g.spared.To)
		isLimitedLonger := !g.until.IsZero() && e.MaxPower < rules.PowerAuto
		if e.Verdict != rules.VerdictBreached || isSpared || isLimitedLonger {
			continue
		}
		guard.Doubt{Name: guard.UnknownVersion, Reason: g.reason}.Limit(&evaluations[i])
		evaluations[i].AutoRollbackExpectedAt = g.until
	}
	return evaluations
}

func (w *Watch) isUnconfirmedJob() bool {
	return w.Deployment.IsJob && w.reopens == nil && w.start.witness == "" && !w.start.isLive
}

// mayNotHaveCome keeps a version from passing, and from becoming a target.
func (w *Watch) mayNotHaveCome() bool { return w.start.arrival.IsPending() || w.isUnconfirmedJob() }

func (w *Watch) mayJudgeOtherEnvironment() bool {
	return w.Deployment.SharesSeriesWith != "" && w.start.witness == ""
}

func (w *Watch) describeSharedSeries() string {
	return fmt.Sprintf("The plan selects the same series in %s, so the requests may not be this version's.", w.Deployment.SharesSeriesWith)
}

func describeUnconfirmedJob(version string) string {
	return fmt.Sprintf("Only a job has reported %s. No label, no new instance and no executor shows that it was deployed.", version)
}

// newWitnessNote is for a watch that would otherwise go by a guess.
func newWitnessNote(l Lane, in LaneInput) (Entry, bool) {
	w := l.OpenWatch
	if w == nil || w.RollbackDecision != nil {
		return Entry{}, false
	}
	live := cmp.Or(in.LiveVersion, &LiveVersionObservation{})
	isLive := live.IsFresh && live.Version == w.Deployment.Version && !in.IsLiveVersionAssumed
	needsWitness := !mayFindStart(w) && (w.isUnconfirmedJob() || w.mayJudgeOtherEnvironment())
	switch {
	case isLive && !w.start.isLive && (w.start.isGuess || w.isUnconfirmedJob()):
		return newNoteAboutStart(topic.StartFound, history.Start{KnownBy: history.Executor}, ""), true
	case needsWitness && l.inputHasUsableEvaluations(in) && isSeenServing(l, in):
		return newNoteAboutStart(topic.StartFound, history.Start{KnownBy: history.Instances}, ""), true
	}
	return Entry{}, false
}

// newUnconfirmedJobEndEntry leaves the version before it live.
func (l Lane) newUnconfirmedJobEndEntry(now time.Time) Entry {
	l.Ledger = l.ledgerWithoutDeployment()
	text := describeUnconfirmedJob(l.OpenWatch.Deployment.Version) + " If this job deploys, say so with when in its [events] table, or let it announce."
	return l.newWatchClosedEntry(now, OutcomeUndecided, text)
}

// EndsUnconfirmedJob is true for an end without harm, of a version that may never have run. No one has to look at that.
func (e Entry) EndsUnconfirmedJob() bool {
	if e.Kind != EntryWatchClosed || e.Outcome != OutcomeUndecided || e.Ledger == nil {
		return false
	}
	last := e.Ledger.lastWatch()
	return last != nil && last.WasUnconfirmedJob && last.BreachedRuleName == ""
}

// DescribeUnconfirmedJobs returns a sentence if only jobs tell of the lane's releases, and nothing has confirmed any of the last ones.
func (l Ledger) DescribeUnconfirmedJobs() string {
	isOther := func(p PastWatch) bool { return !p.WasUnconfirmedJob }
	if len(l.PastWatches) == 0 || slices.ContainsFunc(l.PastWatches, isOther) {
		return ""
	}
	return "Only jobs report its releases, and no label, new instance or executor has confirmed one."
}
