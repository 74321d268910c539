package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/ceiling"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
	"github.com/bakewatch/bakewatch/watcher"
)

func TestNoOneIsOfferedToAcceptAnOutage(t *testing.T) {
	finding := rules.Evaluation{RuleName: "latency", Verdict: rules.VerdictBreached, Acceptable: ceiling.List{{Value: 0.4, Unit: quantity.UnitSeconds}}}
	for result, want := range map[serving.Result]bool{"": true, serving.Unchanged: false} {
		w := watcher.WatchView{
			Version: "2", Phase: watcher.PhaseClosed, Outcome: watcher.OutcomeRolledBack, Recovery: result,
			Ruling: &authority.Ruling{DecidingRuleName: "latency", Evaluations: []rules.Evaluation{finding}},
		}
		commands := fmt.Sprint(watchSummarizer{WatchStatus: newWatchStatus(w, time.Time{})}.summarizeWatch().suggestedCommands)
		if strings.Contains(commands, "accept") != want {
			t.Errorf("result %q: %s", result, commands)
		}
	}
}
