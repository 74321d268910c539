//go:build long

package draw

import (
	"testing"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
)

const troubledWorkers = `fault=(errors|slowdown|route-errors|loses-route|tripled-mean) .*strategy=rolling .*instances=[1-4] `

// maxMixDelay is the price of allowing for flaky tasks: a few real failures are taken for theirs.
const maxMixDelay = minute

func TestOneTaskCausesNoRulingAndExcusesNoFault(t *testing.T) {
	count := testsize.Choose(6, 20)
	checkEach(t, append(FindUndisturbed(FirstFullSeed, count), find(FirstFullSeed, count, troubledWorkers)...), func(t *testing.T, r Release) {
		got, want := judge(t, newWorld(r.AsWorker(""))), judge(t, newWorld(r.AsWorker("select.route_labels = []")))
		hasNewAlarm := got.isPaged() && !want.isPaged() || want.hasPassed() && !got.hasPassed()
		missesFault := r.fault.name != noFault.name && got.outcome.RolledBackAt-want.outcome.RolledBackAt > maxMixDelay
		if hasNewAlarm || missesFault {
			t.Errorf("got  %s\nwant %s\n%s", got.score(), want.score(), got.Story())
		}
	})
}

// It isn't parallel, because the guard is off for the whole process.
func TestOnlyTheMixOfTasksDelaysARollback(t *testing.T) {
	guard.Intercept(func(name guard.Name) bool { return name != guard.MixOfRoutes }, func() {
		for _, r := range find(FirstFullSeed, testsize.Choose(6, 20), troubledWorkers) {
			got, want := judge(t, newWorld(r.AsWorker(""))), judge(t, newWorld(r.AsWorker("select.route_labels = []")))
			if got.outcome.RolledBackAt > want.outcome.RolledBackAt {
				t.Errorf("got  %s\nwant %s\n%s", got.score(), want.score(), got.Story())
			}
		}
	})
}
