package demo

import (
	"context"
	"io"
	"log/slog"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/demo/month"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/demo/shop"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/httpapi"
	"github.com/bakewatch/bakewatch/integrations/log"
	_ "github.com/bakewatch/bakewatch/internal/testkit/testheap"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/kinds"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/audit"
	"github.com/bakewatch/bakewatch/watcher/record"
)

func TestPastHasSomethingForEveryPage(t *testing.T) {
	if testing.Short() {
		t.Skip("under the race detector, simulating the month starves the tests in real time")
	}
	t.Parallel()
	entries, now := readPast(t), time.Now()
	if result := audit.CheckEntries(entries); len(result.Findings) > 0 || result.AcceptedVoteCount != 8 {
		t.Errorf("audit: %+v", result)
	}
	counts, endedLately, records := map[string]int{}, 0, record.NewRuleRecordBuilder(time.Time{})
	for i, e := range entries {
		records.AddEntry(e)
		if e.Lane.Environment == storyEnvironment || e.At.After(now) || i > 0 && e.At.Before(entries[i-1].At) {
			t.Errorf("entry %d is out of place: %s at %s", e.Seq, e.Lane, e.At)
		}
		switch {
		case e.Kind == watcher.EntryWatchOpened:
			counts["running"]++
		case e.NoteTopic == watcher.NoteTopicFalseAlarm:
			counts["false alarm"]++
		case e.Kind == watcher.EntryWatchClosed:
			counts["running"]--
			counts[string(e.Outcome)]++
			if now.Sub(e.At) < 24*time.Hour {
				endedLately++
			}
		}
		if e.Outcome == watcher.OutcomePassed && slices.ContainsFunc(e.Evaluations, func(e rules.Evaluation) bool { return e.Curve == nil && e.Sign != rules.SignNotJudged }) {
			t.Errorf("watch %d of %s has a rule without a plot", e.WatchSeq, e.Lane)
		}
	}
	for _, r := range records.BuildRecords(now) {
		if r.PowerProposal.Direction == record.PowerProposalRaise {
			counts["proposal"]++
		}
	}
	want := map[string]int{"passed": 97, "rolled-back": 7, "kept": 3, "undecided": 2, "running": 4, "false alarm": 1, "proposal": 1}
	if !maps.Equal(counts, want) || endedLately < 5 {
		t.Errorf("got %v, want %v; %d ended in the last 24 hours", counts, want, endedLately)
	}
}

// readPast returns the journal of a demo whose story hasn't begun.
func readPast(t *testing.T) (entries []watcher.Entry) {
	t.Helper()
	cfg := Config{Log: slog.New(slog.DiscardHandler), ComponentCatalog: configs.ComponentCatalog{
		RuleKinds: kinds.AllRuleKinds(), BuildRules: kinds.BuildRules,
		ExecutorKinds: []rules.ComponentKind{httpapi.NewWebhookExecutorKind(), month.NewExecutorKind()}, ChannelKinds: []rules.ComponentKind{log.NewChannelKind(), newTerminalQuestionNotifier(&storyPrinter{output: io.Discard}).channelKind()},
	}}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	s, err := shop.OpenShopWithoutVersion(ctx, shop.Config{ServiceName: "shop", InstanceCount: 1, Logger: cfg.Log})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.WaitUntilStopped)
	d, err := writeConfigAndStartDaemon(ctx, cfg, s, s.RollbackAPIURL(), t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { d.Run(ctx) }) // only closes it, because ctx has ended
	if _, err := d.Journal().Verify(ctx, func(e watcher.Entry) { entries = append(entries, e) }); err != nil {
		t.Fatal(err)
	}
	return entries
}
