package cli

import (
	"slices"
	"testing"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/livecheck"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/scaffold"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/backtest"
)

func TestProblemsComeFirstAndEachHintOnce(t *testing.T) {
	f := overview{Plans: []scaffold.Result{{Service: "db", Status: scaffold.StatusNoPlan, Details: []string{"it is down"}}, {Service: "a", Status: scaffold.StatusCreated}}}
	add := func(level livecheck.Level, service, message, hint string) {
		c := livecheck.LocatedFinding{Level: level, Service: service, Problem: configs.Problem{Message: message, Hint: hint}}
		c.File, c.Line = service+".toml", 3
		f.Checks = append(f.Checks, c)
	}
	add(livecheck.LevelNote, "a", "x has no buckets", "add some")
	add(livecheck.LevelNote, "b", "y has no buckets", "add some")
	add(livecheck.LevelNote, "b", "all is well", "")
	add(livecheck.LevelUnknown, "c", "no answer", "")
	want := []string{"c.toml:3: no answer.", "A gap.", "a and b: a metric has no buckets; add some.", "db: no plan: it is down."}
	if got := f.AddTo(backtest.Report{Notes: []string{"A gap."}}).SummarySections()[0].Lines; !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}

func TestWhatAPlanLeavesOutIsListed(t *testing.T) {
	errorRate, latency := rules.RuleSpec{Kind: "error-rate"}, rules.RuleSpec{Kind: "latency"}
	f := overview{
		Plans: []scaffold.Result{{Service: "proxied", Status: scaffold.StatusCreated, LeftOut: []string{"its job isn't read"}}},
		Tried: []rules.Plan{
			{Service: "whole", Rules: []rules.RuleSpec{errorRate, latency}, SeriesSelection: rules.SeriesSelection{VersionLabel: "version"}},
			{Service: "proxied", Rules: []rules.RuleSpec{errorRate}},
			{Service: "scanned", Rules: []rules.RuleSpec{{Kind: "security-scan", Options: []byte(`{"findings":"found{tag='$version'}"}`)}}},
		},
	}
	want := []string{
		"proxied and scanned: latency isn't judged, because the plan has no latency rule.",
		"proxied: the plan doesn't tell versions apart, so a deployment is compared with the time before it.",
		"scanned: errors aren't judged, because the plan has no error-rate rule.",
		"proxied: its job isn't read.",
	}
	if got := f.AddTo(backtest.Report{}).SummarySections()[0].Lines; !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}
