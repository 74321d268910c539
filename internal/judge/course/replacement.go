package course

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

// Replacement says how the instances have changed since some time. Autoscaling adds some, and a crash replaces one.
// Only a rollout replaces most.
type Replacement struct {
	// Change is that of the first new instance of the rollout, and LastAt is when the last one showed.
	Change
	LastAt time.Time
	// Of those that run now, New have started since and Old haven't. Left have gone or restarted.
	New, Old, Left int
	// NewOnesServe says that one of the New has just served. Only then do the labels of the last step tell of them.
	NewOnesServe bool
}

// IsWhole reports whether no old instance is left.
func (r Replacement) IsWhole() bool { return r.IsMost() && r.Old == 0 }

// IsMost reports whether more than half were replaced.
func (r Replacement) IsMost() bool { return r.New > r.Old && r.Left > r.Old }

// FindReplacement is zero unless SeesInstances.
func (t *Turnover) FindReplacement(since time.Time) (r Replacement) {
	if !t.SeesInstances() {
		return r
	}
	var starts []Change
	for _, m := range t.members {
		hasCome, isListed := m.came.SeenAt.After(since), m.seenAt.Equal(t.At)
		switch {
		case hasCome && isListed:
			starts = append(starts, m.came)
			r.NewOnesServe = r.NewOnesServe || t.servesSince(m, m.came)
		case hasCome, !m.seenAt.After(since):
		case !isListed:
			r.Left++
		case m.restarted.SeenAt.After(since):
			starts = append(starts, m.restarted)
			r.NewOnesServe = r.NewOnesServe || t.servesSince(m, m.restarted)
			r.Left++
		case t.isOnStandby(m):
			r.Left++
		default:
			r.Old++
		}
	}
	if len(starts) == 0 {
		return r
	}
	slices.SortFunc(starts, func(a, b Change) int { return cmp.Or(a.SeenAt.Compare(b.SeenAt), a.BeganAt.Compare(b.BeganAt)) })
	r.New, r.LastAt = len(starts), starts[len(starts)-1].SeenAt
	r.Change = starts[0]
	if r.Old > 0 { // an earlier one may only not have had its turn yet
		r.Change = findFirstOfLastRun(starts)
	}
	return r
}

// servesSince leaves out the step of the start, which also has the last requests of the process before.
func (t *Turnover) servesSince(m *member, start Change) bool {
	return m.servedAt.Equal(t.At) && t.At.Sub(start.SeenAt) > t.interval
}

// isOnStandby is for an old instance that runs on without users, while others serve. Events often call such a rollout rolling.
func (t *Turnover) isOnStandby(m *member) bool {
	return m.missed >= minMissedRequests && t.At.Sub(m.idleSince) >= picture.LongestScrape
}

func findFirstOfLastRun(starts []Change) Change {
	i := len(starts) - 1
	for i > 0 && starts[i].SeenAt.Sub(starts[i-1].SeenAt) <= maxRolloutPause {
		i--
	}
	return starts[i]
}
