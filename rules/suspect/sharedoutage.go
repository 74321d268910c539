package suspect

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// OtherServices is what is known of the environment's other services while a rule is breached.
type OtherServices struct {
	// GotWorse are the services whose metrics got worse in the same minutes.
	GotWorse []string
	// Breached are the services with a deployment of their own whose rules are breached since the same
	// minutes, without a control group that is fine.
	Breached []string
}

// minWorseServicesInOutage is how many other services must have got worse. One alone may suffer from this
// deployment, or from something of its own.
const minWorseServicesInOutage = 2

// CanBeSharedOutage reports whether trouble of other services would change what follows from the breach: it
// may lead to a rollback, and no control group has shown that only the new version is affected.
func CanBeSharedOutage(a rules.BreachAttribution) bool {
	return a.Cause.MaxPower() >= rules.PowerAsk && !a.HasHealthyControl
}

// RecognizeSharedOutage returns the attribution, or an unclear cause if other services got worse in the same
// minutes: two of them, or one that is breached itself. So of all services that break together, at
// most the first is rolled back without people.
func (o OtherServices) RecognizeSharedOutage(service string, since time.Time, a rules.BreachAttribution) rules.BreachAttribution {
	affected := slices.Compact(slices.Sorted(slices.Values(slices.Concat(o.GotWorse, o.Breached))))
	if !CanBeSharedOutage(a) || len(o.Breached) == 0 && len(affected) < minWorseServicesInOutage {
		return a
	}
	outage := rules.SharedOutage{Since: since, Services: append([]string{service}, affected[:min(len(affected), rules.MaxOutageServices-1)]...)}
	return rules.BreachAttribution{Cause: rules.CauseUnknown, Reasons: []string{outage.String()}, SharedOutage: &outage, BeganAt: a.BeganAt}
}

// IsStillClearlyBad reports whether a test's current window alone shows trouble: at least 30 bad events, and five times as many
// as a comparison allows, or most of all events.
func IsStillClearlyBad(e rules.Evaluation) bool {
	return e.BadEvents >= 30 && slices.ContainsFunc(e.Comparisons, func(c rules.ComparisonResult) bool {
		return c.MissingReason == "" && c.ControlLevelOrLimit > 0 && e.BadEvents >= min(5*c.ControlLevelOrLimit, (1+c.ControlLevelOrLimit)/2)*e.TotalEvents
	})
}
