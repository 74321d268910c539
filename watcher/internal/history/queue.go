package history

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/versionname"
	"github.com/bakewatch/bakewatch/rules"
)

// Queue has the events whose instances haven't appeared, while another version is watched. It is stored.
type Queue struct {
	// Events are in the order of their arrival. The first Due of them are being handled now.
	Events []rules.Deployment `json:"events,omitempty"`
	Due    int                `json:"due,omitempty"`
	// Plan is that of the last one.
	Plan *rules.Plan `json:"plan,omitempty"`
	// Ended are the last events that have waited in vain, oldest first.
	Ended []EndedEvent `json:"ended,omitempty"`
}

// maxEndedEvents bounds the ledger.
const maxEndedEvents = 64

// EndedEvent never got a watch.
type EndedEvent struct {
	EventID string    `json:"id"`
	Version string    `json:"version"`
	At      time.Time `json:"at"`
	EndedAt time.Time `json:"ended"`
	// ReplacedBy is empty if it was cancelled, or if its job has failed.
	ReplacedBy string `json:"by,omitempty"`
}

// Without ends the events of some versions. Call it only for those that aren't due.
func (q Queue) Without(isEnded func(rules.Deployment) bool, replacedBy string, now time.Time) Queue {
	var left []rules.Deployment
	for i, d := range q.Events {
		if i < q.Due || !isEnded(d) {
			left = append(left, d)
			continue
		}
		q.Ended = slices.DeleteFunc(slices.Clone(q.Ended), func(e EndedEvent) bool { return e.EventID == d.EventID })
		q.Ended = append(q.Ended, EndedEvent{EventID: d.EventID, Version: d.Version, At: d.OccurredAt, EndedAt: now, ReplacedBy: replacedBy})
	}
	q.Events, q.Ended = left, q.Ended[max(0, len(q.Ended)-maxEndedEvents):]
	if len(left) == 0 {
		q.Plan = nil
	}
	return q
}

// Waiting returns the events that aren't due.
func (q Queue) Waiting() []rules.Deployment { return q.Events[min(q.Due, len(q.Events)):] }

// IndexOfLastVersion returns that of the first event about the version that was announced last, or -1.
func (q Queue) IndexOfLastVersion() int {
	return slices.IndexFunc(q.Events, func(d rules.Deployment) bool {
		return versionname.IsSameDeployment(d.Version, q.Events[len(q.Events)-1].Version)
	})
}

// WithoutOldest makes room for a version's event. It ends the oldest other version, or else drops a step of this one.
func (q Queue) WithoutOldest(version string, now time.Time) Queue {
	waiting := q.Waiting()
	if i := slices.IndexFunc(waiting, func(d rules.Deployment) bool { return d.Version != version }); i >= 0 {
		return q.Without(func(d rules.Deployment) bool { return d.Version == waiting[i].Version }, version, now)
	}
	step := q.Due + min(1, len(waiting)-1) // the first one says when it began
	q.Events = slices.Delete(slices.Clone(q.Events), step, step+1)
	return q
}

// WithoutFailures ends the versions whose jobs have failed.
func (q Queue) WithoutFailures(now time.Time) Queue {
	hasFailed := map[string]bool{}
	for _, d := range q.Events {
		hasFailed[d.Version] = d.FailureStatus != ""
	}
	return q.Without(func(d rules.Deployment) bool { return hasFailed[d.Version] }, "", now)
}

// FindNext returns the first event about the last version that may still come, or zero.
func (q Queue) FindNext() rules.Deployment {
	q = q.WithoutFailures(time.Time{})
	if i := q.IndexOfLastVersion(); i >= 0 {
		return q.Events[i]
	}
	return rules.Deployment{}
}
