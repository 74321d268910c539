package cli

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/ceiling"
	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/messages"
)

func TestNoOneIsOfferedToAcceptAnOutage(t *testing.T) {
	finding := rules.Evaluation{RuleName: "latency", Verdict: rules.VerdictBreached, Acceptable: ceiling.List{{Value: 0.4, Unit: quantity.UnitSeconds}}}
	for result, want := range map[serving.Result]bool{"": true, serving.Unchanged: false} {
		w := watcher.WatchView{
			Version: "2", Phase: watcher.PhaseClosed, Outcome: watcher.OutcomeRolledBack, Recovery: result, Plan: &rules.Plan{},
			Ruling: &authority.Ruling{DecidingRuleName: "latency", Evaluations: []rules.Evaluation{finding}},
		}
		commands := fmt.Sprint(watchSummarizer{WatchStatus: newWatchStatus(w, time.Time{})}.summarizeWatch().suggestedCommands)
		if strings.Contains(commands, "accept") != want {
			t.Errorf("result %q: %s", result, commands)
		}
	}
}

func TestShowSaysOnceWhatAControlHasShown(t *testing.T) {
	at := time.Date(2026, 3, 3, 2, 5, 0, 0, time.UTC)
	run := control.Run{Version: "1", StartedAt: at, EndedAt: at.Add(time.Minute), Result: control.AsBad, Text: "It fails 8% too.", IsStuck: true}
	for name, w := range map[string]watcher.WatchView{
		"nothing else has it":  {},
		"the reasoning has it": {Reasoning: &rules.Reasoning{Blame: run.Text}},
		"the outcome has it":   {Outcome: watcher.OutcomeRolledBack, Reason: run.Text},
	} {
		w.Controls = control.Runs{run}
		screen := fmt.Sprint(watchSummarizer{WatchStatus: newWatchStatus(w, at)}.summarizeWatch().details, messages.ListReasoning(cmp.Or(w.Reasoning, &rules.Reasoning{})))
		if strings.Count(screen, run.Text) != 1 || !strings.Contains(screen, "02:05:00 to 02:06:00: as bad. It couldn't be stopped") {
			t.Errorf("%s: %s", name, screen)
		}
	}
}

func TestFlagIsAnnouncedAgainAsAFlag(t *testing.T) {
	b, lane := newCLITest(t), rules.LaneID{Service: "shop", Environment: "production", FeatureFlag: "one-click"}
	b.runAndExpectExitCode(0, strings.Fields(announceAgainCommandLine(watcher.WatchView{Lane: lane, Version: "on"}))[1:]...)
	if got := b.announcedDeployments[0].LaneID(); got != lane {
		t.Error(got)
	}
}
