package watcher

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/internal/versionname"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/history"
)

// This file asks the metrics when a version's instances came. start.go acts on the answer.

const (
	// maxLateness is how long after a rollout without labels its event may come: a pipeline's quarter of an hour, and a clock's error.
	maxLateness = 15*time.Minute + usualAnnouncementDelay
	// maxLookBack is about as much as a watch reads of its instances' past.
	maxLookBack = 30 * time.Minute
)

// sighting is what the metrics say about the watched version. The zero value says nothing.
type sighting struct {
	arrival history.Arrival
	by      history.Witness
	course.Change
	// servesFrom is when they first had users; zero: they are an idle slot. lastAt is when the last one showed, if no label tells.
	servesFrom, lastAt time.Time
	// isRolledOut says that the older instances no longer serve.
	isRolledOut bool
	// hasBegun says that there are new ones, but too few for a rollout. Change is theirs.
	hasBegun bool
}

// bringsInstances is false for deployments that may replace none, and for those whose event comes from what runs them.
func bringsInstances(d rules.Deployment, previous string, plan *rules.Plan) bool {
	selection := plan.SeriesSelection
	changesOnlySettings := versionname.IsSameCode(d.Version, previous) || previous == "" && versionname.HasSettings(d.Version)
	isSwitch := d.Strategy == rules.StrategyFeatureToggle || d.Slot != "" || len(selection.SlotMatchers) > 0
	isOfCluster := d.Image != "" || selection.PodLabel != ""
	isStep := d.ShouldWatchAgain || d.StageName != "" || d.Step == rules.DeploymentRolledBackToVersion
	return !changesOnlySettings && !isSwitch && !isOfCluster && !isStep
}

// mayFindStart reports whether the instances can tell more about the watch's start than its event.
func mayFindStart(w *Watch) bool {
	isOwnEvent := w.reopens == nil && !w.wasDiscovered && !w.IsRollbackDeployment
	return isOwnEvent && bringsInstances(w.Deployment, w.Deployment.PreviousVersion, w.Plan)
}

// findTurnover returns nil unless the rules have judged the open watch as it is now.
func findTurnover(w *Watch, in LaneInput) *course.Turnover {
	seen := in.Serving.Turnover
	if seen == nil || predatesStart(w, in) || seen.Version != w.CurrentlyJudgedDeployment().Version {
		return nil
	}
	return seen
}

// predatesStart reports whether the input was judged from another start, by a label that has been given up, or before the wait began.
func predatesStart(w *Watch, in LaneInput) bool {
	seen := in.Serving.Turnover
	if seen == nil || w.RollbackDecision != nil {
		return false
	}
	hasUsedLabel := w.start.constant != "" && len(seen.ListLabels()) > 0
	hasClaimedShare := w.start.owesNoShare() && in.EvaluationRound != nil && slices.ContainsFunc(in.EvaluationRound.Evaluations, missesUsers)
	return !seen.CountsFrom.Equal(w.Deployment.OccurredAt) || hasUsedLabel || hasClaimedShare
}

func missesUsers(e rules.Evaluation) bool {
	return e.Verdict == rules.VerdictBreached && e.Sign == rules.SignNoUsers
}

func findSighting(l Lane, in LaneInput, seen *course.Turnover) sighting {
	var found sighting
	if seen.LabelsTell {
		found = findByLabel(l, in, seen)
	} else {
		found = findByInstances(l, seen)
	}
	found.servesFrom = seen.FindSwitch(found.SeenAt)
	return found
}

// isSeenServing reports whether the metrics show the watched version's label now or, without labels, its rollout.
func isSeenServing(l Lane, in LaneInput) bool {
	seen := findTurnover(l.OpenWatch, in)
	switch {
	case seen == nil:
		return false
	case seen.LabelsTell:
		own, _ := seen.FindVersion()
		return own.IsThere
	}
	_, isFound := findRollout(l, seen)
	return isFound
}

func findByLabel(l Lane, in LaneInput, seen *course.Turnover) sighting {
	labels := seen.ListLabels()
	own, hasCome := seen.FindVersion()
	switch {
	case hasCome:
		areOthersIdle := in.Serving.Requests > 0 && in.Serving.OlderShare < serving.RealShare
		return sighting{arrival: history.Arrived, by: history.Label, Change: own.Change, isRolledOut: len(labels) <= 1 || areOthersIdle}
	case len(labels) == 0:
		return sighting{}
	case slices.ContainsFunc(labels, func(p course.Presence) bool { return isNewLabel(l, p, l.OpenWatch.eventTime().Add(-MaxLabelDelay)) }):
		return sighting{} // it may be the version under another name
	}
	return sighting{arrival: history.Awaited, by: history.Label}
}

// isNewLabel is true for one that has appeared since then, and is that of no version which the lane knows.
func isNewLabel(l Lane, p course.Presence, since time.Time) bool {
	return p.SeenAt.After(since) && len(l.versionsCalled(p.Label)) == 0
}

func findByInstances(l Lane, seen *course.Turnover) sighting {
	w, habits := l.OpenWatch, l.Ledger.Habits
	r, isFound := findRollout(l, seen)
	if isFound {
		return sighting{arrival: history.Arrived, by: history.Instances, Change: r.Change, lastAt: r.LastAt, isRolledOut: r.IsWhole()}
	}
	switch {
	case !seen.SeesInstances():
	case habits.ReplacesInstances && !mayShareRollout(l, seen):
		return sighting{arrival: history.Awaited, by: history.Instances, Change: r.Change, hasBegun: r.New > 0}
	case habits.ReplacesInstances, seen.HasStartTimes && !habits.KeepsInstances, w.start.holdsBake:
		return sighting{arrival: history.Unseen, by: history.Instances, Change: r.Change, hasBegun: r.New > 0}
	}
	return sighting{}
}

// mayShareRollout is true if instances were replaced just before the event, which may be those of the last deployment or rollback.
func mayShareRollout(l Lane, seen *course.Turnover) bool {
	at := l.OpenWatch.eventTime()
	isPrompt := l.OpenWatch.OpenedAt.Sub(at) < usualAnnouncementDelay
	return isPrompt && seen.FindReplacement(at.Add(-usualAnnouncementDelay)).IsMost()
}

// findRollout returns the replacement of instances that the watch's event is about.
func findRollout(l Lane, seen *course.Turnover) (course.Replacement, bool) {
	w := l.OpenWatch
	at, earliest, lead := w.eventTime(), findEarliestStart(l), usualAnnouncementDelay
	if isFullyLiveStep(w.SeenDeploymentEvents[0].Step) { // an event that begins a rollout is never about an earlier one
		lead = rules.MaxDeployAnnouncementDelay
		whole := seen.FindReplacement(later(earliest, at.Add(-maxLookBack)))
		if whole.IsWhole() && at.Sub(whole.LastAt) <= maxLateness && whole.SeenAt.Before(at) {
			return whole, true
		}
	}
	r := seen.FindReplacement(later(findEndOfLastRollout(l), at.Add(-lead)))
	return r, r.IsMost() || w.Deployment.Strategy == rules.StrategyCanary && r.New > 0
}

// findEarliestStart keeps a late event without labels from claiming the instances of the deployment before it. That one's may have been early.
func findEarliestStart(l Lane) time.Time {
	last := l.Ledger.lastWatch()
	if last == nil || !last.RolledBackAt.IsZero() {
		return findEndOfLastRollout(l)
	}
	return slices.MinFunc([]time.Time{last.ClosedAt, last.startedAt().Add(MaxLabelDelay)}, time.Time.Compare)
}

// findEndOfLastRollout allows the instances of the lane's last deployment or rollback the usual time to show. The event's own may show a scrape before it.
func findEndOfLastRollout(l Lane) time.Time {
	last := l.Ledger.lastWatch()
	if last == nil {
		return time.Time{}
	}
	end := later(last.startedAt(), last.RolledBackAt).Add(usualAnnouncementDelay)
	return slices.MinFunc([]time.Time{end, l.OpenWatch.eventTime().Add(-maxScrapeDelay)}, time.Time.Compare)
}

func later(a, b time.Time) time.Time { return slices.MaxFunc([]time.Time{a, b}, time.Time.Compare) }
