package report

import (
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
	"github.com/bakewatch/bakewatch/watcher"
)

// scheduleTolerance is how late a release may be and still be on schedule.
const scheduleTolerance = 15 * time.Minute

// What would make a figure known.
const (
	needsCommitTime  = "Add committed_at to the event, or announce with --committed-at."
	needsPlannedTime = "Add planned_at to the event, or announce with --planned-at."
	needsObjective   = `Add objective = "99.9%" to the plan.`
	needsResult      = "No watch has ended with a result."
)

func computeDORA(deployments []*Release, period time.Duration) []Figure {
	failed, noRecovery := filterReleases(deployments, (*Release).HasFailed), "No deployment failed."
	if len(failed) > 0 {
		noRecovery = "No recovery is confirmed yet."
	}
	return []Figure{
		computeFrequency(len(deployments), period),
		newFigure("Lead time for changes", "From the commit until the rollout has finished.", needsCommitTime).
			withMedian(deployments, (*Release).leadTime, "deployments"),
		newFigure("Change failure rate", "Deployments that were rolled back, needed a fix, or were left live with a breach.", needsResult).
			withShare(filterReleases(deployments, (*Release).hasResult), (*Release).HasFailed, "deployments", "with a result"),
		newFigure("Time to restore", "From a failed deployment until the service is confirmed healthy.", noRecovery).
			withMedian(failed, (*Release).timeToRestore, "failures"),
	}
}

func computeFrequency(count int, period time.Duration) Figure {
	f := newFigure("Deployment frequency", "How often a new version is deployed and watched.", "That takes a period of at least a day.")
	if period < day {
		return f
	}
	perDay := float64(count) / (period.Hours() / 24)
	f.Value, f.Unit, f.Text = &perDay, "per-day", quantity.FormatNumber(perDay)+" a day"
	if perDay < 1 {
		f.Text = quantity.FormatNumber(7*perDay) + " a week"
	}
	f.Basis = formatCount(count, "deployments") + " in " + FormatDuration(period) + "."
	return f
}

func computeSuccess(releases []*Release, period time.Duration) []Figure {
	ended := filterReleases(releases, (*Release).hasResult)
	planned := filterReleases(releases, func(r *Release) bool { return !r.Change.PlannedAt.IsZero() && (r.hasResult() || !r.LiveAt.IsZero()) })
	judged := filterReleases(releases, (*Release).isDisruptionKnown)
	return []Figure{
		newFigure("On schedule", "Live at most 15 minutes after the planned time.", needsPlannedTime).
			withShare(planned, (*Release).isOnSchedule, "releases", "with a planned time"),
		newFigure("Without disruption", "No rule saw the release degrade its service.", needsResult).
			withShare(judged, func(r *Release) bool { return r.DegradedFor == 0 }, "releases", "that rules could judge"),
		computeDegradedTime(judged),
		computeErrorBudget(releases, max(period, rules.ErrorBudgetPeriod)),
		newFigure("Without fixes", "No rollback and no fix followed. A later fix counts if its event has the label fixes=VERSION.", needsResult).
			withShare(ended, func(r *Release) bool { return r.Remedy == "" || r.isExcused() }, "releases", "with a result"),
		computeGoalShare(ended, "Adoption", kindAdoption),
		computeGoalShare(ended, "Feedback", kindFeedback),
	}
}

func computeResponse(releases []*Release) []Figure {
	breached := filterReleases(releases, func(r *Release) bool { return !r.DetectedAt.IsZero() && !r.isExcused() })
	confirm := newFigure("Time to confirm", "From the decision until the service is confirmed healthy.", "No service was confirmed healthy after a failure.")
	confirm.Key = "time_to_recover" // programs read it
	return []Figure{
		newFigure("Time to detect", "From the deployment to the first breach.", "There was no breach that counts.").
			withMedian(breached, (*Release).TimeToDetect, "problems"),
		newFigure("Time to decide", "From the first breach to the decision to keep or remove the version.", "No breach led to a decision.").
			withMedian(breached, (*Release).timeToDecide, "problems"),
		confirm.withMedian(filterReleases(releases, (*Release).HasFailed), (*Release).timeToRecover, "failures"),
	}
}

func (r *Release) isOnSchedule() bool {
	return !r.LiveAt.IsZero() && r.LiveAt.Sub(r.Change.PlannedAt) <= scheduleTolerance
}

// isDisruptionKnown is false if the rules had too little time, data or power, or missed what people found.
func (r *Release) isDisruptionKnown() bool {
	return r.DegradedFor > 0 || !r.MayBeDegradedLonger && (r.Outcome == watcher.OutcomePassed && r.UncountedBreach == "" || r.hasResult() && r.Symptom != "")
}

func computeDegradedTime(judged []*Release) Figure {
	f := newFigure("Time degraded", "From the start of the harm to its end, unless something else caused it.", "The rules haven't seen enough to tell.")
	if len(judged) == 0 {
		return f
	}
	var sum rules.Duration
	degraded := filterReleases(judged, func(r *Release) bool { return r.DegradedFor > 0 })
	for _, r := range degraded {
		sum += r.DegradedFor
	}
	f = f.withDuration(time.Duration(sum), "By "+formatCount(len(degraded), "releases")+".")
	if open := len(filterReleases(degraded, func(r *Release) bool { return r.MayBeDegradedLonger })); open > 0 {
		f.Text, f.Basis = f.Text+" or more", fmt.Sprintf("%s For %d, the end wasn't seen.", f.Basis, open)
	}
	return f
}

// computeErrorBudget shows the service that used most, because the budgets of services can't be added.
func computeErrorBudget(releases []*Release, period time.Duration) Figure {
	f := newFigure("Error budget used", "Time degraded, as a share of what the plan's objective allows. Of several services, the highest.", needsObjective)
	used, mayBeMore, most, highest := map[string]float64{}, map[string]bool{}, -1.0, ""
	for _, r := range releases {
		if r.Objective == 0 {
			continue
		}
		service, budget := r.Lane.Service, r.Objective.ErrorBudget(period)
		used[service] += float64(r.DegradedFor) / float64(budget)
		mayBeMore[service] = mayBeMore[service] || r.MayBeDegradedLonger
		switch {
		case r.isDisruptionKnown() && used[service] > most:
			most, highest = used[service], service
			f = f.withRatio(most, fmt.Sprintf("%s may be degraded for %s in %s (objective: %s).", service, FormatDuration(budget), FormatDuration(period), r.Objective))
		case f.Value == nil:
			f.Basis = "The time degraded is not known."
		}
	}
	if mayBeMore[highest] {
		f.Text += " or more"
	}
	return f
}

func computeGoalShare(releases []*Release, name, kind string) Figure {
	has := func(r *Release, verdict rules.Verdict) bool {
		return slices.ContainsFunc(r.Measurements, func(m Measurement) bool { return m.RuleKind == kind && m.Verdict == verdict })
	}
	measured := filterReleases(releases, func(r *Release) bool { return has(r, rules.VerdictHealthy) || has(r, rules.VerdictBreached) })
	return newFigure(name, "Releases that met their "+kind+" rules.", fmt.Sprintf("That takes a verdict of a rule with kind = %q.", kind)).
		withShare(measured, func(r *Release) bool { return !has(r, rules.VerdictBreached) || r.isExcused() }, "releases", "measured")
}
