package lanes

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/internal/standing"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/tasks"
)

// This file finds a service's lanes in all environments and partitions, and tells open watches when their
// version is rolled back in another. It works only when a lane changes.

// noticeRetryPause keeps a journal that doesn't answer from holding up every tick.
const noticeRetryPause = 10 * time.Second

// environmentIndex has the lanes of all partitions. Lanes may be called at any time, and Put whenever the loop waits for it.
type environmentIndex struct {
	mu         sync.Mutex
	byID       map[rules.LaneID]*environmentLane
	byKey      map[rules.LaneID][]*environmentLane // see standing.Keys
	byWorkload map[rules.LaneID][]*environmentLane // see standing.SplitNamespace
	due        []*environmentLane
	retryAt    time.Time
}

type environmentLane struct {
	lane     *watcher.Lane
	revision string
	watch    ownWatch // zero: this partition has none to tell
	isDue    bool
}

type ownWatch struct {
	seq     uint64
	version string
}

// Put records a lane as it is now.
func (x *environmentIndex) Put(l *watcher.Lane, isOwn bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	m := x.byID[l.ID]
	switch {
	case l.LastEntrySeq == 0 && len(l.Ledger.Rows) == 0, m != nil && m.lane == l: // an empty lane may stand in for another partition's
		return
	case m == nil:
		m = x.add(l.ID)
	}
	before := *m
	m.lane, m.revision, m.watch = l, standing.Revision(l), ownWatch{}
	if w := l.OpenWatch; w != nil && isOwn {
		m.watch = ownWatch{w.Seq, w.Deployment.Version}
	}
	if m.revision == before.revision && m.watch == before.watch {
		return
	}
	workload, _ := standing.SplitNamespace(l.ID)
	for _, other := range append(x.relatives(l.ID), x.byWorkload[workload]...) {
		if other != m && m.revision != before.revision {
			x.markDue(other)
		}
		if other != m && other.revision != "" || l.OpenWatch != nil && l.OpenWatch.ElsewhereText != "" {
			x.markDue(m)
		}
	}
}

func (x *environmentIndex) add(id rules.LaneID) *environmentLane {
	if x.byID == nil {
		x.byID, x.byKey = map[rules.LaneID]*environmentLane{}, map[rules.LaneID][]*environmentLane{}
		x.byWorkload = map[rules.LaneID][]*environmentLane{}
	}
	x.byID[id] = &environmentLane{}
	for _, key := range standing.Keys(id) {
		x.byKey[key] = append(x.byKey[key], x.byID[id])
	}
	if workload, namespace := standing.SplitNamespace(id); namespace != "" {
		x.byWorkload[workload] = append(x.byWorkload[workload], x.byID[id])
	}
	return x.byID[id]
}

func (x *environmentIndex) relatives(id rules.LaneID) (all []*environmentLane) {
	for _, key := range standing.Keys(id) {
		all = append(all, x.byKey[key]...)
	}
	return all
}

func (x *environmentIndex) markDue(m *environmentLane) {
	if m.watch.seq != 0 && !m.isDue {
		m.isDue, x.due = true, append(x.due, m)
	}
}

// Lanes returns the lane and its like in other environments, sorted. It is never nil.
func (x *environmentIndex) Lanes(id rules.LaneID) []*watcher.Lane {
	x.mu.Lock()
	defer x.mu.Unlock()
	var lanes []*watcher.Lane
	for _, m := range x.relatives(id) {
		lanes = append(lanes, m.lane)
	}
	if x.byID[id] == nil {
		lanes = append(lanes, &watcher.Lane{ID: id})
	}
	return standing.OnePerEnvironment(id, lanes)
}

// Namesakes returns the lanes of the workload in those namespaces that Lanes leaves out. The image may be empty.
func (x *environmentIndex) Namesakes(id rules.LaneID, image string) []*watcher.Lane {
	known := x.Lanes(id)
	workload, _ := standing.SplitNamespace(id)
	x.mu.Lock()
	defer x.mu.Unlock()
	var lanes []*watcher.Lane
	for _, m := range x.byWorkload[workload] {
		if m.lane.ID == id {
			image = cmp.Or(image, m.lane.Ledger.Image)
		} else if !slices.ContainsFunc(known, func(l *watcher.Lane) bool { return l.ID == m.lane.ID }) {
			lanes = append(lanes, m.lane)
		}
	}
	return standing.KeepNamesakes(id, image, lanes)
}

// Tell hands the news to a portion of the watches that may have some. Only the loop's goroutine may call it.
func (x *environmentIndex) Tell(ctx context.Context, now time.Time, apply func(context.Context, rules.LaneID, watcher.LaneInput) error) {
	if wait := x.retryAt.Sub(now); wait > 0 && wait <= noticeRetryPause { // else the clock was set back
		return
	}
	for range min(len(x.due), tasks.Portion) {
		m := x.due[0]
		m.isDue, x.due = false, x.due[1:]
		news := standing.News(m.lane.OpenWatch, x.Lanes(m.lane.ID), x.Namesakes(m.lane.ID, ""))
		if m.watch.seq == 0 || news == nil || news.Text == m.lane.OpenWatch.ElsewhereText {
			continue
		}
		if apply(ctx, m.lane.ID, watcher.LaneInput{Elsewhere: news}) != nil {
			x.markDue(m)
			x.retryAt = now.Add(noticeRetryPause)
			return
		}
	}
}
