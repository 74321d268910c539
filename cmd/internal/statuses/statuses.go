// Package statuses derives commit statuses from a lane's journal. An entry only says which commits to look at. Their
// statuses follow from all entries up to now, so entries may be delivered late, twice and in any order.
//
// It calls no forge. Start reading at Derive.
package statuses

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/bakewatch/bakewatch/internal/commitstatus"
	"github.com/bakewatch/bakewatch/internal/deployed"
	"github.com/bakewatch/bakewatch/watcher"
)

// EntryKinds are the kinds that statuses depend on.
var EntryKinds = []watcher.EntryKind{
	watcher.EntryWatchOpened, watcher.EntryStepReported, watcher.EntryRollbackDecided, watcher.EntryNoted, watcher.EntryWatchClosed,
}

// ReadFunc returns the lane's entries of EntryKinds, from a sequence to the journal's end.
type ReadFunc func(from uint64) ([]watcher.Entry, error)

// Derive returns the current statuses of the commits that an entry has news about.
func Derive(e watcher.Entry, read ReadFunc, linkToWatch func(id string) string) ([]commitstatus.Status, error) {
	from := findFirstWatch(e)
	if from == 0 || e.Lane.FeatureFlag != "" { // a flag ships no commit, and would take the service's context
		return nil, nil
	}
	entries, err := readWithReopenedWatches(from, read)
	if err != nil {
		return nil, err
	}
	h := history{byWatch: map[uint64]*deployment{}}
	var commits []string
	for _, entry := range entries {
		changed := h.apply(entry)
		if entry.Seq == e.Seq {
			commits = changed
		}
	}
	var statuses []commitstatus.Status
	for _, commit := range slices.Compact(commits) {
		d := h.findNewest(commit)
		if d.verdict == watching && d.isRollbackDecided {
			continue // on GitLab it could join the rollback's own pipeline, and keep that from ending
		}
		shown := d.verdict
		switch {
		case d.isInShadow:
			shown = notEnforced
		case shown == watching && d.isFromPipelineEvent:
			continue // its pipeline wouldn't end, and so wouldn't tell of its next deployment
		}
		statuses = append(statuses, commitstatus.Status{
			Environment: e.Lane.Environment, IsShadow: d.isInShadow, LiftsFailure: shown == falseAlarm,
			Commit: commit, Context: fmt.Sprintf("bakewatch/%s (%s)", e.Lane.Service, e.Lane.Environment),
			State: shown.state, Description: shown.description, URL: linkToWatch(strconv.FormatUint(d.watch, 10)),
		})
	}
	return statuses, nil
}

// findFirstWatch returns the oldest watch whose status the entry may change, or 0.
func findFirstWatch(e watcher.Entry) uint64 {
	switch {
	case e.Kind == watcher.EntryWatchClosed:
		return e.WatchSeq
	case e.Kind == watcher.EntryWatchOpened, e.Ledger != nil:
		return cmp.Or(findLastEnded(e).WatchSeq, e.Seq)
	case e.Kind == watcher.EntryStepReported && e.Deployment != nil && e.Deployment.Commit != "":
		return e.WatchSeq
	case deployed.IsAmendment(e.NoteTopic) && e.Deployment != nil && e.Deployment.Commit != "":
		return cmp.Or(e.NotedEndedWatchSeq, e.WatchSeq)
	case e.NoteTopic == watcher.NoteTopicFalseAlarm, e.NoteTopic == watcher.NoteTopicRollbackUndone:
		return e.NotedEndedWatchSeq
	}
	return 0
}

func findLastEnded(e watcher.Entry) watcher.PastWatch {
	past := listEnded(e)
	if len(past) == 0 {
		return watcher.PastWatch{}
	}
	return past[len(past)-1]
}

func listEnded(e watcher.Entry) []watcher.PastWatch {
	if e.Ledger == nil {
		return nil
	}
	return e.Ledger.PastWatches
}

// readWithReopenedWatches goes back to a deployment's first watch, because only its steps may name the commit.
func readWithReopenedWatches(from uint64, read ReadFunc) ([]watcher.Entry, error) {
	entries, err := read(from)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		if e.ReopensWatchSeq != 0 && e.ReopensWatchSeq < from {
			return readWithReopenedWatches(e.ReopensWatchSeq, read)
		}
	}
	return entries, nil
}
