package cause

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

// addNeighbors takes the best word on each service: its metrics, or else its watch, or else the standing ruling.
func (f *Finder) addNeighbors(b *breach, q *inquiry) {
	s, service := f.survey(b.lane.ID.Environment), b.lane.ID.Service
	dependencies := q.instant.directory.listDependencies(service, b.plan().DependsOn)
	for _, r := range q.readings {
		b.Neighbors = append(b.Neighbors, r.troubles...)
	}
	for _, t := range s.listTroubles(b, dependencies) {
		if t.isMeasured || !q.knows(t.Name, t.Measure) {
			b.Neighbors = append(b.Neighbors, t.Neighbor)
		}
	}
	b.Neighbors = slices.DeleteFunc(b.Neighbors, func(n guard.Neighbor) bool { return n.Name == service })
	b.Neighbors = slices.DeleteFunc(b.Neighbors, func(n guard.Neighbor) bool { return s.isAccepted(n, b.Release.Minute) })
	for i := range b.Neighbors {
		n := &b.Neighbors[i]
		n.HasBadRelease = n.HasBadRelease || s.cameWithRelease(*n, b.Release.Minute)
		isGoingBack, isRead := s.isGoingBack(*n, b.Release.Minute), q.hasRead(n.Name)
		n.IsGoingBack, n.IsGoingBackUnread = isGoingBack && isRead, isGoingBack && !isRead
	}
	b.Neighbors = append(b.Neighbors, f.recallRuled(b, q, s)...)

	callers := q.instant.directory.findCallers(service)
	tieOf := func(name string) guard.Tie {
		return guard.Tie{IsDependency: slices.Contains(dependencies, name), IsCaller: callers[name], IsOfSameRelease: s.isOfRelease(name, b.lane.OpenWatch.Deployment)}
	}
	for i, n := range b.Neighbors {
		if n.Tie == (guard.Tie{}) {
			b.Neighbors[i].Tie = tieOf(n.Name)
		}
		// A commit may deploy every service. Those that began well still witness an outage.
		if n.HasBadRelease && s.isOfCommit(n.Name, b.lane.OpenWatch.Deployment) {
			b.Neighbors[i].Tie.IsOfSameRelease = true
		}
	}
	b.Environment.HasTies = true
	for _, p := range q.instant.directory.sample {
		if p.Service != service && q.knows(p.Service, picture.MissingRequests) && tieOf(p.Service) == (guard.Tie{}) {
			b.Environment.Busy++
		}
	}
	b.Environment.Deployments = s.listDeployments(b.lane, q.hasRead)
}

func (q *inquiry) hasRead(service string) bool {
	return q.knows(service, picture.Errors) || q.knows(service, picture.MeanDuration) || q.knows(service, picture.SlowRequests) || q.knows(service, picture.InstancesDown)
}

func (q *inquiry) knows(service string, m picture.Measure) bool {
	return slices.ContainsFunc(q.readings, func(r *reading) bool { return r.known[symptom{service, m}] })
}

// recallRuled returns the services that the ruling names, until they are seen again. Missing metrics prove no recovery.
func (f *Finder) recallRuled(b *breach, q *inquiry, s *survey) (all []guard.Neighbor) {
	if b.rule.JudgesPods() || b.spec.Kind == rules.KindAlerts { // they see their neighbors themselves
		return nil
	}
	var names []string
	if b.ruled.Cause == rules.CauseDependency {
		names = append(names, b.ruled.SuspectName)
	}
	if outage := b.ruled.SharedOutage; outage != nil {
		names = append(names, outage.Services...)
	}
	for _, name := range names {
		isMeasured := slices.ContainsFunc(s.troublesByService[name], func(t trouble) bool { return t.isMeasured })
		if name == b.lane.ID.Service || q.hasRead(name) || isMeasured {
			continue
		}
		n := guard.Neighbor{Name: name, Measure: b.Measure, Since: b.ruled.BeganAt}
		n.EndedAt = q.noteRecovery(name, hasRecovered(f.Lanes.Find(rules.LaneID{Environment: b.lane.ID.Environment, Service: name}), n.Since))
		all = append(all, n)
	}
	return all
}

// noteRecovery returns since when a service's watch is seen to be fine; zero: it isn't.
func (q *inquiry) noteRecovery(service string, isFine bool) time.Time {
	if q.recoveredAt == nil {
		q.recoveredAt = map[string]time.Time{}
	}
	if !isFine {
		delete(q.recoveredAt, service)
	} else if q.recoveredAt[service].IsZero() {
		q.recoveredAt[service] = q.instant.at
	}
	return q.recoveredAt[service]
}
