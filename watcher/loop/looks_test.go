package loop

import (
	"fmt"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/effect"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/jobtest"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

func passedLane(t *testing.T, b *jobtest.Bench) watcher.Lane {
	t.Helper()
	h := b.Deploy("shop")
	b.Measure(h, 0)
	lane, round := *h.Lane, b.Inputs[0].EvaluationRound
	round.ReportEffects = func() *effect.Report { return &effect.Report{} }
	b.Now, b.Inputs = b.Now.Add(time.Hour), nil
	for seq := uint64(2); lane.OpenWatch != nil; seq++ {
		e, isDue := lane.NextEntry(watcher.LaneInput{Now: b.Now, EvaluationRound: round})
		if !isDue {
			t.Fatal("the watch doesn't pass")
		}
		e.Seq = seq
		lane = lane.WithEntryApplied(e)
	}
	return lane
}

func TestManyDueLooksAreTakenOneAtATimeWithRests(t *testing.T) {
	t.Parallel()
	b := jobtest.New(t.Context())
	lane := passedLane(t, b)
	for i := range 10_000 {
		b.Lanes.Get(rules.LaneID{Service: fmt.Sprint("shop", i)}).Lane = &lane
	}
	k := &looker{Loop: b.Loop, Queries: b.Queries, Apply: b.Apply, BuildRules: jobtest.Build, PlanForDeployment: func(rules.Deployment) *rules.Plan { return watchertest.NewPlan() }}
	b.Now = b.Now.Add(13 * time.Hour)
	for range 30 {
		for _, h := range b.Lanes.All {
			k.Visit(h, b.Now)
		}
		b.Now = b.Now.Add(time.Second)
		b.Loop.Settle(t.Context())
	}
	if len(b.Inputs) != 10 {
		t.Errorf("got %d looks of a second in 30s, want 10", len(b.Inputs))
	}
}

func TestALookIsJournaledOnceAndOnlyForTheLiveVersion(t *testing.T) {
	t.Parallel()
	b := jobtest.New(t.Context())
	lane := passedLane(t, b)
	result := effect.Result{Until: b.Now, Findings: []effect.Finding{{Measure: effect.Memory, Text: "It grows."}}}
	in := watcher.LaneInput{Now: b.Now, Look: &watcher.LookReport{Result: result, Offer: watcher.RollbackOffer{WatchSeq: 1}, Plan: watchertest.NewPlan()}}
	note, _ := lane.NextEntry(in)
	note.Seq = 9
	told := lane.WithEntryApplied(note)
	if view := told.Ledger.PastWatches[0].ToView(lane.ID); view.ChangesText != "Later: It grows." || view.Outcome != watcher.OutcomePassed {
		t.Errorf("got %+v", view)
	}
	d := lane.Ledger.Ended.Deployment
	d.EventID, d.Version, d.OccurredAt = "next", "3", b.Now
	opened, _ := lane.NextEntry(watcher.LaneInput{Now: b.Now, DeploymentEvent: &watcher.DeploymentEventWithPlan{Deployment: d, Plan: in.Look.Plan}})
	opened.Seq = 9
	for name, l := range map[string]watcher.Lane{"told": told, "replaced": lane.WithEntryApplied(opened)} {
		if e, _ := l.NextEntry(in); e.Look != nil {
			t.Errorf("%s: the look is journaled", name)
		}
	}
}
