package guard

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// Neighbor is trouble in another service or workload, by one measure. A service may be there several times.
type Neighbor struct {
	Name string
	Tie  Tie

	Measure Measure
	// Level is the last minutes of its trouble. Usual is its mean before that.
	Level Level
	Usual float64
	// Since is when its trouble began. EndedAt is zero while it goes on.
	Since, EndedAt time.Time

	// HasBadRelease says that its trouble came with a deployment of its own.
	HasBadRelease bool
	// IsWatched says that it has a deployment of its own under watch.
	IsWatched bool
}

// Tie is what a neighbor is to the service, directly or through others. The zero value is unrelated.
type Tie struct{ IsDependency, IsCaller, IsOfSameRelease bool }

const (
	// dependencyLeadMinutes is how long caches and queues may hide a dependency's trouble from its callers.
	dependencyLeadMinutes = 15
	// recoveryMinutes is how long pools, breakers and backlogs may take after the cause has ended.
	recoveryMinutes = 2
)

// dependencySuffers finds a service in depends_on that suffered first. If its own release broke it, ours is no more to blame.
func dependencySuffers(c *Case) *Limit {
	i := slices.IndexFunc(c.Neighbors, c.followsDependency)
	if i < 0 || c.AreOldFine() {
		return nil
	}
	n := c.Neighbors[i]
	l := limit(Ask, "%s is in trouble itself: %s.", n.Name, c.describeNeighbor(n))
	l.Cause = rules.BreachAttribution{Cause: rules.CauseDependency, SuspectName: n.Name}
	return l
}

func (c *Case) followsDependency(n Neighbor) bool {
	lead, longest := c.Since.Sub(n.Since), dependencyLeadMinutes*c.Release.Minute
	if c.CameWithVersion() {
		longest = likeOnsetMinutes * c.Release.Minute
	}
	wasFirst := lead >= -c.Release.Minute/2 && lead <= longest
	return n.Tie.IsDependency && !n.Tie.IsOfSameRelease && wasFirst && c.isAsLarge(n) && !c.outlasts(n)
}

// othersSuffer finds an outage that other services share.
func othersSuffer(c *Case) *Limit {
	sharing := slices.DeleteFunc(slices.Clone(c.Neighbors), func(n Neighbor) bool { return !c.isSharedBy(n) })
	slices.SortStableFunc(sharing, func(a, b Neighbor) int { return cmp.Compare(a.Name, b.Name) })
	sharing = slices.CompactFunc(sharing, func(a, b Neighbor) bool { return a.Name == b.Name })
	if len(sharing) == 0 || c.AreOldFine() || len(sharing) == 1 && !sharing[0].IsWatched && !c.Measure.isExact() {
		return nil
	}
	outage := rules.SharedOutage{Since: c.Since, Services: []string{c.Release.Service}}
	for _, n := range sharing[:min(len(sharing), rules.MaxOutageServices-1)] {
		outage.Services = append(outage.Services, n.Name)
	}
	l := limit(Ask, "%s In %s, %s.", outage, sharing[0].Name, c.describeNeighbor(sharing[0]))
	l.Cause.SharedOutage = &outage
	return l
}

func (c *Case) isSharedBy(n Neighbor) bool {
	isIndependent := !n.Tie.IsCaller && !n.Tie.IsOfSameRelease && !n.HasBadRelease
	hasLikeOnset := c.Since.Sub(n.Since).Abs() <= likeOnsetMinutes*c.Release.Minute
	return isIndependent && hasLikeOnset && n.Measure == c.Measure && c.isAsLarge(n) && !c.outlasts(n)
}

func (c *Case) isAsLarge(n Neighbor) bool {
	return Scale{n.Measure, n.Usual, n.Usual + c.Now.Mean() - c.Usual}.Suffers(n.Level)
}

// outlasts reports whether the claim's trouble went on after the neighbor's. A short trouble leaves little to recover from.
func (c *Case) outlasts(n Neighbor) bool {
	recovery := min(recoveryMinutes*c.Release.Minute, n.EndedAt.Sub(n.Since))
	return !n.EndedAt.IsZero() && cmp.Or(c.Course.EndedAt, c.At).Sub(n.EndedAt) > recovery
}

func (c *Case) describeNeighbor(n Neighbor) string {
	return (&Claim{Measure: n.Measure, Edge: c.Edge}).describe(n.Level)
}
