package alerts

import (
	"maps"
	"time"
)

const (
	// maxPause is how long an alert may be gone, as while Prometheus restarts, without beginning anew.
	maxPause = 2 * time.Minute
	// maxOthers is how many other services are followed for each name.
	maxOthers = 1000

	// An alert flaps if it fired so often, or for so long, in the last week outside deployments.
	flappingEpisodes = 2
	flappingTime     = 3 * time.Hour
)

// episode is a time in which an alert is pending or firing.
type episode struct{ from, to time.Time }

// extend returns the episode that includes an instant. step is the time since the last look.
func (e episode) extend(at time.Time, step time.Duration) episode {
	if at.Sub(e.to) > maxPause+step {
		e.from = at
	}
	e.to = at
	return e
}

// alert is what is known about one name.
type alert struct {
	active, firing episode // for this service
	ofOldVersion   episode
	others         map[string]episode // by service
	unclearLabels  string             // empty: its labels name this service
	breachedAt     time.Time

	firedBefore            bool
	wasOwn, wasOthers      bool // in the last week
	idleEpisodes, idleRows int  // outside deployments
	lastIdleRow            time.Time
}

func (a *alert) addOther(key string, at time.Time, step time.Duration) {
	if known, is := a.others[key]; is || len(a.others) < maxOthers {
		a.others[key] = known.extend(at, step)
	}
}

func (a *alert) forgetOthers(at time.Time) {
	maps.DeleteFunc(a.others, func(_ string, e episode) bool { return at.Sub(e.to) > afterglow })
}

func (a *alert) isRecognized() bool { return a.unclearLabels == "" }

func (a *alert) extend(at time.Time, step time.Duration, fires bool) {
	a.active = a.active.extend(at, step)
	if fires {
		a.firing = a.firing.extend(at, step)
	}
}

func (a *alert) addIdleRow(at time.Time) {
	if at.Sub(a.lastIdleRow) > weekStep {
		a.idleEpisodes++
	}
	if at.After(a.lastIdleRow) {
		a.idleRows++
	}
	a.lastIdleRow = at
}

func (a *alert) flaps() bool {
	return a.idleEpisodes >= flappingEpisodes || time.Duration(a.idleRows)*weekStep >= flappingTime
}
