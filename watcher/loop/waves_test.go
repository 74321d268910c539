package loop_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop"
	"github.com/bakewatch/bakewatch/watcher/ready"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

var threeWaves = [][]string{{"dublin", "oregon"}, {"frankfurt", "ohio", "tokyo"}, {"london", "mumbai", "paris", "seoul", "sydney"}}

// wavesHarness has one plan for ten environments, in which 1.0 has passed. The first wave has a partition of its own.
type wavesHarness struct{ partitionHarness }

func runWavesTest(t *testing.T, play func(*wavesHarness)) {
	plan := watchertest.NewPlan(func(p *rules.Plan) {
		p.BakeDuration, p.MinBakeDuration = watchertest.Minutes(5), watchertest.Minutes(5)
		p.SeriesSelection.LabelMatchers = map[string]string{"region": "$environment"}
		p.Ready = &rules.ReadySpec{BlockingConditions: []rules.ReadyCondition{"elsewhere", "waves"}, Waves: threeWaves, SoakDuration: watchertest.Minutes(3)}
	})
	s := &ownerHarness{fakeServiceAndPrometheus: &fakeServiceAndPrometheus{}, plan: plan, modifyConfigOfEveryReplica: func(c *loop.Config) {
		c.Partition, c.PartitionOfLane = c.ReplicaName, func(id rules.LaneID) string {
			if slices.Contains(threeWaves[0], id.Environment) {
				return "a"
			}
			return "b"
		}
	}}
	runHarnessTest(t, s, func(s *ownerHarness) {
		s.startReplica("b")
		h := &wavesHarness{partitionHarness{ownerHarness: s}}
		for _, environment := range slices.Concat(threeWaves...) {
			h.deployTo(environment, "1.0")
		}
		h.advanceAndFollowJournal(6 * time.Minute)
		play(h)
	})
}

func (h *wavesHarness) ownerOf(environment string) *replica {
	if slices.Contains(threeWaves[0], environment) {
		return h.replicas[0]
	}
	return h.replicas[len(h.replicas)-1]
}

func newRelease(environment, version string) rules.Deployment {
	return rules.Deployment{EventID: environment + time.Now().String(), Service: "checkout", Environment: environment, Version: version, Step: rules.DeploymentFinished, OccurredAt: time.Now()}
}

func (h *wavesHarness) deployTo(environment, version string) {
	h.Lock()
	h.liveVersion, h.liveSince = version, time.Now()
	h.Unlock()
	if err := h.ownerOf(environment).SubmitDeploymentEvent(h.t.Context(), newRelease(environment, version)); err != nil {
		h.t.Fatal(err)
	}
}

// release starts all ten pipelines at once. Each asks every minute, and deploys after a yes.
func (h *wavesHarness) release(version string) (minuteByEnvironment map[string]int) {
	minuteByEnvironment = map[string]int{}
	for minute := range 20 {
		for _, environment := range slices.Concat(threeWaves...) {
			d := newRelease(environment, version)
			facts := ready.Facts{Now: time.Now(), Deployment: d, Plan: *h.plan, Preview: h.ownerOf(environment).PreviewWatch(d, h.plan)}
			if _, isDone := minuteByEnvironment[environment]; !isDone && ready.Decide(facts).IsReady {
				h.deployTo(environment, version)
				minuteByEnvironment[environment] = minute
			}
		}
		h.advanceAndFollowJournal(time.Minute)
	}
	return minuteByEnvironment
}

func TestBadVersionReachesOnlyTheFirstOfThreeWaves(t *testing.T) {
	runWavesTest(t, func(h *wavesHarness) {
		h.setBadVersions("1.1")
		if reached := h.release("1.1"); len(reached) != len(threeWaves[0]) || !strings.Contains(h.journal.summary(), "decided") {
			t.Errorf("the bad version reached %v: %s", reached, h.journal.summary())
		}
		reached := h.release("1.2")
		for i, wave := range threeWaves {
			for _, environment := range wave {
				if minute, ok := reached[environment]; !ok || minute < 8*i || minute > 9*i {
					t.Errorf("the fix should reach %s after %d bakes and soaks: %v", environment, i, reached)
				}
			}
		}
	})
}

func (h *wavesHarness) expectNotes(environment string, want ...string) {
	h.t.Helper()
	h.advanceAndFollowJournal(20 * time.Second)
	h.journal.Lock()
	defer h.journal.Unlock()
	var got []string
	for _, e := range h.journal.entries {
		if e.Lane.Environment == environment && (e.Ruling != nil || e.NoteTopic == watcher.NoteTopicRolledBackElsewhere || e.NoteTopic == watcher.NoteTopicElsewhereLifted) {
			got = append(got, e.Text)
		}
	}
	if !slices.EqualFunc(got, want, strings.Contains) {
		h.t.Errorf("%s: got %q, want %q", environment, got, want)
	}
}

func TestWatchesSayOnceThatTheirVersionWasRolledBackElsewhere(t *testing.T) {
	const rolledBack, lifted = "1.1 was rolled back in dublin.", "1.1 had a false alarm in dublin."
	runWavesTest(t, func(h *wavesHarness) {
		h.deployTo("ohio", "1.1")
		h.deployTo("paris", "1.2")
		h.deployTo("dublin", "1.1")
		bad := watcher.WatchRef{NumberEventIDOrService: newRelease("dublin", "1.1").EventID}
		h.expectNotes("ohio")

		h.deployTo("dublin", "1.0")
		h.journal.setAppendError(errors.New("the disk is full"))
		h.expectNotes("ohio")
		h.journal.setAppendError(nil)
		h.expectNotes("ohio", rolledBack)

		h.replicas[1].stopAndWait()
		h.startReplica("b")
		h.expectNotes("ohio", rolledBack)
		h.deployTo("tokyo", "1.1")
		h.expectNotes("tokyo", rolledBack)

		if _, err := h.replicas[0].ReportFalseAlarm(h.t.Context(), bad, authority.NewClaimedLocalNameProof("ben"), "the network"); err != nil {
			h.t.Fatal(err)
		}
		h.expectNotes("ohio", rolledBack, lifted)
		h.expectNotes("tokyo", rolledBack, lifted)
		h.expectNotes("paris")
	})
}

func TestRollbackThatStillWaitsCountsElsewhere(t *testing.T) {
	runWavesTest(t, func(h *wavesHarness) {
		h.Lock()
		h.rollbackUnblockedCh = make(chan struct{})
		h.Unlock()
		h.setBadVersions("1.1")
		h.deployTo("dublin", "1.1")
		h.advanceAndFollowJournal(70 * time.Second)
		h.setBadVersions()
		h.deployTo("oregon", "1.1")
		h.expectNotes("oregon", "1.1 is being rolled back in dublin.")
		close(h.rollbackUnblockedCh)
		h.expectNotes("oregon", "1.1 is being rolled back in dublin.")
	})
}
