package daemon

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/cluster/podselect"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/intake"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/partition"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/releaserows"
	"github.com/bakewatch/bakewatch/internal/releaserow"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop"
)

// historyDesk adds to the desk what the lanes have forgotten.
type historyDesk struct {
	intake.Gate
	member *partition.Member
	rows   *releaserows.Keeper
	byPods podselect.Sampler
}

func (d *Daemon) newHistoryDesk(owner *loop.Owner) historyDesk {
	return historyDesk{intake.Gate{Owner: owner, Receiver: d.intake}, d.partition, d.rows, d.newPodSampler()}
}

// ShowWatch names the pods in the queries that it shows.
func (d historyDesk) ShowWatch(ctx context.Context, ref watcher.WatchRef) (watcher.WatchView, error) {
	view, err := d.findWatch(ctx, ref)
	return d.byPods.NamePods(view), err
}

// findWatch also finds a watch that its lane has forgotten, if the reference asks for that.
func (d historyDesk) findWatch(ctx context.Context, ref watcher.WatchRef) (watcher.WatchView, error) {
	view, notFound := d.Gate.ShowWatch(ctx, ref)
	if !ref.SearchesJournal || !errors.Is(notFound, watcher.ErrNotFound) {
		return view, notFound
	}
	number, _ := strconv.ParseUint(ref.NumberEventIDOrService, 10, 64) // no watch has the number 0
	for _, seq := range []uint64{number, d.rows.FindWatch(ref)} {
		view, err := d.readForgottenWatch(ctx, seq, ref)
		if !errors.Is(err, watcher.ErrNotFound) {
			return view, err
		}
	}
	return view, notFound
}

func (d historyDesk) readForgottenWatch(ctx context.Context, seq uint64, ref watcher.WatchRef) (watcher.WatchView, error) {
	if seq == 0 {
		return watcher.WatchView{}, watcher.ErrNotFound
	}
	entries, err := d.member.Journal.ReadWatchByNumber(ctx, seq)
	if err != nil {
		return watcher.WatchView{}, err
	}
	lane := watcher.RebuildLane(entries[0].Lane, entries)
	i := slices.IndexFunc(lane.Ledger.PastWatches, func(p watcher.PastWatch) bool { return p.WatchSeq == seq })
	if i < 0 || d.member.IsForeign(lane.ID) || cmp.Or(ref.Environment, lane.ID.Environment) != lane.ID.Environment {
		return watcher.WatchView{}, watcher.ErrNotFound
	}
	view := lane.Ledger.PastWatches[i].ToView(lane.ID)
	view.IsFalseAlarm = view.IsFalseAlarm || d.rows.History.FindRelease(seq).IsFalseAlarm // it may have been reported much later
	return watcher.CompleteEndedWatchView(view, entries), nil
}

// ListReleaseRows implements releaserow.Lister.
func (d historyDesk) ListReleaseRows(ctx context.Context, q releaserow.Query) (releaserow.Page, error) {
	return d.rows.ListReleaseRows(ctx, q)
}
