package releaserows

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/releaserow"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/record"
	"github.com/bakewatch/bakewatch/watcher/report"
)

const (
	// maxPageBytes is half of a NATS server's default max_payload.
	maxPageBytes = 512 << 10
	// rowOverhead is about what a row's key adds to its parts.
	rowOverhead = 200
	// maxFollowDelay ends the wait for a last entry that is damaged, and therefore never arrives.
	maxFollowDelay = 2 * time.Second
	followPoll     = 5 * time.Millisecond
)

// ListReleaseRows implements releaserow.Lister. The rows include all entries that were there at the first page.
func (k *Keeper) ListReleaseRows(ctx context.Context, q releaserow.Query) (page releaserow.Page, err error) {
	if q.Format != releaserow.Format() {
		return page, newUnavailableError("it is another build")
	}
	if q.After == (releaserow.Key{}) || k.followedSeq.Load() == 0 {
		if err := k.awaitJournalEnd(ctx); err != nil {
			return page, err
		}
	}
	k.mu.Lock()
	page.Beginning = k.beginning
	k.mu.Unlock()
	k.History.Edit(func(releases *report.History, records *record.RuleRecordBuilder) {
		if q.Release != "" {
			page.Rows, err = encodeRelease(releases, q.Release)
			return
		}
		page.Rows, page.HasMore, err = encodePage(releases, records, q)
	})
	return page, err
}

func newUnavailableError(why string) error {
	return fmt.Errorf("%w: the daemon has no rows of releases, because %s", watcher.ErrRefused, why)
}

func (k *Keeper) awaitJournalEnd(ctx context.Context) error {
	if k.followedSeq.Load() == 0 {
		return newUnavailableError("it is still building them")
	}
	next, err := k.Journal.NextSeq(ctx)
	if err != nil {
		return err
	}
	waiting, cancel := context.WithTimeout(ctx, maxFollowDelay)
	defer cancel()
	for polls := time.Tick(followPoll); k.followedSeq.Load() < next; {
		select {
		case <-waiting.Done():
			return newUnavailableError("they are behind the journal")
		case <-polls:
		}
	}
	return k.forgetExpired(ctx)
}

func encodeRelease(releases *report.History, id string) ([]releaserow.Row, error) {
	found := releases.FindRelease(id)
	if found == nil {
		return nil, nil
	}
	parts, err := releases.EncodeRows(found.Lane, func(r *report.Release) bool { return r == found })
	delete(parts, 0)
	return releaserow.Join(found.Lane, parts, nil), err
}

func encodePage(releases *report.History, records *record.RuleRecordBuilder, q releaserow.Query) (page []releaserow.Row, hasMore bool, _ error) {
	lanes := releases.ListLanes(q.Service)
	keyOf := func(id rules.LaneID) releaserow.Key { return releaserow.Key{Lane: id} }
	slices.SortFunc(lanes, func(a, b *report.LaneHistory) int { return keyOf(a.ID).Compare(keyOf(b.ID)) })
	size := 0
	for _, l := range lanes {
		if keyOf(l.ID).Compare(keyOf(q.After.Lane)) < 0 {
			continue
		}
		rows, err := encodeWantedRows(releases, records, l, q)
		if err != nil {
			return nil, false, err
		}
		for _, row := range rows {
			if row.Compare(q.After) <= 0 {
				continue
			}
			size += rowOverhead + len(row.Report) + len(row.Record)
			if size > maxPageBytes && len(page) > 0 {
				return page, true, nil
			}
			page = append(page, row)
		}
	}
	return page, false, nil
}

// encodeWantedRows adds the newest release of each owner, because a report names all environments that a team has had.
func encodeWantedRows(releases *report.History, records *record.RuleRecordBuilder, l *report.LaneHistory, q releaserow.Query) ([]releaserow.Row, error) {
	newestByOwner := map[string]*report.Release{}
	for _, r := range l.Releases {
		newestByOwner[r.Owner] = r
	}
	ofReport, err := releases.EncodeRows(l.ID, func(r *report.Release) bool {
		isInReport := !q.OfRules && !r.DeployedAt.Before(q.Since)
		return isInReport || newestByOwner[r.Owner] == r
	})
	if err != nil {
		return nil, err
	}
	ofReport[0] = []byte("{}") // a command adds no entries, so it only needs to know that there is such a lane
	var ofRecord releaserow.Parts
	if q.OfRules {
		ofRecord, err = records.EncodeRows(l.ID, q.Since)
	}
	return releaserow.Join(l.ID, ofReport, ofRecord), err
}

// FindWatch returns the number of a release's watch by its event's ID, or 0.
func (k *Keeper) FindWatch(ref watcher.WatchRef) (watch uint64) {
	k.History.Read(func(releases *report.History) {
		for _, l := range releases.ListLanes("") {
			for _, r := range l.Releases {
				if r.EventID == ref.NumberEventIDOrService && cmp.Or(ref.Environment, l.ID.Environment) == l.ID.Environment {
					watch = max(watch, r.WatchSeq)
				}
			}
		}
	})
	return watch
}
