package draw

import (
	"slices"
	"testing"

	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/scorecard"
)

// A plan that can't find the fault, or finds one anywhere, stands for a broken judge.
func TestMarksComeFromTheDraw(t *testing.T) {
	t.Parallel()
	const (
		small     = ` distraction=none strategy=rolling .*instances=2 rate=\d\d\.`
		onlyQuery = "implicit_rules = false\n[[rule]]\nkind = 'error-rate'\nenabled = false\n[[rule]]\nkind = 'latency'\nenabled = false\n[[rule]]\nkind = 'query'\nexpr = 'count(up)'\n"
	)
	score := func(fault, plan string) scorecard.Line {
		result, err := find(0, 1, "fault="+fault+small)[0].Judge(t.Context(), plan)
		if err != nil {
			t.Fatal(err)
		}
		return result.score()
	}
	if got := score("none", onlyQuery+"max = 0"); !slices.Contains(got.Mistakes, scorecard.HealthyPaged) {
		t.Errorf("a healthy release under a broken limit: %s", got)
	}
	found, missed := score("errors", ""), score("errors", onlyQuery+"max = 1000")
	if len(found.Mistakes) > 0 || !slices.Contains(missed.Mistakes, scorecard.BadLeftLive) || missed.FailedRequests <= 2*found.FailedRequests {
		t.Errorf("found:  %s\nmissed: %s", found, missed)
	}
}
