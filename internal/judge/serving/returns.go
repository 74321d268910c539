package serving

import (
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

// steadyShare of the requests that the service had with the watched version are more than an idle slot's health checks.
const steadyShare = 0.5

// idleSlack times the health checks that the other slot had are still no users.
const idleSlack = 2

// Return is an older version that has taken the watched one's place. The zero value is none.
type Return struct {
	Label string
	// At is when the watched version last had a real share.
	At time.Time
	// IsProven is false in the minute that it takes to be sure.
	IsProven bool
}

// returns remembers what tells a revert from a version that has crashed, or isn't scraped, beside the old one. Then the old
// instances never left, and none started in its place.
type returns struct {
	servedAt time.Time
	// mostRequests are those of the busiest minute in which it served.
	mostRequests float64
	// probesShare is the least of its requests that the older version had while it was away: the health checks of a slot.
	probesShare    float64
	wasOlderAway   bool
	olderStartedAt time.Time
}

// followReturn is called after the step was logged.
func (l *Log) followReturn(step *picture.Step) {
	r, minute := &l.returns, l.sumMinute()
	for i := range step.Fleet.Shares {
		share := &step.Fleet.Shares[i]
		hasStarted := share.IsNew || share.HasRestarted
		if hasStarted && l.isOlder(share) && !r.servedAt.IsZero() {
			r.olderStartedAt = step.At
		}
	}
	all := minute.whole.Requests()
	if all < course.MinRequests || step.Version.Requests() <= l.idleShare()*step.Others.Requests() || minute.version.Requests() < RealShare*all {
		return
	}
	r.servedAt, r.mostRequests = step.At, max(r.mostRequests, all)
	if minute.others <= l.idleShare()*minute.version.Requests() {
		if share := minute.others / minute.version.Requests(); !r.wasOlderAway || share < r.probesShare {
			r.probesShare = share
		}
		r.wasOlderAway = true
	}
}

func (l *Log) isOlder(share *picture.Share) bool {
	return share.Label != "" && !share.IsVersion && l.newerSince[share.Label].IsZero()
}

// findReturn takes the last minute.
func (l *Log) findReturn(minute *loggedStep) Return {
	r, found := l.returns, Return{At: l.returns.servedAt}
	for _, label := range slices.Sorted(maps.Keys(minute.older)) {
		if minute.older[label] > minute.older[found.Label] {
			found.Label = label
		}
	}
	last := &l.steps[len(l.steps)-1]
	hasOlderTakenOver := !l.isOwnScraped && !r.olderStartedAt.IsZero() && r.olderStartedAt.Sub(r.servedAt).Abs() <= picture.LongestScrape
	wasTakenBack := r.wasOlderAway || hasOlderTakenOver
	if found.Label == "" || !wasTakenBack || last.isOwnDown {
		return Return{}
	}
	older := minute.older[found.Label]
	idle := older * min(l.idleShare(), max(idleShare, idleSlack*r.probesShare))
	found.IsProven = minute.version.Requests() <= idle && older >= steadyShare*r.mostRequests
	isLeaving := !l.isOwnScraped && last.at.Sub(r.servedAt) < arrival
	if !found.IsProven && !isLeaving {
		return Return{}
	}
	return found
}

// isOwnDown also counts instances whose version is unknown.
func isOwnDown(step *picture.Step) bool {
	return slices.ContainsFunc(step.Fleet.Instances, func(i picture.Instance) bool { return i.IsDown && i.Version != picture.OtherVersion })
}

// findOldestStart is zero unless each instance that is up has a start time.
func findOldestStart(step *picture.Step) (oldest time.Time) {
	for i := range step.Fleet.Instances {
		instance := &step.Fleet.Instances[i]
		switch startedAt := instance.Process.StartedAt; {
		case instance.IsDown:
		case startedAt.IsZero():
			return time.Time{}
		case oldest.IsZero(), startedAt.Before(oldest):
			oldest = startedAt
		}
	}
	return oldest
}
