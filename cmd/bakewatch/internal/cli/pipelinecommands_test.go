package cli

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func TestWaitExitCodes(t *testing.T) {
	codes := map[watcher.WatchOutcome]int{
		watcher.OutcomePassed: 0, watcher.OutcomeRolledBack: 1, watcher.OutcomeUndecided: 3, watcher.OutcomeRollbackFailed: 5, watcher.OutcomeRollbackResultUnknown: 6,
		watcher.OutcomeKeptByVotes: 7, watcher.OutcomeBreachedButLeftLive: 8, watcher.OutcomeSuperseded: 9, watcher.OutcomeCancelled: 10,
	}
	for _, outcome := range watcher.AllWatchOutcomes() {
		t.Run(string(outcome), func(t *testing.T) {
			code, promised := codes[outcome]
			if !promised {
				t.Fatal("no exit code")
			}
			b := newCLITest(t)
			b.fakeDesk.watches = []watcher.WatchView{newEndedTestWatch(outcome)}
			b.runAndExpectExitCode(code, "wait", "checkout")
			b.expectStdoutContains("checkout 2.4.0 (production)")
			if b.stderr.Len() != 0 {
				t.Errorf("printed an error: %s", &b.stderr)
			}
		})
	}
}

// newHookReplacingWatchFromNthShow replaces the watch from the n-th request on.
func newHookReplacingWatchFromNthShow(n int, then watcher.WatchView) func(*fakeDesk, int) error {
	return func(d *fakeDesk, request int) error {
		if request >= n {
			d.watches = []watcher.WatchView{then}
		}
		return nil
	}
}

func newTestWatchAtStage(stage string, passed bool) watcher.WatchView {
	w := newBakingTestWatch()
	w.Phase, w.BakeEndsAt = watcher.PhaseRollingOut, time.Time{}
	w.Stage = &watcher.RolloutStageView{Name: stage, StartedAt: w.OpenedAt, BakeEndsAt: w.OpenedAt.Add(time.Hour)}
	if passed {
		w.Stage.PromotableSince = w.OpenedAt.Add(time.Minute)
	}
	return w
}

func TestWait(t *testing.T) {
	tests := map[string]struct {
		before  []watcher.WatchView
		onShow  func(*fakeDesk, int) error
		args    []string
		code    int
		advises string
	}{
		"until the watch ends": {
			before: []watcher.WatchView{newBakingTestWatch()}, onShow: newHookReplacingWatchFromNthShow(5, newEndedTestWatch(watcher.OutcomeRolledBack)), code: 1,
		},
		"while people are asked": {
			before: []watcher.WatchView{newTestWatchWithOpenQuestion()}, onShow: newHookReplacingWatchFromNthShow(5, newEndedTestWatch(watcher.OutcomeKeptByVotes)), code: 7,
		},
		"until people are asked": {
			before: []watcher.WatchView{newBakingTestWatch()}, onShow: newHookReplacingWatchFromNthShow(3, newTestWatchWithOpenQuestion()), args: []string{"--until-asked"}, code: exitCodeWaitingForPeople,
		},
		"timeout while people are asked": {
			before: []watcher.WatchView{newTestWatchWithOpenQuestion()}, args: []string{"--timeout", "5m"}, code: exitCodeWaitingForPeople, advises: "no result after 5m",
		},
		"timeout while baking": {
			before: []watcher.WatchView{newBakingTestWatch()}, args: []string{"--timeout", "5m"}, code: 3, advises: "no result after 5m",
		},
		"until the stage passes": {
			before: []watcher.WatchView{newTestWatchAtStage("25%", false)}, onShow: newHookReplacingWatchFromNthShow(3, newTestWatchAtStage("25%", true)), args: []string{"--stage", "25%"}, code: 0,
		},
		"another stage passed": {
			before: []watcher.WatchView{newTestWatchAtStage("5%", true)}, args: []string{"--stage", "25%", "--timeout", "5m"}, code: 3, advises: "no result after 5m",
		},
		"rolled back at a stage": {
			before: []watcher.WatchView{newTestWatchAtStage("25%", false)}, onShow: newHookReplacingWatchFromNthShow(3, newEndedTestWatch(watcher.OutcomeRolledBack)), args: []string{"--stage", "25%"}, code: 1,
		},
		"a passed stage is not the end": {
			before: []watcher.WatchView{newTestWatchAtStage("25%", true)}, onShow: newHookReplacingWatchFromNthShow(5, newEndedTestWatch(watcher.OutcomePassed)), code: 0,
		},
		"the watch is unknown at first": {
			onShow: newHookReplacingWatchFromNthShow(10, newEndedTestWatch(watcher.OutcomePassed)), code: 0,
		},
		"a candidate never ends": {
			before: []watcher.WatchView{newBakingTestWatch()}, args: []string{"--timeout", "5m"}, code: exitCodeUsage, advises: "ready --wait",
			onShow: func(d *fakeDesk, _ int) error {
				d.watches[0].PreparedCandidate = &watcher.Candidate{}
				return nil
			},
		},
		"the watch stays unknown": {
			code: exitCodeUsage, advises: "has a plan",
		},
		"the daemon is away for a while": {
			before: []watcher.WatchView{newBakingTestWatch()}, code: 0,
			onShow: func(d *fakeDesk, request int) error {
				if request > 3 && request < 20 {
					return errors.New("no responders")
				}
				return newHookReplacingWatchFromNthShow(25, newEndedTestWatch(watcher.OutcomePassed))(d, request)
			},
		},
		"the daemon stays away": {
			before: []watcher.WatchView{newBakingTestWatch()}, code: exitCodeUsage, advises: "no responders",
			onShow: func(_ *fakeDesk, request int) error {
				if request > 3 {
					return errors.New("no responders")
				}
				return nil
			},
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newCLITest(t)
				b.fakeDesk.watches, b.fakeDesk.beforeShowWatch = test.before, test.onShow
				b.runAndExpectExitCode(test.code, append([]string{"wait", "checkout"}, test.args...)...)
				b.expectStderrContains(test.advises)
			})
		})
	}
	t.Run("a newer watch of the service is ignored", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			b := newCLITest(t)
			b.fakeDesk.watches = []watcher.WatchView{newBakingTestWatch()}
			b.fakeDesk.beforeShowWatch = func(d *fakeDesk, request int) error {
				if request == 2 {
					next, old := newBakingTestWatch(), newEndedTestWatch(watcher.OutcomeSuperseded)
					next.EventID, next.WatchSeq = "checkout-4712", 40
					d.watches = []watcher.WatchView{next, old}
				}
				return nil
			}
			b.runAndExpectExitCode(9, "wait", "checkout")
		})
	})
	t.Run("negative timeout", func(t *testing.T) {
		b := newCLITest(t)
		b.runAndExpectExitCode(exitCodeUsage, "wait", "checkout", "--timeout", "-5s")
		b.expectStderrContains("--timeout and --grace can't be negative")
	})
	t.Run("interrupted", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			b := newCLITest(t)
			b.fakeDesk.watches = []watcher.WatchView{newBakingTestWatch()}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			if code := b.runWithContextAndGetExitCode(ctx, "wait", "checkout"); code != exitCodeUsage {
				t.Errorf("exit %d", code)
			}
		})
	})
}

func TestWaitForADeploymentThatIsNotWatched(t *testing.T) {
	shop := func(environment string, change func(*watcher.LaneView)) watcher.LaneView {
		l := watcher.LaneView{Lane: rules.LaneID{Environment: environment, Service: "shop"}, LiveVersion: "1.1.0"}
		change(&l)
		return l
	}
	live := func(*watcher.LaneView) {}
	unwatched := func(l *watcher.LaneView) { l.IsLiveVersionUnwatched = true }
	watched := func(l *watcher.LaneView) { w := newBakingTestWatch(); w.Version, l.OpenWatch = "1.1.0", &w }
	older := func(l *watcher.LaneView) { l.LiveVersion = "1.0.0" }
	const id = "shop-1.1.0-rdspau66zn"
	tests := map[string]struct {
		lanes   []watcher.LaneView
		args    []string
		code    int
		advises string
		within  time.Duration
	}{
		"already live":                         {[]watcher.LaneView{shop("production", live)}, []string{id}, exitCodeVersionNotWatched, "1.1.0 isn't watched in production/shop, because it was already live", 10 * time.Second},
		"no plan":                              {[]watcher.LaneView{shop("production", unwatched)}, []string{id}, exitCodeVersionNotWatched, "it has no plan", 10 * time.Second},
		"no plan, by service":                  {[]watcher.LaneView{shop("production", unwatched)}, []string{"shop"}, exitCodeVersionNotWatched, "it has no plan", 10 * time.Second},
		"watched because of another event":     {[]watcher.LaneView{shop("production", watched)}, []string{id}, 0, "already being watched because of event checkout-4711", 10 * time.Second},
		"environments with different versions": {[]watcher.LaneView{shop("production", older), shop("staging", live)}, []string{id}, exitCodeUsage, "has a plan", 2 * time.Minute},
		"one of these environments":            {[]watcher.LaneView{shop("production", older), shop("staging", live)}, []string{id, "-e", "staging"}, exitCodeVersionNotWatched, "staging/shop", 10 * time.Second},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newCLITest(t)
				b.fakeDesk.lanes = test.lanes
				b.fakeDesk.watches = []watcher.WatchView{newEndedTestWatch(watcher.OutcomePassed)}
				began := time.Now()
				b.runAndExpectExitCode(test.code, append([]string{"wait"}, test.args...)...)
				b.expectStderrContains(test.advises)
				if took := time.Since(began); took > test.within {
					t.Errorf("it took %s", took)
				}
			})
		})
	}
}

func TestAnnounce(t *testing.T) {
	t.Run("already live", func(t *testing.T) {
		b := newCLITest(t)
		b.fakeDesk.lanes = []watcher.LaneView{{Lane: rules.LaneID{Environment: "production", Service: "checkout"}, LiveVersion: "2.4.0"}}
		line := []string{"announce", "--service", "checkout", "--version", "2.4.0"}
		b.runAndExpectExitCode(0, line...)
		b.expectStderrContains("2.4.0 is already live in production, so it isn't watched again. To watch it, add --retry.")
		for _, more := range [][]string{{"--retry"}, {"--environment", "staging"}, {"--version", "2.4.1"}} {
			if b.runAndExpectExitCode(0, append(line, more...)...); b.stderr.Len() != 0 {
				t.Errorf("%s: %s", more, &b.stderr)
			}
		}
	})
	t.Run("a repeat of settings", func(t *testing.T) {
		b := newCLITest(t)
		b.fakeDesk.lanes = []watcher.LaneView{{Lane: rules.LaneID{Environment: "production", Service: "checkout"}, LiveVersion: "2.4.0+config.a"}}
		b.runAndExpectExitCode(0, "announce", "--service", "checkout", "--version", "2.4.0+config.a")
		b.expectStderrContains("If the settings have changed again, give them a new name.")
	})
	t.Run("a failed rollout is no plain cancellation", func(t *testing.T) {
		b := newCLITest(t)
		b.runAndExpectExitCode(0, "announce", "--service", "checkout", "--version", "2.4.0", "--step", "failed", "--output", "json")
		b.expectStdoutContains(`"failure_status": "failed"`)
		b.expectStderrContains("--step started")
	})
	t.Run("prints only the event's ID", func(t *testing.T) {
		b := newCLITest(t)
		b.runAndExpectExitCode(0, "announce", "--service", "checkout", "--version", "2.4.0", "--strategy", "canary", "--step", "stage", "--stage", "25%",
			"--by", "ana", "--label", "pci=true", "--reversible", "false")
		if len(b.announcedDeployments) != 1 {
			t.Fatalf("announced %+v", b.announcedDeployments)
		}
		d := b.announcedDeployments[0]
		if b.stdout.String() != d.EventID+"\n" || d.EventID == "" {
			t.Errorf("stdout %q, id %q", &b.stdout, d.EventID)
		}
		if b.announcedNATSSubjects[0] != "deployments.production.checkout" {
			t.Errorf("subject %q", b.announcedNATSSubjects[0])
		}
		if d.Environment != "production" || d.Strategy != rules.StrategyCanary || d.Step != rules.DeploymentStageReached || d.Labels["pci"] != "true" ||
			d.IsReversible == nil || *d.IsReversible || !d.OccurredAt.IsZero() {
			t.Errorf("announced %+v", d)
		}
	})
	t.Run("IDs are unique unless one is given", func(t *testing.T) {
		b := newCLITest(t)
		line := []string{"announce", "--service", "checkout", "--version", "2.4.0"}
		b.runAndExpectExitCode(0, line...)
		b.runAndExpectExitCode(0, line...)
		b.runAndExpectExitCode(0, append(line, "--id", "mine")...)
		if b.announcedDeployments[0].EventID == b.announcedDeployments[1].EventID || b.announcedDeployments[2].EventID != "mine" {
			t.Errorf("ids %q %q %q", b.announcedDeployments[0].EventID, b.announcedDeployments[1].EventID, b.announcedDeployments[2].EventID)
		}
	})
	t.Run("unclear whether the event was stored", func(t *testing.T) {
		b := newCLITest(t)
		b.injectedAnnounceErr = context.DeadlineExceeded
		b.runAndExpectExitCode(exitCodeFailed, "announce", "--service", "checkout", "--version", "2.4.0", "--id", "mine")
		b.expectStderrContains("add --id mine")
		if b.stdout.Len() != 0 {
			t.Errorf("printed an ID: %s", &b.stdout)
		}
	})
	t.Run("the error names the invalid flag, not the generated ID", func(t *testing.T) {
		for _, args := range [][]string{{"--service", "sh op", "--version", "1"}, {"--service", "shop", "--version", "1 0"}} {
			b := newCLITest(t)
			b.runAndExpectExitCode(exitCodeUsage, append([]string{"announce"}, args...)...)
			b.expectStderrContains("is invalid; use at most")
			if strings.Contains(b.stderr.String(), "id:") {
				t.Errorf("%s: %s", args, &b.stderr)
			}
		}
	})
	for name, args := range map[string][]string{
		"no version":                    {"--service", "checkout"},
		"unknown step":                  {"--service", "checkout", "--version", "1", "--step", "begun"},
		"unknown strategy":              {"--service", "checkout", "--version", "1", "--strategy", "big-bang"},
		"feature toggle without a flag": {"--service", "checkout", "--version", "1", "--strategy", "feature-toggle"},
		"invalid service":               {"--service", "check out; rm -rf /", "--version", "1"},
	} {
		t.Run(name, func(t *testing.T) {
			b := newCLITest(t)
			b.runAndExpectExitCode(exitCodeUsage, append([]string{"announce"}, args...)...)
			if len(b.announcedDeployments)+len(b.usedConnectionOptions) != 0 {
				t.Error("sent an event")
			}
		})
	}
}
