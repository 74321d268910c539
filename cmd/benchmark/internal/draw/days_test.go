package draw

import (
	"strings"
	"testing"

	_ "github.com/bakewatch/bakewatch/internal/testkit/testheap"
)

func TestRollbackOfDaysChangesWhatRunsEvenAfterARestart(t *testing.T) {
	t.Parallel()
	days := Days{
		service: service{instances: 1, rate: 20, median: 0.05, startTime: 10, strategy: "rolling", shape: steady}, past: hour, isFirstKnown: true,
		versions: []version{
			{name: "1.1", intent: feature, life: 12 * minute},
			{name: "1.2", intent: mistake, fault: errorFault, life: 20 * minute, daemonDown: span{tick, minute}},
		},
	}
	result, err := days.Judge(t.Context(), "")
	if err != nil || !strings.Contains(result.Story(), "Rolled back to 1.1, which is live. No rule is breached anymore.") {
		t.Fatalf("%v\n%s", err, result.Story())
	}
	first, good, bad := &deployed{}, result.releases[0], result.releases[1]
	if findSkipped([]*deployed{first, good, bad}, first) != good || result.Mistake() != "" || !bad.hasShownHarm() {
		t.Errorf("the truth is wrong about %s", result)
	}
}
