package attention

import (
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/rules"
)

// Outlook says what could still make Bakewatch roll back without votes. A message promises no more than that.
type Outlook uint8

// The outlooks.
const (
	Never        Outlook = iota
	IfWorse              // only another breach
	WithEvidence         // more of what is seen now
)

// FindOutlook needs the input's plan, deployment, target and time.
func FindOutlook(r *authority.Ruling, c authority.RulingInput) Outlook {
	switch {
	case !r.MayYetActAlone(c):
		return Never
	case r.DecidingRuleName == "", r.ExpectedAutoRollback.IsPossible:
		return WithEvidence
	}
	c.Evaluations = slices.DeleteFunc(listBreaches(r), guard.IsLimitedForGood)
	for i := range c.Evaluations {
		c.Evaluations[i].MaxPowerReason, c.Evaluations[i].Attribution = "", rules.BreachAttribution{Cause: rules.CauseThisDeployment}
	}
	if authority.PowerWithFullEvidence(c) >= rules.PowerVeto {
		return WithEvidence
	}
	return IfWorse
}

// IsAhead reports whether people, who are told only the minute, would read the time as one to come.
func IsAhead(at, now time.Time) bool { return at.Truncate(time.Minute).After(now) }

// DescribeForecast is the forecast's own sentence, but never with a time that has passed.
func DescribeForecast(f authority.AutoRollbackForecast, now time.Time) string {
	if f.ExpectedAt.IsZero() || IsAhead(f.ExpectedAt, now) {
		return f.Describe(authority.FormatTimeInUTC)
	}
	if now.Before(f.ExpectedAt.Add(decisionDelay)) {
		return "If this goes on, Bakewatch rolls back by itself within 1m."
	}
	f.ExpectedAt = time.Time{}
	return f.Describe(authority.FormatTimeInUTC)
}

// HasCalendarEnded is false for a limit that is no calendar's.
func HasCalendarEnded(limit authority.PowerLimit, plan *rules.Plan, now time.Time) bool {
	isOn := func(c rules.Calendar) bool { return c.MaxPowerWhileActive == limit.MaxPower && c.IsActiveAt(now) }
	return limit.Name == "calendar" && !slices.ContainsFunc(slices.Collect(maps.Values(plan.Calendars)), isOn)
}
