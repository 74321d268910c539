package argocd

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/undo"
)

// clockLag is how much later than its sync a write may be dated. Two machines date them, in whole seconds.
const clockLag = 2 * time.Second

// SettledAt is when all workloads had the entry's templates.
func (e Entry) SettledAt() time.Time { return e.DeployedAt.Add(clockLag) }

// FindEntry returns the last sync after which a workload had the template. The history names only commits, so it goes by the time.
func (a Application) FindEntry(t undo.Timeline, hash string) (Entry, bool) {
	left := t.LeftAt(hash)
	for _, e := range slices.Backward(a.Status.History) {
		broughtOther := slices.ContainsFunc(t, func(a undo.Arrival) bool {
			return Period{e.DeployStartedAt, e.DeployedAt}.Contains(a.At) && a.Template.Hash() != hash
		})
		if e.SettledAt().Before(left) && !broughtOther && t.At(e.SettledAt()).Hash() == hash {
			return e, true
		}
	}
	return Entry{}, false
}

// Period is when a sync wrote its objects.
type Period struct {
	Start time.Time
	End   time.Time // zero: it is open
}

// Contains reports whether a write at that time is the sync's.
func (p Period) Contains(at time.Time) bool {
	return !at.Before(p.Start) && (p.End.IsZero() || !at.After(p.End))
}

// listSyncs returns the known syncs of the whole Application, oldest first.
func (a Application) listSyncs() (syncs []Period) {
	for _, e := range a.Status.History {
		syncs = append(syncs, Period{e.DeployStartedAt, e.SettledAt()})
	}
	last := a.Status.OperationState
	if last.Phase != "" && last.Phase != succeeded && !last.Operation.isOwn() && len(last.Operation.Sync.Resources) == 0 {
		syncs = append(syncs, Period{Start: last.StartedAt})
	}
	return syncs
}

// FindSync returns the sync that made a write. For one that Argo CD hasn't recorded, it is the time between its neighbors.
func (a Application) FindSync(write time.Time) (found Period) {
	for _, sync := range a.listSyncs() {
		switch {
		case sync.Start.After(write):
			found.End = sync.Start.Add(-time.Second)
			return found
		case sync.Contains(write):
			found = Period{Start: sync.Start}
		default:
			found = Period{Start: sync.End}
		}
	}
	return found
}

// HasSyncedAgain reports whether another sync has followed the one that made a write.
func (a Application) HasSyncedAgain(write time.Time) bool { return !a.FindSync(write).End.IsZero() }

// NextID returns the ID that the sync of a write has in the history, or would have got.
func (a Application) NextID(write time.Time) (id int) {
	for _, e := range a.Status.History {
		if e.SettledAt().Before(write) {
			id = e.ID + 1
		}
	}
	return id
}
