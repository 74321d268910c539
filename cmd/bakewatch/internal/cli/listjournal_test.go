package cli

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// listJournal lets a loop go on from recorded entries.
type listJournal struct {
	mu      sync.Mutex
	entries []watcher.Entry
}

func (j *listJournal) AppendIfLaneUnchanged(_ context.Context, e watcher.Entry) (watcher.Entry, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	e.Seq = j.entries[len(j.entries)-1].Seq + 1
	j.entries = append(j.entries, e)
	return e, nil
}

func (j *listJournal) byLane() map[rules.LaneID][]watcher.Entry {
	j.mu.Lock()
	defer j.mu.Unlock()
	lanes := map[rules.LaneID][]watcher.Entry{}
	for _, e := range j.entries {
		lanes[e.Lane] = append(lanes[e.Lane], e)
	}
	return lanes
}

func (j *listJournal) ReadEntriesToRebuildLane(_ context.Context, id rules.LaneID) ([]watcher.Entry, error) {
	return j.byLane()[id], nil
}

func (j *listJournal) LoadEntriesToRebuildEachLane(_ context.Context, fold func(rules.LaneID, []watcher.Entry) error) error {
	for id, entries := range j.byLane() {
		if err := fold(id, entries); err != nil {
			return err
		}
	}
	return nil
}

func (j *listJournal) ReadWatch(_ context.Context, id rules.LaneID, watch, upTo uint64) ([]watcher.Entry, error) {
	return slices.DeleteFunc(j.byLane()[id], func(e watcher.Entry) bool { return e.Seq < watch || e.Seq > upTo }), nil
}

// emptySampler is a Prometheus without series.
type emptySampler struct{}

func (emptySampler) QueryInstant(_ context.Context, _ time.Time, queries []rules.Query) []rules.QueryResult {
	return make([]rules.QueryResult, len(queries))
}

func (emptySampler) QueryRange(_ context.Context, from, to time.Time, step time.Duration, queries []rules.Query) (results [][]rules.QueryResult) {
	for range queries {
		results = append(results, make([]rules.QueryResult, 1+to.Sub(from)/step))
	}
	return results
}
