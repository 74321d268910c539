package report

import (
	"cmp"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// Name returns the service, its feature flag if there is one, and the version.
func (r *Release) Name() string {
	return strings.TrimSpace(r.Lane.Service+" "+r.Lane.FeatureFlag) + " " + r.Version
}

// State says where a release stands.
type State struct {
	Word      string // "Rolled back"
	Predicate string // "was rolled back"
}

var statesByOutcome = map[watcher.WatchOutcome]State{
	watcher.OutcomePassed:                {"Passed", "passed"},
	watcher.OutcomeRolledBack:            {"Rolled back", "was rolled back"},
	watcher.OutcomeRollbackFailed:        {"Rollback failed", "could not be rolled back"},
	watcher.OutcomeRollbackResultUnknown: {"Rollback unclear", "may not have been rolled back"},
	watcher.OutcomeKeptByVotes:           {"Kept", "was kept by vote"},
	watcher.OutcomeBreachedButLeftLive:   {"Left live", "was left live after a breach"},
	watcher.OutcomeUndecided:             {"Undecided", "could not be judged"},
	watcher.OutcomeSuperseded:            {"Replaced", "was replaced before its watch ended"},
	watcher.OutcomeCancelled:             {"Cancelled", "was cancelled"},
}

// State returns the outcome of the watch, unless more became known afterwards.
func (r *Release) State() State {
	switch {
	case r.IsFalseAlarm:
		return State{"False alarm", "was flagged by mistake"}
	case r.IsCleared:
		return State{"Cleared", "was rolled back, and cleared, because the older version had the problem too"}
	case r.IsWorse:
		return State{"Worse after rollback", "was rolled back, and that made things worse"}
	case r.IsBlameInDoubt:
		return State{"Cause in doubt", "was rolled back, but that didn't help, so it may not be the cause"}
	case r.Remedy == RemedyRevert:
		return State{"Rolled back", "was rolled back outside Bakewatch"}
	case r.Remedy == RemedyFix:
		return State{"Needed a fix", "needed a fix"}
	case r.Remedy == RemedyFallback && r.Outcome == watcher.OutcomeRollbackFailed:
		return State{"Fallback failed", "stayed live, and its fallback failed"}
	case r.Remedy == RemedyFallback && r.Outcome == watcher.OutcomeRollbackResultUnknown:
		return State{"Fallback unclear", "stayed live, and its fallback may have failed"}
	case r.hasFailedInShadow():
		return State{"Failed in shadow", "failed in shadow mode"}
	case r.WentBackWith != "" && r.Outcome == watcher.OutcomeRolledBack:
		return State{"Went back too", "went back with " + r.WentBackWith}
	case r.Outcome != "":
		return cmp.Or(statesByOutcome[r.Outcome], State{"Ended", "is no longer watched"})
	case r.Remedy == RemedyRollback, r.WentBackWith != "":
		return State{"Rolling back", "is being rolled back"}
	case r.Remedy == RemedyFallback:
		return State{"Fallback", "can't be rolled back, so the fallback runs"}
	case r.IsAsking():
		return State{"Asked", "waits for an answer"}
	case r.IsBreachedNow():
		return State{"Worse", "breaches a rule"}
	}
	return State{"In progress", "is being watched"}
}

// IsAsking reports whether a question about the release is open.
func (r *Release) IsAsking() bool {
	return r.Phase == watcher.PhaseAwaitingVotes || r.Phase == watcher.PhaseVetoCountdown
}

// IsBreachedNow reports whether the release is being watched and breaches a rule.
func (r *Release) IsBreachedNow() bool { return r.Outcome == "" && r.breachedRule != "" }

// Headline returns text such as "checkout 2.4.0 was rolled back".
func (r *Release) Headline() string { return r.Name() + " " + r.State().Predicate }

// DescribeProblem says briefly what was wrong, or returns "".
func (r *Release) DescribeProblem() string {
	if r.Symptom != "" {
		return rules.FirstSentenceWithoutPeriod(r.Symptom) + "."
	}
	problem := r.UncountedBreach
	if problem == "" && r.WasMissed {
		return "Bakewatch missed it. After its watch had ended, people chose " + cmp.Or(r.RemedyVersion, "to act") + "."
	}
	if problem == "" && r.Remedy != "" {
		return "No rule found a problem, but people chose " + cmp.Or(r.RemedyVersion, "to act") + "."
	}
	return problem
}

// DescribeResponse returns text such as "Found in 2 min, confirmed healthy 1 min later.", or "".
func (r *Release) DescribeResponse() string {
	found, known := r.TimeToDetect()
	if !known {
		return ""
	}
	text := "Found in " + FormatDuration(found)
	if recovered, known := r.TimeFromDetectionToRecovery(); known {
		text += ", confirmed healthy " + FormatDuration(recovered) + " later"
	}
	return strings.TrimSpace(text + ". " + r.withheld)
}

// Fact is a named text.
type Fact struct{ Name, Text string }

// ListChangeFacts returns what the events say about the change, without notes and links.
func (r *Release) ListChangeFacts() []Fact {
	c := r.Change
	return slices.DeleteFunc([]Fact{
		{"Version", r.Version},
		{"Replaced", r.PreviousVersion},
		{"Part of", c.ReleaseName},
		{"Commit", c.Commit},
		{"Artifact", c.Artifact},
		{"Written by", strings.Join(c.Authors, ", ")},
		{"Deployed by", c.DeployedBy},
		{"Sent by", c.SentBy},
	}, func(f Fact) bool { return f.Text == "" })
}

// ComputeCost returns the figures of what the release cost.
func (r *Release) ComputeCost() []Figure { return append(r.computeTimes(), r.computeImpact()...) }

func (r *Release) computeTimes() []Figure {
	only := []*Release{r}
	figures := []Figure{computeDegradedTime(filterReleases(only, (*Release).isDisruptionKnown)), computeErrorBudget(only, rules.ErrorBudgetPeriod)}
	if r.HadTrouble() && !r.isExcused() {
		figures = append(figures, computeResponse(only)...)
	}
	for i, f := range figures {
		if f.Unit == "seconds" { // "Median of 1" says nothing
			figures[i].Basis = f.Definition
		}
		figures[i].Definition = ""
	}
	return figures
}

// ComputeDelivery returns the release's lead time and its delay.
func (r *Release) ComputeDelivery() []Figure {
	lead, delay := newFigure("Lead time", "", needsCommitTime), newFigure("Delay", "", needsPlannedTime)
	if r.LiveAt.IsZero() {
		lead.Basis, delay.Basis = "The rollout has not finished.", "The rollout has not finished."
		return []Figure{lead, delay}
	}
	if d, known := r.leadTime(); known {
		lead = lead.withDuration(d, "From the commit until the rollout finished.")
	} else if !r.Change.CommittedAt.IsZero() {
		lead.Basis = "The event's committed_at can't be right."
	}
	if planned := r.Change.PlannedAt; !planned.IsZero() {
		delay = delay.withDuration(max(0, r.LiveAt.Sub(planned)), "Planned for "+planned.UTC().Format("2 Jan 2006, 15:04 MST")+".")
		if r.isOnSchedule() {
			delay.Text = "On schedule"
		}
	}
	return []Figure{lead, delay}
}
