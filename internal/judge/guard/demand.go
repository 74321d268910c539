package guard

import (
	"math"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

const (
	// MaxThinning is how many times fewer requests a cache may leave. Beyond it, the version has only a part of the traffic, or other trouble.
	MaxThinning = 10
	// mostLeft of the requests are clearly fewer.
	mostLeft = 0.9
)

// Demand is about whose requests a claim counts, and how many.
type Demand struct {
	// Label is one of the plan's by, if the claim is about a single value of it.
	Label string
	// Probe is a route that is called like a health check, if only such routes are worse.
	Probe string
	// Window is what the rule has counted without a control. In as much time the service had UsualRequests, of which
	// up to OrdinaryShare were bad.
	Window                       picture.Level
	UsualRequests, OrdinaryShare float64
}

// isOdd reports whether the claim's own requests may explain it.
func (d Demand) isOdd() bool { return d.Label != "" || d.isThinnedOut() }

func (d Demand) isThinnedOut() bool {
	w := d.Window
	expected := d.OrdinaryShare * min(d.UsualRequests, w.Count*MaxThinning)
	return w.Count < mostLeft*d.UsualRequests && w.Mean() < course.NearlyAll && w.Sum <= expected+clearDeviations*math.Sqrt(expected)
}

// fewerRequests finds a share that is high only because good requests have gone.
func fewerRequests(c *Case) *Limit {
	if !c.Demand.isThinnedOut() {
		return nil
	}
	return limit(Ask, "There are %s requests instead of %s, but no more bad ones than usual, so a cache may have taken the easy ones.",
		quantity.FormatNumber(c.Demand.Window.Count), quantity.FormatNumber(math.Round(c.Demand.UsualRequests)))
}

// onlyProbes finds trouble on a route that no person calls. A machine that polls it may still need it.
func onlyProbes(c *Case) *Limit {
	if c.Demand.Probe == "" {
		return nil
	}
	return limit(Ask, "%s is called at a constant rate, like a health check, and the routes of users are fine. If it is one, add it to select.probes.", c.Demand.Probe)
}

// oneTenant finds trouble that some users may cause for themselves.
func oneTenant(c *Case) *Limit {
	if c.Demand.Label == "" {
		return nil
	}
	return limit(Ask, "The regression is limited to some values of %s, so their own requests may cause it.", c.Demand.Label)
}
