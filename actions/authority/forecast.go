package authority

import (
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// AutoRollbackForecast says whether a breach that isn't rolled back now may still be rolled back without votes.
type AutoRollbackForecast struct {
	// IsPossible means that only doubts about the breach, the clocks or a calendar prevent it now.
	IsPossible bool `json:"possible,omitempty"`
	// ExpectedAt is when it happens if the breach goes on; zero: that isn't known.
	ExpectedAt time.Time `json:"at,omitzero"`
}

// Describe returns a sentence for people, or "" if no rollback without votes is possible.
func (f AutoRollbackForecast) Describe(formatTime func(time.Time) string) string {
	switch {
	case !f.ExpectedAt.IsZero():
		return "If this goes on, Bakewatch rolls back by itself at " + formatTime(f.ExpectedAt) + " at the latest."
	case f.IsPossible:
		return "Bakewatch may still roll back by itself."
	}
	return ""
}

// FormatTimeInUTC returns "16:53 UTC", for readers whose time zone is unknown.
func FormatTimeInUTC(t time.Time) string { return t.UTC().Format("15:04 UTC") }

// forecastOverdueTolerance is how long an expected time stays valid: the decisive evaluation comes a little later.
const forecastOverdueTolerance = time.Minute

// forecastAutoRollback makes the rulings that would follow if the breaches went on.
func forecastAutoRollback(c RulingInput) AutoRollbackForecast {
	changes := c.listCalendarChanges()
	times := slices.Clone(changes)
	for _, e := range c.Evaluations {
		if e.Verdict == rules.VerdictBreached && e.AutoRollbackExpectedAt.Add(forecastOverdueTolerance).After(c.Now) {
			times = append(times, e.AutoRollbackExpectedAt)
		}
	}
	if c.Release != nil && c.Now.Before(c.Release.Reach.LeftToToolUntil) {
		times = append(times, c.Release.Reach.LeftToToolUntil)
	}
	slices.SortFunc(times, time.Time.Compare)
	for _, at := range times {
		if decideRulingNow(c.withBreachesLastingUntil(at)).Power == rules.PowerAuto {
			return AutoRollbackForecast{IsPossible: true, ExpectedAt: c.timeOfDecision(at)}
		}
	}
	return AutoRollbackForecast{IsPossible: slices.ContainsFunc(append(changes, c.Now), func(at time.Time) bool {
		then := c.withoutTemporaryDoubts()
		then.Now = at
		return decideRulingNow(then).Power == rules.PowerAuto
	})}
}

// withBreachesLastingUntil returns the input as it will be then if nothing but the time changes.
func (c RulingInput) withBreachesLastingUntil(at time.Time) RulingInput {
	if at.After(c.Now) {
		c.Now = at
	}
	c.Evaluations = slices.Clone(c.Evaluations)
	for i, e := range c.Evaluations {
		if !e.AutoRollbackExpectedAt.IsZero() && !e.AutoRollbackExpectedAt.After(at) {
			c.Evaluations[i].MaxPower = rules.PowerAuto
		}
	}
	return c
}

// withoutTemporaryDoubts returns the input without the limits that can end at any time.
func (c RulingInput) withoutTemporaryDoubts() RulingInput {
	c = c.withFullEvidence()
	for i, e := range c.Evaluations {
		isExcused := e.Attribution.SharedOutage != nil || e.Reasoning != nil && len(e.Reasoning.Guards) > 0
		if e.Attribution.Cause == rules.CauseUnknown && !isExcused {
			c.Evaluations[i].Attribution = rules.BreachAttribution{}
		}
	}
	if !c.WatchEndsAt.IsZero() { // then it is known whether a calendar ends in time
		return c
	}
	c.Plan.Calendars = maps.Clone(c.Plan.Calendars)
	for name, calendar := range c.Plan.Calendars {
		calendar.MaxPowerWhileActive = rules.PowerAuto
		c.Plan.Calendars[name] = calendar
	}
	return c
}

// maxLagOfData is that of a managed Prometheus. Rules that are further behind are catching up.
const maxLagOfData = 90 * time.Second

// timeOfDecision returns when the first instant from this time on will have been evaluated.
func (c RulingInput) timeOfDecision(at time.Time) time.Time {
	interval := time.Duration(c.Plan.EvaluationInterval)
	for _, e := range c.Evaluations {
		if e.AutoRollbackExpectedAt.Equal(at) && !e.EvaluatedInstant.IsZero() && at.After(e.EvaluatedInstant) {
			wait := (at.Sub(e.EvaluatedInstant) + interval - time.Nanosecond).Truncate(interval)
			lag := min(max(0, c.Now.Sub(e.EvaluatedInstant)), maxLagOfData)
			return e.EvaluatedInstant.Add(wait + lag).Round(time.Second)
		}
	}
	return at
}
