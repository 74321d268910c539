//go:build long

package draw

import (
	"testing"

	"github.com/bakewatch/bakewatch/internal/testsize"
)

func TestOneTaskCausesNoRulingAndExcusesNoFault(t *testing.T) {
	const troubled = `fault=(errors|slowdown|route-errors|loses-route|tripled-mean) .*strategy=rolling .*instances=[1-4] `
	count := testsize.Choose(6, 20)
	checkEach(t, append(FindUndisturbed(FirstFullSeed, count), find(FirstFullSeed, count, troubled)...), func(t *testing.T, r Release) {
		got, want := judge(t, newWorld(r.AsWorker(""))), judge(t, newWorld(r.AsWorker("select.route_labels = []")))
		hasNewAlarm := got.isPaged() && !want.isPaged() || want.hasPassed() && !got.hasPassed()
		missesFault := r.fault.name != noFault.name && got.outcome.RolledBackAt > want.outcome.RolledBackAt
		if hasNewAlarm || missesFault {
			t.Errorf("got  %s\nwant %s\n%s", got.score(), want.score(), got.Story())
		}
	})
}
