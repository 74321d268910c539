package ablation

import (
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
)

func TestAGuardIsCreditedWithWhatItSavesAndWhatItCosts(t *testing.T) {
	table := NewTable(3)
	for _, isBad := range []bool{false, true, false, false} {
		err := table.Add(func() (Result, error) {
			r := Result{Outcome: harness.NewOutcome("shop"), IsBad: isBad, FailedRequests: 900}
			guard.TimeOfDay.Applies(true)
			guard.Retrial.Applies(false)
			if !guard.ColdStart.Applies(true) {
				r.RolledBackAt, r.FailedRequests = 60, 100
			}
			return r, nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, want := range []string{"cold start,4,3,2,0,0,1,0,0,0,800", "time of day,4,3,0,0,0,0,0,0,0,0", "retrial,0,0,"} {
		if !strings.Contains(table.String(), want) {
			t.Errorf("no %q in\n%s", want, table)
		}
	}
	if !guard.ColdStart.Applies(true) || !guard.TimeOfDay.Applies(true) {
		t.Error("a guard stays switched off")
	}
}
