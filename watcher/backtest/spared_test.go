package backtest

import (
	"testing"

	"github.com/bakewatch/bakewatch/rules"
)

func TestSparedSaysOnlyWhatWasMeasured(t *testing.T) {
	usual := minuteTotals{Sum: 60, Count: 60_000, Known: 60}
	calm, failing := minuteTotals{Sum: 35, Count: 30_000, Known: 30}, minuteTotals{Sum: 2_996, Count: 30_000, Known: 30}
	withGap := func(t minuteTotals) minuteTotals {
		t.Missing = 1
		return t
	}
	for want, c := range map[string]struct {
		during      minuteTotals
		kind        string
		minutes     int
		needsPerson bool
	}{
		"About 3,000 failed requests spared.":                                            {failing, "error-rate", 30, false},
		"At least 2,900 failed requests spared.":                                         {withGap(failing), "error-rate", 30, false},
		"Up to 3,000 failed requests spared. Only if a person had rolled back at once.":  {failing, "error-rate", 30, true},
		"Gone 30m sooner. No more requests failed than usual.":                           {calm, "latency", 30, false},
		"Gone 30m sooner. Its metrics don't count requests that are lost or refused.":    {calm, rules.KindWork, 30, false},
		"Gone 30m sooner. Its failed requests can't be counted: the metrics have a gap.": {withGap(calm), "latency", 30, false},
		"Nothing spared. You ended it as soon as a rollback would have.":                 {minuteTotals{}, "error-rate", 0, false},
	} {
		s := Spared{From: atMinute(0), To: atMinute(c.minutes), NeedsPerson: c.needsPerson}
		s.countFailures(c.during, usual, rules.RuleSpec{Kind: c.kind})
		if got := s.String(); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

func TestSumKeepsApartWhatNeedsAPerson(t *testing.T) {
	results := []Result{{}, {Spared: &Spared{}}, {Spared: &Spared{FailedRequests: new(120.0)}}, {Spared: &Spared{FailedRequests: new(7.0), NeedsPerson: true}}}
	if got := DescribeSpared(results); got != "About 120 failed requests spared, and up to 7 more if a person had acted at once." {
		t.Error(got)
	}
}
