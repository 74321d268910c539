package report

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

const timelineLayout = "2 Jan 15:04:05"

// breachLag is how long a rule may need to claim trouble that has ended.
const breachLag = 2 * time.Minute

// findHarm returns when the counters show users to have suffered. It is zero if that isn't the trouble which rules or people have seen.
func (r *Release) findHarm() rules.TimeRange {
	harm, seenAt := r.Totals.Harm(), cmp.Or(r.DetectedAt, r.DecidedAt)
	if !r.timesByHarm || seenAt.IsZero() || r.Totals.IsOpen() {
		return harm
	}
	if harm.From.After(seenAt) || seenAt.Sub(harm.To) > breachLag {
		return rules.TimeRange{}
	}
	return harm
}

// correctDegradedTime goes by the counters once a breach is over. Rules need minutes to confirm that.
func (r *Release) correctDegradedTime() {
	harm := r.findHarm()
	// People may be quicker than any rule.
	wasUndoneFirst := r.Remedy == RemedyRollback && r.DetectedAt.IsZero() && r.UncountedBreach == "" && !r.isExcused()
	isBlamed := r.DegradedFor > 0 || wasUndoneFirst
	if !r.timesByHarm || !isBlamed || r.isDegraded || harm.From.IsZero() || r.Totals.IsOpen() {
		return
	}
	lasted := rules.Duration(max(time.Second, harm.To.Sub(harm.From)))
	if r.degradedBeforeBreach > 0 { // it has had pauses, which the counters' span includes
		lasted = min(lasted, r.DegradedFor)
	}
	r.DegradedFor = lasted
}

// doCountersShowEnd is for a recovery that the rules couldn't confirm, and don't deny.
func (r *Release) doCountersShowEnd(evaluations []rules.Evaluation) bool {
	isBreached := slices.ContainsFunc(evaluations, func(e rules.Evaluation) bool { return e.Verdict == rules.VerdictBreached })
	return r.timesByHarm && !isBreached && !r.findHarm().From.IsZero() && !r.Totals.IsOpen()
}

// dropTimeToConfirm ends the time degraded with the rollback, or with the last trouble that a rule saw after that.
func (r *Release) dropTimeToConfirm(rollbackEndedAt time.Time, evaluations []rules.Evaluation) {
	healthyAt := rollbackEndedAt
	for _, e := range evaluations {
		if e.TroubleSeenAt.After(healthyAt) {
			healthyAt = e.TroubleSeenAt
		}
	}
	if r.timesByHarm && r.isDegraded && healthyAt.After(r.DetectedAt) && healthyAt.Before(r.degradedUntil) {
		r.DegradedFor -= rules.Duration(r.degradedUntil.Sub(healthyAt))
		r.degradedUntil = healthyAt
	}
}

type moment struct {
	name string
	at   time.Time
	// otherwise is its text without a time.
	otherwise string
}

// listTimeline has the known moments in order, and then the others.
func (r *Release) listTimeline(zone *time.Location) (items []Item) {
	harm := r.findHarm()
	end := moment{"Recovered", harm.To, "Not known"}
	switch {
	case r.Totals.IsOpen():
		end.at, end.otherwise = time.Time{}, "Not seen. It went on at "+harm.To.In(zone).Format(timelineLayout)
	case end.at.IsZero() && r.timesByHarm && !r.RecoveredAt.IsZero() && !r.MayBeDegradedLonger:
		end.at = r.degradedUntil
	}
	moments := []moment{{"Deployed", r.DeployedAt, "Not known"}, {"Onset", harm.From, "Not known"}, {"Detected", r.DetectedAt, "By no rule"}, {"Decided", r.DecidedAt, "Nothing"}, end}
	afterAll := slices.MaxFunc(moments, func(a, b moment) int { return a.at.Compare(b.at) }).at.Add(time.Second)
	slices.SortStableFunc(moments, func(a, b moment) int { return cmp.Or(a.at, afterAll).Compare(cmp.Or(b.at, afterAll)) })
	for _, m := range moments {
		text := m.at.In(zone).Format(timelineLayout)
		switch {
		case m.at.IsZero():
			text = m.otherwise
		case !harm.From.IsZero() && m.at.After(harm.From):
			text += ", " + FormatDuration(m.at.Sub(harm.From)) + " after the onset"
		}
		items = append(items, Item{Name: m.name, Text: text})
	}
	return items
}
