package cli

import (
	"slices"
	"testing"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/livecheck"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/scaffold"
	"github.com/bakewatch/bakewatch/configs"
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
