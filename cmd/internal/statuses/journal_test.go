package statuses

import (
	"slices"
	"testing"

	"github.com/bakewatch/bakewatch/internal/commitstatus"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

const commitA, commitB, commitC = "aaaaaaaaaa", "bbbbbbbbbb", "cccccccccc"

// journal writes entries as a lane does, and delivers them to a forge.
type journal struct {
	*testing.T
	lane    watcher.Lane
	entries []watcher.Entry
	forge   map[byte]commitstatus.Status // by the commit's first digit
}

func newJournal(t *testing.T) *journal {
	return &journal{T: t, lane: watcher.Lane{ID: watchertest.CheckoutLaneID}, forge: map[byte]commitstatus.Status{}}
}

func (j *journal) add(e watcher.Entry) *journal {
	e.Seq, e.Lane = uint64(len(j.entries)+1), j.lane.ID
	if w := j.lane.OpenWatch; w != nil && e.Kind != watcher.EntryWatchOpened {
		e.WatchSeq = w.Seq
	}
	j.entries = append(j.entries, e)
	j.lane = j.lane.WithEntryApplied(e)
	return j
}

func (j *journal) newLedger(outcome watcher.WatchOutcome) *watcher.Ledger {
	past := slices.Clone(j.lane.Ledger.PastWatches)
	if w := j.lane.OpenWatch; w != nil {
		past = append(past, watcher.PastWatch{WatchSeq: w.Seq, Version: w.Deployment.Version, Commit: w.Deployment.Commit, Outcome: outcome})
	}
	return &watcher.Ledger{PastWatches: past}
}

func (j *journal) open(e watcher.Entry, version, commit string) *journal {
	e.Kind, e.Plan, e.Ledger = watcher.EntryWatchOpened, watchertest.NewPlan(), j.newLedger(watcher.OutcomeSuperseded)
	e.Deployment = &rules.Deployment{Version: version, Commit: commit, PreviousVersion: findLastEnded(e).Version, DeployedBy: "<b>ana</b>"}
	return j.add(e)
}

func (j *journal) deploy(version, commit string) *journal {
	return j.open(watcher.Entry{}, version, commit)
}

func (j *journal) goBack(version, commit string) *journal {
	return j.open(watcher.Entry{IsRollbackDeployment: true}, version, commit)
}

func (j *journal) reopen(watch uint64) *journal {
	d := j.entries[watch-1].Deployment
	return j.open(watcher.Entry{ReopensWatchSeq: watch}, d.Version, d.Commit)
}

func (j *journal) step(version, commit string) *journal {
	return j.add(watcher.Entry{Kind: watcher.EntryStepReported, Deployment: &rules.Deployment{Version: version, Commit: commit}})
}

func (j *journal) decide() *journal {
	return j.add(watcher.Entry{Kind: watcher.EntryRollbackDecided, Ruling: j.lane.OpenWatch.Ruling, RollbackDecision: &watcher.RollbackDecision{}})
}

func (j *journal) end(outcome watcher.WatchOutcome) *journal {
	return j.add(watcher.Entry{Kind: watcher.EntryWatchClosed, Outcome: outcome, Ledger: j.newLedger(outcome), Text: "7% fail.", IsToldByLead: true})
}

func (j *journal) pass() *journal     { return j.end(watcher.OutcomePassed) }
func (j *journal) rollBack() *journal { return j.decide().end(watcher.OutcomeRolledBack) }

func (j *journal) note(topic watcher.NoteTopic, watch uint64) *journal {
	return j.add(watcher.Entry{Kind: watcher.EntryNoted, NoteTopic: topic, NotedEndedWatchSeq: watch})
}

// deliver delivers an entry when the journal has this length.
func (j *journal) deliver(e watcher.Entry, length int) []commitstatus.Status {
	read := func(from uint64) ([]watcher.Entry, error) { return j.entries[from-1 : length], nil }
	due, err := Derive(e, read, func(id string) string { return "/" + id })
	if err != nil {
		j.Fatal(err)
	}
	for _, s := range due {
		j.forge[s.Commit[0]] = s
	}
	return due
}

func (j *journal) deliverEachAtOnce() {
	for i, e := range j.entries {
		j.deliver(e, i+1)
	}
}
