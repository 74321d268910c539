package cause

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/release"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
)

// maxDeploymentAge is how old a deployment may be to be a cause: a watch may last a day.
const maxDeploymentAge = 25 * time.Hour

// lateEventMinutes are those of rules.MaxDeployAnnouncementDelay.
const lateEventMinutes = 5

// settlingMinutes are what a service may need after its rollback to restart and be scraped.
const settlingMinutes = 2

// survey is what any breach needs to know of all lanes of an environment. An outage may breach thousands of
// watches, and each can't walk through all others.
type survey struct {
	takenAt           time.Time
	deployments       map[string][]deployment // by service
	troublesByService map[string][]trouble
	troublesByMeasure map[picture.Measure][]trouble // in the order of their onsets
}

type deployment struct {
	guard.Deployment
	lane    rules.LaneID
	release string
	image   release.NewImage
	commit  string
	// accepted has the measures that its watch finds within what people have accepted.
	accepted []picture.Measure
	// moves are its rollout and its rollback, in which instances come and go.
	moves []rules.TimeRange
	// goesBackUntil is when its rollback ended, or now while that goes on; zero: it has none.
	goesBackUntil time.Time
}

// survey may return an earlier one: see DropOldFacts.
func (f *Finder) survey(environment string) *survey {
	if s := f.surveys[environment]; s != nil {
		return s
	}
	s := &survey{takenAt: f.Loop.Now(), deployments: map[string][]deployment{}, troublesByService: map[string][]trouble{}, troublesByMeasure: map[picture.Measure][]trouble{}}
	for h := range f.Lanes.Everywhere(0) {
		if h.ID.Environment == environment {
			s.addLane(h)
		}
	}
	for _, troubles := range s.troublesByMeasure {
		slices.SortFunc(troubles, func(a, b trouble) int { return cmp.Or(a.Since.Compare(b.Since), cmp.Compare(a.Name, b.Name)) })
	}
	f.surveys[environment] = s
	return s
}

func (s *survey) addLane(h *lanes.State) {
	service, oldest := h.ID.Service, s.takenAt.Add(-maxDeploymentAge)
	add := func(version string, at time.Time, d deployment) {
		if at.After(oldest) {
			d.lane, d.Name, d.At = h.ID, strings.TrimSpace(service+" "+h.ID.FeatureFlag)+" "+version, at
			s.deployments[service] = append(s.deployments[service], d)
		}
	}
	for _, past := range h.Ledger.PastWatches {
		// Within a tick, lanes take their turns in any order.
		var d deployment
		d.IsBreached = past.OpenedAt.After(oldest) && h.Ledger.DidWatchEndBadly(past)
		if past.Outcome == watcher.OutcomeRolledBack {
			d.UndoneAt, d.goesBackUntil = past.ClosedAt, cmp.Or(past.RolledBackAt, past.ClosedAt)
			d.moves = []rules.TimeRange{{From: cmp.Or(past.RolledBackAt, past.ClosedAt), To: past.ClosedAt}}
		}
		add(past.Version, past.OpenedAt, d)
	}
	w := h.OpenWatch
	if w == nil {
		if h.Ledger.History().Expected().IsUnwatched {
			add(h.Ledger.History().Expected().Version, h.Ledger.LiveSince, deployment{})
		}
		return
	}
	add(w.Deployment.Version, w.Deployment.OccurredAt, deployment{
		Deployment: guard.Deployment{IsBreached: w.IsLikelyCauseOfBreach()}, release: w.Deployment.Release, image: release.NewImageOf(w.Deployment),
		commit: release.CommitKey(w.Deployment), moves: listMoves(w, s.takenAt), accepted: listAccepted(h), goesBackUntil: findEndOfRollback(w, s.takenAt),
	})
	for _, t := range listOwnTroubles(h) {
		s.troublesByService[service] = append(s.troublesByService[service], t)
		s.troublesByMeasure[t.Measure] = append(s.troublesByMeasure[t.Measure], t)
	}
}

func findEndOfRollback(w *watcher.Watch, now time.Time) time.Time {
	if w.RollbackDecision == nil {
		return time.Time{}
	}
	return cmp.Or(w.RollbackEndedAt, now)
}

// listMoves leaves out a rollout in stages, which mostly stands still.
func listMoves(w *watcher.Watch, now time.Time) (moves []rules.TimeRange) {
	if rollout := w.Rollout(); rollout.Stage == "" {
		moves = append(moves, rules.TimeRange{From: w.Deployment.OccurredAt, To: cmp.Or(rollout.EndedAt, now)})
	}
	if !w.RollbackIntendedAt.IsZero() {
		moves = append(moves, rules.TimeRange{From: w.RollbackIntendedAt, To: cmp.Or(w.RollbackEndedAt, now).Add(picture.LongestScrape)})
	}
	return moves
}

// listTroubles returns those of dependencies and, of each measure, as many around the breach's onset as an outage can name.
func (s *survey) listTroubles(b *breach, dependencies []string) (some []trouble) {
	for _, name := range dependencies {
		some = append(some, s.troublesByService[name]...)
	}
	if !b.needsOthers() {
		return some
	}
	for _, m := range slices.Sorted(maps.Keys(s.troublesByMeasure)) {
		all := s.troublesByMeasure[m]
		i, _ := slices.BinarySearchFunc(all, b.Since, func(t trouble, at time.Time) int { return t.Since.Compare(at) })
		some = append(some, all[max(0, i-rules.MaxOutageServices):min(len(all), i+rules.MaxOutageServices)]...)
	}
	return some
}

// listDeployments returns those of the service's other lanes and of its direct dependencies, but for its own release.
func (s *survey) listDeployments(h *lanes.State, isRead func(service string) bool) (some []guard.Deployment) {
	w := h.OpenWatch
	for _, service := range append([]string{h.ID.Service}, w.Plan.DependsOn...) {
		for _, d := range s.deployments[service] {
			if d.lane != h.ID && !d.cameWith(w.Deployment) {
				d.IsRead = service != h.ID.Service && isRead(service)
				some = append(some, d.Deployment)
			}
		}
	}
	return some
}

// cameWithRelease goes by the time, and by the service's own watch, which knows when its version began to serve.
func (s *survey) cameWithRelease(n guard.Neighbor, minute time.Duration) bool {
	// An event may come a minute late. A fault shows within three scrapes.
	isAtOnset := func(d deployment) bool {
		isMoving := slices.ContainsFunc(d.moves, func(move rules.TimeRange) bool { return move.Contains(n.Since) })
		return isMoving || n.Since.Sub(d.At) >= -minute && n.Since.Sub(d.At) < minute*3/4+n.Blur.Truncate(minute/4)
	}
	// A watch dates nothing before its event, which may have come at the end of the rollout.
	isSame := func(t trouble) bool {
		later := n.Since.Sub(t.Since)
		return t.HasBadRelease && later >= -lateEventMinutes*minute && later <= minute+n.Blur
	}
	return slices.ContainsFunc(s.deployments[n.Name], isAtOnset) || slices.ContainsFunc(s.troublesByService[n.Name], isSame)
}

// isGoingBack is false for trouble that has outlasted the rollback. That has another cause.
func (s *survey) isGoingBack(n guard.Neighbor, minute time.Duration) bool {
	lastSeen := cmp.Or(n.EndedAt, s.takenAt)
	return slices.ContainsFunc(s.deployments[n.Name], func(d deployment) bool {
		return n.Since.Before(d.goesBackUntil) && lastSeen.After(d.At) && lastSeen.Sub(d.goesBackUntil) <= settlingMinutes*minute
	})
}

// isAccepted is true for a change that came with a release, and is meant.
func (s *survey) isAccepted(n guard.Neighbor, minute time.Duration) bool {
	isMeant := slices.ContainsFunc(s.deployments[n.Name], func(d deployment) bool { return slices.Contains(d.accepted, n.Measure) })
	return isMeant && (n.HasBadRelease || s.cameWithRelease(n, minute))
}

func (s *survey) isOfRelease(service string, own rules.Deployment) bool {
	return slices.ContainsFunc(s.deployments[service], func(d deployment) bool { return d.cameWith(own) })
}

func (s *survey) isOfCommit(service string, own rules.Deployment) bool {
	commit := release.CommitKey(own)
	return commit != "" && slices.ContainsFunc(s.deployments[service], func(d deployment) bool { return d.commit == commit })
}

// cameWith includes the same new image, because one fault in it breaks any number of services.
func (d deployment) cameWith(own rules.Deployment) bool {
	return own.Release != "" && d.release == own.Release || d.image.CameWith(release.NewImageOf(own))
}
