package instances

import (
	"fmt"
	"math"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/phrase"
)

// manyInstances fail at once less often than ordinary life takes one.
const manyInstances = 2

type downtime struct{ afterRunning, atStart time.Duration }

// findDown returns the instances that have been down for so long; nil: they are no more than is ordinary.
func (e *targetEvidence) findDown(least downtime) group {
	isServed := e.version.has((*instance).serves)
	down := e.version.where(func(i *instance) bool {
		if i.isUp() {
			return false
		}
		s := guard.Symptom{Lasted: i.timeDown(e.at), Patience: least.afterRunning}
		if i.isStarting() {
			s = guard.Symptom{Age: i.timeDown(e.at), TimeToStart: least.atStart}
			s.IsOfAddedInstance = isServed && !i.hasBeenUp() && e.isAfterRollout(i.since)
		}
		return !guard.IsOnHold(s)
	})
	if len(down) < len(e.version) && e.countLosses(down) < e.countUsuallyDown()+manyInstances {
		return nil
	}
	return down
}

// isAfterRollout reports whether something happened too long after the rollout to be a part of it.
func (e *targetEvidence) isAfterRollout(at time.Time) bool {
	return e.rollout.HasEndedBy(at.Add(-e.patience))
}

// countLosses counts all instances of one of several hosts as one, so that more ports or processes on a host change nothing.
func (e *targetEvidence) countLosses(failing group) int {
	if len(failing) == 0 || len(failing) == len(e.version) {
		return len(failing)
	}
	isOnHost := func(i *instance) bool { return i.Host == failing[0].Host }
	if failing.all(isOnHost) && len(e.version.where(isOnHost)) == len(failing) {
		return 1
	}
	return len(failing)
}

// countUsuallyDown is for ports that have no metrics.
func (e *targetEvidence) countUsuallyDown() int {
	added := e.version.where(func(i *instance) bool { return i.isAdded })
	return int(math.Ceil(e.downBefore.Sum * float64(len(added)) / max(1, e.downBefore.Count)))
}

func (e *targetEvidence) describeDown(down group) string {
	age := e.at.Sub(e.deployedAt)
	shortest := age
	for _, i := range down {
		shortest = min(shortest, i.timeDown(e.at))
	}
	state := "down for"
	if down.all((*instance).isStarting) && age-shortest < e.patience {
		state = "not started after"
	}
	return fmt.Sprintf("%d of %s %s %s.", len(down), countInstances(len(e.version)), state, phrase.Seconds(shortest)) + down.nameFirst()
}
