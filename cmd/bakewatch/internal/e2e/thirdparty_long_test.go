//go:build long

package e2e

import (
	"cmp"
	"maps"
	"sync"
	"testing"
	"time"
)

const (
	// A probe counts after 10 steady minutes, and baselines end some minutes before a release.
	historyBeforeRelease = 15 * time.Minute
	// The daemons start early, so that their load is part of the baselines.
	historyBeforeInit = 2 * time.Minute
	// releaseSpacing lets one program start before the next is released. Slower ones are waited for.
	releaseSpacing = 3 * time.Second
	// longestWatch outlasts the bake, and the 10 minutes for which a doubt may delay a rollback.
	longestWatch = 12 * time.Minute
	// timeToStart is longer than any of the programs needs once it listens. Until then, even a healthy one may fail.
	timeToStart = 10 * time.Second
)

// It runs alone, because its services are timed. testdata/thirdparty describes the trials.
func TestThirdPartyProgramsGoBackOnlyForMistakes(t *testing.T) {
	programs := loadThirdPartyPrograms(t)
	t.Setenv("GOMAXPROCS", "1") // for over a hundred Go programs that mostly wait
	var results releaseResults
	var turn sync.Mutex // for steps that compute, which would slow all services down if the trials took them at once
	inTurn := func(step func()) {
		turn.Lock()
		defer turn.Unlock()
		step()
	}
	runOverlappingSubtests(t, listThirdPartyTrials(t, programs), func(t *testing.T, trial thirdPartyTrial) {
		var f *thirdPartySite
		inTurn(func() {
			f = startThirdPartySite(t, programs, trial)
			f.startUsersAndPrometheus()
		})
		releaseAt := time.Now().Add(historyBeforeRelease)
		waitUnlessDone(t.Context(), historyBeforeInit)
		inTurn(f.startDaemonWithPlansOfInit)
		waitUnlessDone(t.Context(), time.Until(releaseAt))
		var releases map[string]*thirdPartyRelease
		inTurn(func() {
			releases = f.release(trial)
			waitUnlessDone(t.Context(), releaseSpacing)
			for _, s := range f.released {
				s.waitUntilItListensOrExits()
			}
		})
		runOverlappingSubtests(t, releases, func(t *testing.T, r *thirdPartyRelease) {
			result := f.followRelease(t, r)
			results.add(result)
			least := cmp.Or(r.change.Reached, result.want)
			if !result.meets(least) {
				t.Errorf("want %q, but paged: %t, went back: %t. %s", least, result.paged(), result.wentBack(), r.change.Story)
			}
		})
	})
	t.Logf("\n%s\n%s", results.formatTable(), results.formatTotals())
}

// Without Bakewatch, it shows in a few minutes whether the trials still do what their stories say.
func TestThirdPartyProgramsBreakOnlyByMistakes(t *testing.T) {
	programs := loadThirdPartyPrograms(t)
	trials := listThirdPartyTrials(t, programs)
	maps.DeleteFunc(trials, func(_ string, trial thirdPartyTrial) bool { return trial.Fault == proberStops })
	runOverlappingSubtests(t, trials, func(t *testing.T, trial thirdPartyTrial) {
		f := startThirdPartySite(t, programs, trial)
		s := f.released[0]
		failing := f.listFailingProbes(s)
		if len(failing) > 0 {
			t.Fatalf("before the release, these probes fail: %v", failing)
		}
		if trial.Fault == databaseStops {
			expectAllToFailWithoutDatabase(t, f)
			return
		}
		f.causeFault(trial.Fault)
		s.deploy(s.newVersion(), trial.changeOf(s.program).Settings)
		s.waitUntilItListensOrExits()
		waitUnlessDone(t.Context(), timeToStart)
		hurtsUsers := trial.mistake != "" || trial.Fault.needsProxy()
		if !hurtsUsers {
			s.waitUntilItServes()
		}
		failures, failingProbes := s.users.askEachOnce(t.Context()), f.listFailingProbes(s)
		t.Logf("%s: %d of %d requests fail: %v. Failing probes: %v", s.programVersion, len(failures), len(s.program.Requests), failures, failingProbes)
		if hurtsUsers && len(failures) == 0 {
			t.Error("all requests succeed")
		}
		if trial.mistake == "" && (len(failingProbes) > 0) != (trial.Fault != "") {
			t.Error("the probes must fail in an outage, and succeed otherwise")
		}
	})
}

func expectAllToFailWithoutDatabase(t *testing.T, f *thirdPartySite) {
	f.causeFault(databaseStops)
	waitUnlessDone(t.Context(), timeToStart)
	for _, s := range f.Services {
		failures := s.users.askEachOnce(t.Context())
		t.Logf("%s: %d of %d requests fail: %v. Failing probes: %v", s.Name, len(failures), len(s.program.Requests), failures, f.listFailingProbes(s))
		if s.program.Database && len(failures) == 0 {
			t.Errorf("%s serves all requests without its database", s.Name)
		}
	}
}
