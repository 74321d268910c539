package lanes

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/evaluate"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/internal/history"
	"github.com/bakewatch/bakewatch/watcher/internal/target"
)

// maxLingering is how long after its watch a bad version is kept from being usual. Rules need some of the last day to compare with.
const maxLingering = 12 * time.Hour

// Periods returns when good versions started, and when bad ones were live. One that people have voted to keep, or
// whose finding did no harm, is usual from the end of its watch.
func (h *State) Periods() (p picture.Periods) {
	live := h.PeriodsAffectedByOwnDeployments(evaluate.Never)
	for i, past := range h.Ledger.PastWatches {
		switch {
		case !h.Ledger.DidWatchEndBadly(past) && isIncident(past): // it was replaced before the proof
			p.Bad = append(p.Bad, rules.TimeRange{From: rules.PeriodAroundDeployment(findStart(past)).From, To: past.ClosedAt})
			p.Starting = append(p.Starting, rules.PeriodAroundDeployment(findStart(past)))
		case !h.Ledger.DidWatchEndBadly(past):
			p.Starting = append(p.Starting, rules.PeriodAroundDeployment(findStart(past)))
		case past.Record != nil && past.Record.Harm == "" && !past.Record.IsExcused && !past.DidNotServe:
		case past.Outcome != watcher.OutcomeKeptByVotes && live[i].To.After(past.ClosedAt):
			lasted := min(maxLingering, live[i].To.Sub(past.ClosedAt))
			p.Lingering = append(p.Lingering, rules.TimeRange{From: past.ClosedAt, To: rules.PeriodAroundDeployment(past.ClosedAt.Add(lasted)).To})
		}
	}
	p.Lingering = append(p.Lingering, h.listReadHarm()...)
	breached := slices.DeleteFunc(h.BadVersionPeriods(), func(period rules.TimeRange) bool { return slices.Contains(p.Starting, period) })
	p.Bad = append(p.Bad, breached...)
	if w := h.OpenWatch; w != nil && w.RollbackResult == nil && len(h.Ledger.PastWatches) > 0 {
		previous := h.Ledger.PastWatches[len(h.Ledger.PastWatches)-1]
		if h.Ledger.History().Predecessor().Role != history.Seen { // otherwise another version has served since that watch
			p.Incident = findIncident(h.Ledger.PastWatches, w.Deployment.OccurredAt)
		}
		p.PreviousUntil = findEndOfPrevious(previous, w)
		p.RestoredAt = findRestoration(previous)
		if previous.Recovery != "" && !previous.IsFollowedUp && w.Deployment.Labels[target.FixesLabel] != "" { // what its rollback has left isn't healthy
			p.Lingering = append(p.Lingering, limitHarm(rules.TimeRange{From: previous.ClosedAt, To: w.Deployment.OccurredAt}))
		}
		p.HasUntoldDoubt = hasLeftUntoldDoubt(previous)
		p.WasPreviousExcused = previous.Record.HasOtherCause() && rules.PeriodAroundDeployment(findStart(previous)).OverlapsAny(h.listReadHarm())
	}
	return p
}

// findEndOfBadVersion is evaluate.Never if the open watch's deployment replaces the last one, and zero if there was none.
func (h *State) findEndOfBadVersion() time.Time {
	past := h.Ledger.PastWatches
	for i, p := range slices.Backward(past) {
		switch {
		case !h.Ledger.DidWatchEndBadly(p):
		case p.Outcome == watcher.OutcomeRolledBack:
			return p.RolledBackAt
		case i == len(past)-1 && p.Version == h.Ledger.History().Predecessor().Version:
			return evaluate.Never
		default:
			return h.PeriodsAffectedByOwnDeployments(evaluate.Never)[i].To
		}
	}
	return time.Time{}
}

// HasSamePeriodsAs reports whether the same times are usual as for an earlier state of the lane.
func (h *State) HasSamePeriodsAs(earlier *watcher.Lane) bool {
	return slices.Equal(h.listReadHarm(), (&State{Lane: earlier}).listReadHarm())
}

// listReadHarm has the harm that readings have found. The next version may inherit what no release brought, but a recovery is measured
// against the time before any of it.
func (h *State) listReadHarm() (all []rules.TimeRange) {
	isVerifying := h.OpenWatch != nil && h.OpenWatch.RollbackResult != nil
	var later rules.TimeRange
	for _, row := range slices.Backward(h.Ledger.History()) {
		if row.Record == nil || !row.Record.Last.IsOpen() {
			continue
		}
		last := row.Record.Last
		harm := rules.TimeRange{From: last.From, To: rules.PeriodAroundDeployment(last.Until).To}
		if harm.OverlapsAny([]rules.TimeRange{later}) { // the next version has inherited it
			harm.To = later.To
		} else if !isVerifying && !row.Record.IsUnhealthy() {
			continue
		}
		later = limitHarm(harm)
		all = append(all, later)
	}
	return all
}

// maxReadHarm leaves rules some hours of the day to compare with.
const maxReadHarm = 22 * time.Hour

func limitHarm(harm rules.TimeRange) rules.TimeRange {
	harm.From = harm.To.Add(-min(maxReadHarm, harm.To.Sub(harm.From)))
	return harm
}

// findRestoration is zero unless the watch ended with a rollback that hasn't left its version serving.
func findRestoration(p watcher.PastWatch) time.Time {
	if p.Outcome != watcher.OutcomeRolledBack || p.IsStillServing() {
		return time.Time{}
	}
	// The last minute of its watch has shown the target alone, unless a deployment cut that short.
	return slices.MaxFunc([]time.Time{p.RolledBackAt.Add(picture.LongestScrape), p.ClosedAt.Add(-picture.LongestScrape)}, time.Time.Compare)
}

// isIncident is true for harm that a rule has tied to its release. Only that takes the next release's excuse that it began earlier.
func isIncident(p watcher.PastWatch) bool {
	hasPassed := p.Outcome == watcher.OutcomePassed && !p.Record.PassedOnlyInShadow()
	if p.Record == nil || p.IsFalseAlarm || hasPassed || p.Outcome == watcher.OutcomeCancelled {
		return false
	}
	return p.Record.Rule != "" && !p.Record.IsGuess && !p.Record.HadPassed
}

func hasLeftUntoldDoubt(p watcher.PastWatch) bool {
	return p.Outcome == watcher.OutcomeSuperseded && p.BreachedRuleName == "" && p.Record != nil && p.Record.Doubt != ""
}

// findIncident goes back through the releases with the same harm, and over those that were too brief to show it.
func findIncident(watches []watcher.PastWatch, deployedAt time.Time) (found picture.Incident) {
	for _, p := range slices.Backward(watches) {
		r := p.Record
		switch {
		case isIncident(p) && !found.IsOpen() && deployedAt.Sub(r.At) < maxLingering:
			found = picture.Incident{Rule: r.Rule, Age: max(0, r.Since.Sub(r.DeployedAt))}
		case isIncident(p) && r.Rule == found.Rule:
		case r != nil && r.WasBrief:
			continue
		default:
			return found
		}
		found.Releases++
		found.DeployedAt = r.DeployedAt
		found.WaitsUntil = cmp.Or(r.WaitsUntil, found.WaitsUntil)
	}
	return found
}

// findEndOfPrevious gives the starts between two events to the one that they are closer to, unless the second comes first in its rollout.
func findEndOfPrevious(previous watcher.PastWatch, w *watcher.Watch) time.Time {
	const usualRollout = 3 * time.Minute
	if previous.Version == w.Deployment.Version && previous.RolledBackAt.IsZero() { // its instances have this version
		return time.Time{}
	}
	from := cmp.Or(previous.RolledBackAt, findStart(previous))
	between := w.Deployment.OccurredAt.Sub(from)
	if cmp.Or(w.SeenDeploymentEvents...).Step == rules.DeploymentStarted {
		return from.Add(min(between, usualRollout))
	}
	return from.Add(min(between/2, time.Minute))
}

func findStart(p watcher.PastWatch) time.Time { return cmp.Or(p.StartedAt, p.OpenedAt) }
