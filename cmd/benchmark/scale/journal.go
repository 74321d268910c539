package main

import (
	"cmp"
	"context"
	"path/filepath"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/messages"
)

// journalFollower keeps what the measurements need from the daemon's journal.
type journalFollower struct {
	conn *nats.Conn

	mu                       sync.Mutex
	openedByService          map[string]watcher.Entry
	lastOpenedAt             time.Time
	decidingInstantByService map[string]time.Time
	askedAtByService         map[string]time.Time
	pageCount                int // questions that joined no other, and the reminders and notes that page
	firstEntryAtByService    map[string]time.Time
}

func (r *run) followJournal(ctx context.Context, folder string) (disconnect func(), err error) {
	f := &r.journal
	f.openedByService, f.decidingInstantByService = map[string]watcher.Entry{}, map[string]time.Time{}
	f.askedAtByService, f.firstEntryAtByService = map[string]time.Time{}, map[string]time.Time{}
	config, err := nats.ConfigForDaemonUsingStoreDir(filepath.Join(folder, "nats"))
	if err != nil {
		return nil, err
	}
	if f.conn, err = nats.StartOrConnectWithoutStreamCheck(ctx, config); err != nil {
		return nil, err
	}
	journal, err := f.conn.Journal(ctx)
	if err != nil {
		f.conn.RawConn().Close()
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	var following sync.WaitGroup
	following.Go(func() { _ = journal.FollowEntries(ctx, 1, f.addEntry) }) // it retries until ctx ends
	return func() { cancel(); following.Wait(); f.conn.RawConn().Close() }, nil
}

func (f *journalFollower) addEntry(e watcher.Entry) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if e.Kind == watcher.EntryWatchOpened && e.Deployment.Version == "2" {
		f.openedByService[e.Lane.Service], f.lastOpenedAt = e, e.At
	}
	f.firstEntryAtByService[e.Lane.Service] = cmp.Or(f.firstEntryAtByService[e.Lane.Service], e.At)
	if e.Kind == watcher.EntryRulingChanged && e.Ruling.Power == rules.PowerAsk {
		f.askedAtByService[e.Lane.Service] = cmp.Or(f.askedAtByService[e.Lane.Service], e.At)
		if e.JoinedQuestion == nil {
			f.pageCount++
		}
	}
	if (e.Kind == watcher.EntryNoted || e.Kind == watcher.EntryRemindedOrEscalated) && messages.MayAskOrPage(e) {
		f.pageCount++
	}
	if e.Kind == watcher.EntryRollbackDecided {
		for _, evaluation := range e.Ruling.Evaluations {
			if evaluation.RuleName == e.Ruling.DecidingRuleName {
				f.decidingInstantByService[e.Lane.Service] = evaluation.EvaluatedInstant
			}
		}
	}
	return nil
}

func (f *journalFollower) countOpened() (count int, lastAt time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.openedByService), f.lastOpenedAt
}
