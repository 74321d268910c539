package guard

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
)

// Neighbor is trouble in another service or workload, by one measure. A service may be there several times.
type Neighbor struct {
	Name string
	Tie  Tie

	Measure picture.Measure
	Edge    float64 // in seconds, for SlowRequests
	// Level is the last minutes of its trouble; unknown: a rule that counts nothing is breached. Usual is its mean before that.
	Level picture.Level
	Usual float64
	// Since is when its trouble showed, up to Blur after it began. EndedAt is zero while it goes on.
	Since, EndedAt time.Time
	Blur           time.Duration

	// HasBadRelease says that its trouble came with a deployment of its own.
	HasBadRelease bool
	// IsGoingBack says that its trouble may end, or has ended, with the rollback of its own release.
	IsGoingBack bool
	// IsGoingBackUnread is set instead if Prometheus didn't answer for it. It may then be all that shows of an outage.
	IsGoingBackUnread bool
}

// NeighborsOf returns one for each of a track's troubles.
func NeighborsOf(t *course.Track) (all []Neighbor) {
	for _, found := range t.Troubles() {
		all = append(all, Neighbor{
			Name: t.Service, Measure: t.Measure, Edge: t.Edge,
			Level: found.Level, Usual: found.Usual, Since: found.Since, EndedAt: found.EndedAt, Blur: found.Blur,
		})
	}
	return all
}

// Tie is what a neighbor is to the service, directly or through others. The zero value is unrelated.
type Tie struct{ IsDependency, IsCaller, IsOfSameRelease bool }

// Environment is what the daemon knows around a claim, beside its Neighbors.
type Environment struct {
	// HasTies says that the Neighbors' ties are known.
	HasTies bool
	// Deployments are those of direct dependencies, and the service's own other lanes.
	Deployments []Deployment
	// Busy counts the services without a tie that had requests before the trouble.
	Busy int
	// Reference is one of the plan's reference_services that has the same rise.
	Reference string
	// Symptoms count as the claim's own: what an Unnamed one is about, and graver ones that began with it.
	Symptoms []picture.Measure
	// Lag is how long a rule without a Course may take to see trouble begin or end.
	Lag time.Duration
	// RuledSince is the onset by which a standing ruling has excused it. The estimate may have moved since.
	RuledSince time.Time
	// FirstSince is that of the rule's first breach. Instances that are replaced in an outage take their onsets with them.
	FirstSince time.Time
}

// Deployment is another one that can break the service.
type Deployment struct {
	Name string // such as "payments 3.1.0"
	// UndoneAt is zero unless it was rolled back.
	At, UndoneAt time.Time
	IsBreached   bool
	// IsRead says that it is another service's, whose trouble would be among the Neighbors.
	IsRead bool
}

// dependencySuffers finds a service in depends_on that suffered first. If its own release broke it, ours is no more to blame.
func dependencySuffers(c *Case) *Limit {
	fitting := c.selectNeighbors(c.followsDependency)
	if len(fitting) == 0 {
		return nil
	}
	n := slices.MinFunc(fitting, func(a, b Neighbor) int { return a.Since.Compare(b.Since) })
	l := limit(Ask, "%s is degraded itself%s.", n.Name, n.describe())
	if !n.EndedAt.IsZero() {
		l = limit(Ask, "%s was degraded itself, for %s.", n.Name, phrase.Minutes(n.EndedAt.Sub(n.Since)))
	}
	l.Cause = rules.BreachAttribution{Cause: rules.CauseDependency, SuspectName: n.Name}
	return l
}

// othersSuffer finds an outage that other services share.
func othersSuffer(c *Case) *Limit {
	if name := c.Environment.Reference; name != "" && !c.IsOnlyOfVersion() {
		return limit(Notify, "%s is affected as well.", name)
	}
	idle := c.selectNeighbors(c.lostRequestsWith)
	if len(idle) >= minWitnesses && 2*len(idle) > c.Environment.Busy {
		return limit(Notify, "%d other services lost their requests too, such as %s.", len(idle), idle[0].Name)
	}
	sharing := c.selectNeighbors(c.isSharedBy)
	isOutage := c.isOutage(sharing)
	if !isOutage && len(idle) > 0 && c.Loss.IsSeenByProbe { // the probe comes the same way as the users
		return limit(Ask, "%s lost its requests too, so a proxy that both share may be the cause.", idle[0].Name)
	}
	if !isOutage {
		return nil
	}
	outage := rules.SharedOutage{Since: c.Since, Services: []string{c.Release.Service}}
	for _, n := range sharing[:min(len(sharing), rules.MaxOutageServices-1)] {
		outage.Services = append(outage.Services, n.Name)
	}
	l := limit(Ask, "%s", outage)
	if numbers := sharing[0].describe(); numbers != "" {
		l.Reason += " In " + sharing[0].Name + numbers + "."
	}
	l.Cause.SharedOutage = &outage
	return l
}

// isOutage needs a witness that no release explains, or more services than have bad releases at once.
func (c *Case) isOutage(sharing []Neighbor) bool {
	// One broken image crashes any number of workloads from their start.
	areMany := len(sharing) >= manyServices && (!c.Measure.IsOfInstances() || !c.beganWithRelease())
	if c.beganYoung() { // otherwise that rollback may be the first mistake in an outage, and must not lead to more
		sharing = slices.DeleteFunc(slices.Clone(sharing), func(n Neighbor) bool { return n.IsGoingBack })
	}
	hasWitness := slices.ContainsFunc(sharing, func(n Neighbor) bool { return !n.HasBadRelease && !n.Tie.IsOfSameRelease })
	switch {
	case areMany, !hasWitness:
		return areMany
	case len(sharing) >= minWitnesses, sharing[0].IsGoingBackUnread:
		return true
	}
	only := sharing[0]
	if c.followsDependency(only) {
		return false // that is a cause with a name
	}
	// One alone may be a caller that no plan names. Those suffer later, or less than a version that fails from its first request.
	isAsLarge := !c.failsFromFirstRequest() || c.isAsLargeBy(only, nearlyAsMuch)
	return c.beganLaterThan(only) || c.beganNoEarlierThan(only) && isAsLarge
}

// deployedAtOnset finds another change just before the trouble. It needn't suffer itself, as when it drops an API.
func deployedAtOnset(c *Case) *Limit {
	fitting := slices.DeleteFunc(slices.Clone(c.Environment.Deployments), func(d Deployment) bool { return !c.followsDeployment(d) })
	if len(fitting) == 0 || c.IsOnlyOfVersion() {
		return nil
	}
	d := slices.MaxFunc(fitting, func(a, b Deployment) int { return cmp.Or(a.At.Compare(b.At), cmp.Compare(a.Name, b.Name)) })
	when := "when it began"
	if lead := c.Since.Sub(d.At); lead >= c.Release.Minute {
		when = phrase.Minutes(lead) + " before it began"
	}
	l := limit(Ask, "%s went live %s.", d.Name, when)
	if later := d.At.Sub(c.Release.DeployedAt); later >= c.minutes(clearedMinutes) || d.IsBreached && later >= c.minutes(clearedByBreachMinutes) {
		l.Reach, l.Cause = Notify, rules.BreachAttribution{Cause: rules.CauseOtherDeployment, SuspectName: d.Name}
	}
	return l
}

// selectNeighbors returns each service once, by name. None fits beside a control that is fine.
func (c *Case) selectNeighbors(fits func(Neighbor) bool) (some []Neighbor) {
	if c.IsOnlyOfVersion() {
		return nil
	}
	for _, n := range c.Neighbors {
		if fits(n) && !c.outlasts(n.Since, n.EndedAt) {
			some = append(some, n)
		}
	}
	slices.SortStableFunc(some, func(a, b Neighbor) int { return cmp.Compare(a.Name, b.Name) })
	return slices.CompactFunc(some, func(a, b Neighbor) bool { return a.Name == b.Name })
}

// describe returns a colon and a clause, or nothing if there are no numbers.
func (n Neighbor) describe() string {
	if n.Level.Count <= 0 {
		return ""
	}
	return ": " + describeLevel(n.Measure, picture.OwnCounter{}, n.Edge, n.Level)
}

// DescribeRise returns a clause, such as "30% of requests fail (90 of 300), usually 0.2%".
func (n Neighbor) DescribeRise() string {
	return describeLevel(n.Measure, picture.OwnCounter{}, n.Edge, n.Level) + ", usually " + formatMean(n.Measure, n.Usual)
}

// CausesElsewhere has sentences about those that fit a claim. Each may be empty.
type CausesElsewhere struct{ Dependency, Deployment, Outage string }

// FindCausesElsewhere asks only the guards about other services. It is for trouble that no rule of its own service has claimed.
func (c *Case) FindCausesElsewhere() CausesElsewhere {
	reasonOf := func(l *Limit) string { return cmp.Or(l, &Limit{}).Reason }
	return CausesElsewhere{reasonOf(dependencySuffers(c)), reasonOf(deployedAtOnset(c)), reasonOf(othersSuffer(c))}
}
