package nats_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	client "github.com/nats-io/nats.go"

	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/watcher"
)

func (s *keptStore) charge(count int) {
	s.Helper()
	for range count {
		l := s.lanes[watcher.BudgetJournalLaneID]
		written, err := s.keeper.AppendIfLaneUnchanged(s.Context(), watcher.Entry{
			Kind: watcher.EntryBudgetCharged, Lane: watcher.BudgetJournalLaneID, Seq: l.LastEntrySeq, At: s.now,
			BudgetCharge: &watcher.RollbackBudgetCharge{Lane: laneOf("shop"), WatchSeq: s.lastSeq},
		})
		s.must(err)
		s.lanes[watcher.BudgetJournalLaneID], s.lastSeq = l.WithEntryApplied(written), written.Seq
	}
}

// countRequestsOfLoad counts those for single entries. They show how much of the journal a load touches.
func (s *keptStore) countRequestsOfLoad() int {
	s.Helper()
	requests, err := s.conn.RawConn().SubscribeSync("$JS.API.STREAM.MSG.GET." + nats.JournalStreamName)
	s.must(err)
	s.must(s.load())
	s.must(s.conn.RawConn().Flush())
	count, _, err := requests.Pending()
	s.must(errors.Join(err, requests.Unsubscribe()))
	return count
}

func TestLoadAsksForNoMoreWithALongerHistory(t *testing.T) {
	s := newKeptStore(t)
	s.isScratch = true
	s.start()
	var counts []int
	for round := range 2 {
		for i := range 1 + 20*round {
			s.pass("shop", fmt.Sprint(round, ".", i))
			s.charge(1)
		}
		s.must(s.keeper.Flush(t.Context()))
		s.charge(1) // after the copy
		counts = append(counts, s.countRequestsOfLoad())
	}
	if charges := len(s.lanes[watcher.BudgetJournalLaneID].BudgetLaneChargeEntries); counts[0] == 0 || counts[1] != counts[0] || charges != 24 {
		t.Errorf("%v requests, and %d charges", counts, charges)
	}
}

func TestCopyOfAnotherJournalsBudgetIsNotBelieved(t *testing.T) {
	const subject = "bakewatch.fact.store.budget"
	other, s := newKeptStore(t), newKeptStore(t)
	other.start()
	other.charge(3)
	other.must(other.keeper.Flush(t.Context()))
	facts, err := other.conn.JetStream().Stream(t.Context(), nats.FactStreamName)
	s.must(err)
	foreign, err := facts.GetLastMsgForSubject(t.Context(), subject)
	s.must(err)

	s.start()
	s.now = s.now.Add(time.Hour)
	s.charge(4)
	want := s.lanes[watcher.BudgetJournalLaneID].BudgetLaneChargeEntries
	_, err = s.conn.JetStream().PublishMsg(t.Context(), &client.Msg{Subject: subject, Header: foreign.Header, Data: foreign.Data})
	s.must(err)
	s.must(s.load())
	got := s.lanes[watcher.BudgetJournalLaneID].BudgetLaneChargeEntries
	if !slices.EqualFunc(got, want, func(a, b watcher.Entry) bool { return a.Hash == b.Hash }) {
		t.Errorf("got %+v", got)
	}
}
