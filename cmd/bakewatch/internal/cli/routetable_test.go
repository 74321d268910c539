package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func TestShowAndExplainListRoutesAsText(t *testing.T) {
	w := newBakingTestWatch()
	w.Evaluations = []rules.Evaluation{{RuleName: "error-rate", Breakdown: &rules.Breakdown{JudgedCount: 7, Parts: []rules.Part{
		{Name: "\x1b[2J\n/pay%s", BadEvents: 9, TotalEvents: 9, IsWorse: true, ComparedWith: rules.ControlBeforeDeployment, OldTotalEvents: 80},
	}}}}
	var out strings.Builder
	p := &Program{stdout: &out, Getenv: func(string) string { return "" }, now: func() time.Time { return testNow }}
	for name, run := range map[string]func(watcher.WatchView, string) error{"show": p.printWatch, "explain": p.printRulingExplanation} {
		out.Reset()
		const want = "/pay%s\t0% (0 of 80, before)\t100% (9 of 9), worse\n  Showing 1 of 7."
		err := run(w, "checkout")
		if got := out.String(); err != nil || !strings.Contains(got, want) || strings.Contains(got, "\x1b") || strings.Contains(got, "\n/pay") {
			t.Errorf("%s: %v\n%s", name, err, got)
		}
	}
}
