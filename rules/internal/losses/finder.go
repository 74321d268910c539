// Package losses finds good answers that users no longer get, whatever takes their place: of a whole version, of a route or of
// an instance. Answers that move elsewhere aren't lost. It knows neither verdicts nor power.
//
// Start reading at Finder, then shortfall.go and fate.go. history.go learns what is ordinary.
package losses

import (
	"cmp"
	"math"
	"time"

	"github.com/bakewatch/bakewatch/internal/ceiling"
	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// Config is the same for all deployments of a service.
type Config struct {
	// Measure is picture.Requests or picture.TimedRequests.
	Measure picture.Measure
	// Minute is shorter in a very short bake, and Patience is how long a grave loss must last.
	Interval, Minute, Patience time.Duration
	WarmUp, MaxSampleAge       time.Duration

	CountsRefusals, TellsVersionsApart bool
	// IsWorker says that the service answers no one, so that less work is its only sign.
	IsWorker bool
}

// bake is what all parts of a Finder share.
type bake struct {
	*Config
	deployedAt, at time.Time
	rollout        rules.Rollout
	forecast       Forecast
}

func (b *bake) age() time.Duration { return b.at.Sub(b.deployedAt) }

// symptomOf returns the guards' facts about a shortfall.
func (b *bake) symptomOf(s *Shortfall) guard.Symptom {
	return guard.Symptom{Lasted: s.Duration, Patience: b.Patience, Missing: guard.MissingAnswers{Minute: b.Minute}}
}

// Finder follows one deployment.
type Finder struct {
	// Accepted may name routes that are meant to lose answers.
	Accepted ceiling.List

	bake
	total    total
	refusals refusals
	routes   routes
	fleet    fleet
	fall     fall
}

// NewFinder returns one that knows no past yet.
func NewFinder(c *Config, d rules.Deployment) *Finder {
	f := &Finder{bake: bake{Config: c, deployedAt: d.OccurredAt, forecast: Forecast{Depth: CollapsedShare}}}
	f.total = total{bake: &f.bake}
	f.refusals = refusals{bake: &f.bake, total: &f.total, routes: &f.routes}
	f.routes = routes{bake: &f.bake, total: &f.total}
	f.fleet = fleet{bake: &f.bake, total: &f.total}
	f.fleet.roster.Rollout = course.RolloutOf(d)
	f.fall = fall{bake: &f.bake, fleet: &f.fleet}
	return f
}

// Forecast is filled in by Learn.
func (f *Finder) Forecast() *Forecast { return &f.forecast }

// Add takes each step once, and returns the worst loss or nil.
func (f *Finder) Add(step *picture.Step, rollout rules.Rollout) *Loss {
	f.at, f.rollout = step.At, rollout
	now := f.total.mark()
	f.total.add(step)
	if guard.ColdStart.Applies(f.age() < f.WarmUp) {
		return nil
	}
	f.refusals.add(step, now)
	f.routes.add(step, now)
	f.fleet.add(step, now)
	f.fall.add(step, f.refusals.goodShare)
	ofRoutes, acceptedRate := f.routes.find(f.Accepted)
	worst := findWorst(f.refusals.find().beyond(acceptedRate), ofRoutes, f.fleet.find(), f.fall.find().beyond(acceptedRate))
	if worst != nil {
		worst.SparesRoutes = f.routes.areOnlySomeAffected()
		worst.IsLikeErrors = worst.IsReplaced && (worst.IsLikeErrors || f.routes.doMostRefuse)
	}
	return worst
}

// DescribeFewerSuccesses returns sentences, or "". It is for a service without routes, where a loss below a quarter is never found.
func (f *Finder) DescribeFewerSuccesses() string {
	if len(f.routes.known) > 0 && f.routes.division == picture.ByRoute {
		return ""
	}
	return f.refusals.describeChange()
}

// LacksPastOfFalls reports whether a part of all requests could stay away unnoticed.
func (f *Finder) LacksPastOfFalls() bool { return f.fall.meter == nil }

// LacksPastOfRoutes reports whether a small route could vanish unnoticed.
func (f *Finder) LacksPastOfRoutes() bool {
	return f.routes.lacksPast && f.routes.division == picture.ByRoute
}

// Loss is good answers that users no longer get. Until it is proven, the next minutes will tell.
type Loss struct {
	Shortfall
	Reason string
	// Without a Route or an Instance, it is one of the whole version.
	Route, Instance string
	Labels          map[string]string // of the route, if known
	// IsReplaced says that users get other answers instead, and IsGrave that they are a quarter of the service's.
	IsReplaced, IsGrave bool
	// IsLikeErrors says that plain refusals replace them for most requests, or on most routes.
	IsLikeErrors bool
	// Status is that of most of a version's other answers, if known.
	Status string
	// SparesRoutes says that some are lost, and others are fine.
	SparesRoutes bool
	// IsUnjudged says that it can't be told from lower demand, or from answers that have moved.
	IsUnjudged bool
	// Before and Old are the same measure before the deployment, and on the other versions.
	Before, Old Tally
	lately      Tally // zero: only its whole time is known
}

// Now returns the level of its last minutes.
func (l *Loss) Now() picture.Level { return cmp.Or(l.lately, l.Tally).Level() }

// findWorst returns the first that is proven, or else the first that may yet be, or else the first. Any may be nil.
func findWorst(all ...*Loss) *Loss {
	for _, l := range all {
		if l != nil && l.IsProven {
			return l
		}
	}
	for _, l := range all {
		if l != nil && !l.IsUnjudged {
			return l
		}
	}
	return cmp.Or(all...)
}

func formatCount(n float64) string        { return quantity.FormatNumber(math.Round(n)) }
func formatRate(perSecond float64) string { return quantity.FormatNumber(max(0, perSecond)) }

// beyond returns nil if accepted routes explain half of a loss of the whole service. The loss may be nil.
func (l *Loss) beyond(acceptedRate float64) *Loss {
	if l != nil && l.lostRate() < 2*acceptedRate {
		return nil
	}
	return l
}
