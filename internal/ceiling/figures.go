package ceiling

import (
	"strconv"

	"github.com/bakewatch/bakewatch/rules/quantity"
)

const (
	// headroom lets an accepted figure vary with the hour and the host.
	headroom = 1.5
	// changeFactor is the rules' default margin.
	changeFactor = 1.25
	// strayFactor holds for routes and tails that no one has accepted. One of many is always somewhat worse by chance.
	strayFactor = 2
	// maxRouteFactor keeps what a fast service has gained from excusing seconds on its slowest route.
	maxRouteFactor = 3
	// tailReach times an accepted mean is where requests are too slow to belong to it.
	tailReach = 4
	// With more than maxNamedRoutes, a change is one of the whole service. maxProposed keeps a proposal readable.
	maxNamedRoutes, maxProposed = 5, 12
)

// Figure is how a subject does.
type Figure struct {
	Subject
	Unit    quantity.Unit
	IsFloor bool
	// Now is the latest value. Sure is how bad it has been for some minutes, beyond chance.
	Now, Sure float64
	// Usual is the service's past, and Before its last minutes before the deployment.
	Usual, Before float64
	// Slack is a rise that never matters.
	Slack float64
	// Share is a route's part of the requests.
	Share float64
}

func (f Figure) hasChanged() bool { return f.IsFloor || f.Now > changeFactor*f.Usual }

func (f Figure) propose() Ceiling {
	c := Ceiling{Subject: f.Subject, Unit: f.Unit, IsFloor: f.IsFloor, Measured: f.Now, Value: f.Now * headroom}
	if f.IsFloor {
		c.Value = f.Now / headroom
	}
	c.Value, _ = strconv.ParseFloat(strconv.FormatFloat(c.Value, 'g', 2, 64), 64) // as people read it
	if f.Unit == quantity.UnitRatio {
		c.Value, c.Measured = min(c.Value, 1), min(c.Measured, 1)
	}
	return c
}

// Figures are all of one rule.
type Figures []Figure

func (fs Figures) find(s Subject) Figure {
	for _, f := range fs {
		if f.Subject == s {
			return f
		}
	}
	return Figure{}
}

// Propose returns few ceilings that cover the figures, or nil if none has changed.
func (fs Figures) Propose() List {
	proposed := fs.proposeRoutes()
	if whole := fs.find(Subject{}); proposed == nil && whole.hasChanged() {
		proposed = List{whole.propose()}
	}
	for _, f := range fs {
		_, isProposed := proposed.find(f.Subject)
		if !isProposed && f.hasChanged() && f.Sure > 0 && f.Now > proposed.allowance(f, fs) && len(proposed) < maxProposed {
			proposed = append(proposed, f.propose())
		}
	}
	return proposed
}

// proposeRoutes returns nil unless the change spares some routes.
func (fs Figures) proposeRoutes() (changed List) {
	isAnySpared := false
	for _, f := range fs {
		switch {
		case f.Route == "":
		case f.Sure > changeFactor*f.Usual+f.Slack:
			changed = append(changed, f.propose())
		case !f.hasChanged():
			isAnySpared = true
		}
	}
	if !isAnySpared || len(changed) > maxNamedRoutes {
		return nil
	}
	return changed
}

// InUse returns the ceilings whose change the figures show. The others explain no finding.
func (l List) InUse(fs Figures) (used List) {
	for _, c := range l {
		f := fs.find(c.Subject)
		c.IsFloor = f.IsFloor // a label doesn't say
		hasLikeUnit := f.Unit == c.Unit || f.Unit == quantity.UnitNone
		if f.hasChanged() && hasLikeUnit && !c.isUnusedLabel(fs) {
			used = append(used, c)
		}
	}
	return used
}

// isUnusedLabel is true for a change that an earlier release has announced, but didn't bring. No person has seen or accepted that.
func (c Ceiling) isUnusedLabel(fs Figures) bool {
	f := fs.find(c.Subject)
	return c.IsInherited && c.Measured == 0 && f.Before > 0 && f.Before <= changeFactor*f.Usual
}

// Excess is a figure that the ceilings don't cover.
type Excess struct {
	Figure
	// Expected is what the accepted change alone would give.
	Expected float64
}

// FindExcesses returns nil if all figures are accepted, or about as usual.
func (l List) FindExcesses(fs Figures) (all []Excess) {
	for _, f := range fs {
		most := l.allowance(f, fs)
		if f.IsFloor && f.Sure < most || !f.IsFloor && f.Sure > most {
			all = append(all, Excess{f, max(f.Usual, (most-f.Slack)/headroom)})
		}
	}
	return all
}

// allowance returns the figure's own ceiling, or what follows for it from the others.
func (l List) allowance(f Figure, fs Figures) float64 {
	own, hasOwn := l.find(f.Subject)
	switch {
	case hasOwn:
		return own.Value
	case f.Edge > 0:
		return l.allowanceOfTail(f, fs)
	case f.Route != "":
		return l.allowanceOfRoute(f, fs)
	}
	most := headroom*f.Usual + f.Slack
	for _, c := range l {
		most += fs.find(c.Subject).Share * c.Value
	}
	return most
}

// allowanceOfRoute lets a route grow as the whole may, by the same amount or by the same factor.
func (l List) allowanceOfRoute(f Figure, fs Figures) float64 {
	most := strayFactor*f.Usual + f.Slack
	whole, isAccepted := l.find(Subject{})
	if !isAccepted {
		return most
	}
	usual := fs.find(Subject{}).Usual
	return max(most, f.Usual+whole.Value-usual, f.Usual*min(maxRouteFactor, whole.Value/max(usual, f.Slack)))
}

// allowanceOfTail stretches the usual durations as far as any accepted mean.
func (l List) allowanceOfTail(f Figure, fs Figures) float64 {
	stretch, slower := 1.0, 0.0
	for _, c := range l {
		if c.Edge > f.Edge {
			slower = max(slower, c.Value)
		}
		if c.Unit != quantity.UnitSeconds {
			continue
		}
		if f.Edge < tailReach*c.Value {
			return 1
		}
		stretch = max(stretch, c.Value/fs.find(c.Subject).Usual)
	}
	usual := 1.0
	for _, lower := range fs {
		if lower.Edge > 0 && lower.Edge*stretch <= f.Edge {
			usual = min(usual, lower.Usual)
		}
	}
	return strayFactor*usual + f.Slack + slower
}
