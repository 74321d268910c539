package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// announcedEventArrivalTimeout is how long an announced event may take to reach the daemon.
const announcedEventArrivalTimeout = 5 * time.Second

func isVersionNotWatchedError(err error) bool {
	var e *exitError
	return errors.As(err, &e) && e.exitCode == exitCodeVersionNotWatched
}

// switchToWatchOfSameVersion finds out why there is no watch for the event. If the version is watched because of
// another event, it continues with that watch.
func (w *watchWaiter) switchToWatchOfSameVersion(ctx context.Context, unknown error) error {
	ctx, cancel := withDaemonRequestTimeout(ctx)
	defer cancel()
	lanes, err := w.daemonClient.desk.ListLanes(ctx)
	if err != nil {
		return unknown
	}
	meant := w.findLanesMeantByWatchRef(lanes)
	switch {
	case len(meant) == 0:
		return unknown
	case len(meant) == 1 && meant[0].OpenWatch != nil:
		watch := meant[0].OpenWatch
		fmt.Fprintf(w.stderr, "%s is already being watched because of event %s. Waiting for that.\n", replaceUnprintable(watch.Version), replaceUnprintable(watch.EventID))
		w.watchRef.NumberEventIDOrService = strconv.FormatUint(watch.WatchSeq, 10)
		return w.connectAndUpdateLastWatchView(ctx)
	case slices.ContainsFunc(meant, func(l watcher.LaneView) bool { return l.OpenWatch != nil }):
		return unknown
	}
	return newVersionNotWatchedError(meant)
}

// newVersionNotWatchedError says why the version that is live in the lanes isn't watched.
func newVersionNotWatchedError(lanes []watcher.LaneView) error {
	reason, hint := "it was already live", "to watch it anyway, announce it with --retry"
	where := make([]string, len(lanes))
	for i, lane := range lanes {
		where[i] = lane.Lane.String()
		if lane.IsLiveVersionUnwatched {
			reason, hint = "it has no plan", "write a plan, then announce the version with --retry"
		}
	}
	return &exitError{
		exitCode: exitCodeVersionNotWatched, hint: hint,
		err: fmt.Errorf("%s isn't watched in %s, because %s", lanes[0].LiveVersion, rules.JoinAnd(where), reason),
	}
}

// findLanesMeantByWatchRef returns the lanes in which the named version is live. An event's ID doesn't name the
// environment, so it returns nothing if another version is live in one of the service's lanes.
func (w *watchWaiter) findLanesMeantByWatchRef(lanes []watcher.LaneView) []watcher.LaneView {
	var meant []watcher.LaneView
	for _, l := range lanes {
		if w.hasNoLiveVersionInEnvironment(l) {
			continue
		}
		if l.Lane.Service == w.watchRef.NumberEventIDOrService && l.IsLiveVersionUnwatched || isGeneratedEventID(w.watchRef.NumberEventIDOrService, l.Lane.Service, l.LiveVersion) {
			meant = append(meant, l)
		}
	}
	differs := func(l watcher.LaneView) bool {
		return !w.hasNoLiveVersionInEnvironment(l) && l.Lane.Service == meant[0].Lane.Service && l.LiveVersion != meant[0].LiveVersion
	}
	if len(meant) == 0 || slices.ContainsFunc(lanes, differs) {
		return nil
	}
	return meant
}

func (w *watchWaiter) hasNoLiveVersionInEnvironment(l watcher.LaneView) bool {
	return l.LiveVersion == "" || w.watchRef.Environment != "" && w.watchRef.Environment != l.Lane.Environment
}
