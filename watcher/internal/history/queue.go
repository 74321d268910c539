package history

import (
	"slices"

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
}

// Waiting returns the events that aren't due.
func (q Queue) Waiting() []rules.Deployment { return q.Events[min(q.Due, len(q.Events)):] }

// IndexOfLastVersion returns that of the first event about the version that was announced last, or -1.
func (q Queue) IndexOfLastVersion() int {
	return slices.IndexFunc(q.Events, func(d rules.Deployment) bool {
		return versionname.IsSameDeployment(d.Version, q.Events[len(q.Events)-1].Version)
	})
}

// WithoutFailures drops the versions whose jobs have failed. Call it only if none is due.
func (q Queue) WithoutFailures() Queue {
	hasFailed := map[string]bool{}
	for _, d := range q.Events {
		hasFailed[d.Version] = d.FailureStatus != ""
	}
	q.Events = slices.DeleteFunc(slices.Clone(q.Events), func(d rules.Deployment) bool { return hasFailed[d.Version] })
	return q
}

// FindNext returns the first event about the last version that may still come, or zero.
func (q Queue) FindNext() rules.Deployment {
	q = q.WithoutFailures()
	if i := q.IndexOfLastVersion(); i >= 0 {
		return q.Events[i]
	}
	return rules.Deployment{}
}
