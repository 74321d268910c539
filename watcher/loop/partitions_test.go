package loop_test

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/panics"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// partitionHarness has two partitions on one journal. Each has one replica, whose name it bears.
type partitionHarness struct {
	*ownerHarness
	sampler       *simulatedTroubleSampler
	observedCount int
}

var servicesOfPartitionTests = []string{"checkout", "payment", "cart", "search"}

// runPartitionTest gives checkout to partition a.
func runPartitionTest(t *testing.T, partitionOfOthers string, dependsOnByService map[string][]string, play func(*partitionHarness)) {
	t.Helper()
	partitionOfLane := func(id rules.LaneID) string {
		if id.Service == "checkout" {
			return "a"
		}
		return partitionOfOthers
	}
	sampler := &simulatedTroubleSampler{fakeServiceAndPrometheus: &fakeServiceAndPrometheus{}, troubleByService: map[string]troublePeriod{}}
	s := &ownerHarness{fakeServiceAndPrometheus: sampler.fakeServiceAndPrometheus, modifyConfigOfEveryReplica: func(c *loop.Config) {
		c.Sampler, c.Partition, c.PartitionOfLane = sampler, c.ReplicaName, partitionOfLane
		c.PlanForDeployment = func(d rules.Deployment) *rules.Plan {
			p := newServicePlan(d.Service)
			if d.Version == "1.0.0" {
				p.BakeDuration, p.MinBakeDuration = watchertest.Minutes(15), watchertest.Minutes(15)
			}
			p.DependsOn = dependsOnByService[d.Service]
			return &p
		}
		c.PlansInEnvironment = func(string) (plans []rules.Plan) {
			for _, service := range servicesOfPartitionTests {
				if partitionOfLane(rules.LaneID{Service: service}) == c.Partition {
					plans = append(plans, *c.PlanForDeployment(rules.Deployment{Service: service}))
				}
			}
			return plans
		}
		c.BuildRules = func(p rules.Plan) ([]rules.Rule, error) {
			return []rules.Rule{slowToRecoverRule{threeBadResultsRule{"errors", time.Duration(p.EvaluationInterval)}}}, nil
		}
	}}
	runHarnessTest(t, s, func(s *ownerHarness) {
		s.startReplica("b")
		play(&partitionHarness{ownerHarness: s, sampler: sampler})
	})
}

func (p *partitionHarness) submit(to *replica, service, version string) error {
	return to.SubmitDeploymentEvent(p.t.Context(), rules.Deployment{
		EventID: service + version, Service: service, Environment: "production", Version: version, Step: rules.DeploymentFinished, OccurredAt: time.Now(),
	})
}

func (p *partitionHarness) deploy(version string, services ...string) {
	p.t.Helper()
	for _, service := range services {
		owner := p.replicas[strings.Index("ab", p.replicas[0].PartitionOfLane(rules.LaneID{Service: service}))]
		if err := p.submit(owner, service, version); err != nil {
			p.t.Fatal(err)
		}
	}
}

func (p *partitionHarness) advanceAndFollowJournal(d time.Duration) {
	for range d / (5 * time.Second) {
		p.advanceFakeTime(5 * time.Second)
		p.journal.Lock()
		entries := p.journal.entries[p.observedCount:]
		p.journal.Unlock()
		p.observedCount += len(entries)
		for _, e := range entries {
			for _, r := range p.replicas {
				r.ObserveEntry(e)
			}
		}
	}
}

func (p *partitionHarness) firstAttributionOfCheckout() rules.BreachAttribution {
	p.t.Helper()
	p.journal.Lock()
	defer p.journal.Unlock()
	for _, e := range p.journal.entries {
		if e.Lane.Service == "checkout" && e.Ruling != nil {
			return e.Ruling.BreachAttribution()
		}
	}
	p.t.Fatal("checkout has no ruling")
	return rules.BreachAttribution{}
}

func TestPartitionsFindTheSameCausesAsOneDaemon(t *testing.T) {
	needsPayment, many := map[string][]string{"checkout": {"payment"}}, []string{"payment", "cart", "search"}
	for name, c := range map[string]struct {
		dependsOnByService map[string][]string
		failingBefore      []string
		restarts           bool
		want               string
	}{
		"a dependency is deployed":         {dependsOnByService: needsPayment, want: "payment 2.0.0 went live"},
		"the same before a restart":        {dependsOnByService: needsPayment, restarts: true, want: "payment 2.0.0 went live"},
		"a dependency fails":               {dependsOnByService: needsPayment, failingBefore: many[:1], want: "payment"},
		"many services fail":               {failingBefore: many, want: "4 services got worse"},
		"those that depend on it fail too": {failingBefore: many, dependsOnByService: map[string][]string{"payment": {"checkout"}, "cart": {"payment"}, "search": {"checkout"}}, want: "this deployment["},
	} {
		t.Run(name, func(t *testing.T) {
			var causes []string
			for _, partitionOfOthers := range []string{"a", "b"} {
				runPartitionTest(t, partitionOfOthers, c.dependsOnByService, func(p *partitionHarness) {
					p.deploy("2.0.0", "checkout", "payment", "cart", "search")
					p.advanceAndFollowJournal(time.Minute)
					for _, service := range c.failingBefore {
						p.sampler.scheduleServiceTrouble(service, 0, time.Hour, 1)
					}
					p.advanceAndFollowJournal(2 * time.Minute)
					if c.restarts {
						p.replicas[0].stopAndWait()
						p.startReplica("a")
					}
					p.sampler.scheduleServiceTrouble("checkout", 0, time.Hour, 1)
					p.advanceAndFollowJournal(2 * time.Minute)
					cause := p.firstAttributionOfCheckout()
					causes = append(causes, fmt.Sprint(cause.Cause, cause.Reasons))
				})
			}
			if causes[0] != causes[1] || !strings.Contains(causes[1], c.want) {
				t.Errorf("want %q\none daemon: %s\npartitions: %s", c.want, causes[0], causes[1])
			}
		})
	}
}

// All services fail in the same instant, so no partition finds another's breach in the journal.
func TestPartitionsRollBackInASharedOutageOnlyWhatOneDaemonWould(t *testing.T) {
	t.Parallel()
	all := servicesOfPartitionTests
	for name, c := range map[string]struct {
		watched, failing   []string
		dependsOnByService map[string][]string
		wantRolledBack     []string
	}{
		"all are watched":               {watched: all, failing: all},
		"two watches fail":              {watched: all, failing: all[:2]},
		"the others aren't watched":     {watched: all[:1], failing: all},
		"only the new version fails":    {watched: all, failing: all[:1], wantRolledBack: all[:1]},
		"one unwatched service fails":   {watched: all[:1], failing: all[:2]},
		"its unwatched dependents fail": {watched: all[:1], failing: all, dependsOnByService: map[string][]string{"payment": {"checkout"}, "cart": {"payment"}, "search": {"checkout"}}, wantRolledBack: all[:1]},
	} {
		for _, partitionOfOthers := range []string{"a", "b"} {
			t.Run(name+" in "+partitionOfOthers, func(t *testing.T) {
				runPartitionTest(t, partitionOfOthers, c.dependsOnByService, func(p *partitionHarness) {
					p.deploy("1.0.0", all...)
					p.advanceAndFollowJournal(16 * time.Minute)
					p.deploy("2.0.0", c.watched...)
					p.advanceAndFollowJournal(time.Minute)
					for _, service := range c.failing {
						p.sampler.scheduleServiceTrouble(service, 0, 4*time.Minute, 0.5)
					}
					p.advanceAndFollowJournal(15 * time.Minute)
					p.journal.Lock()
					defer p.journal.Unlock()
					var rolledBack []string
					for _, e := range p.journal.entries {
						if e.Kind == watcher.EntryRollbackDecided {
							rolledBack = append(rolledBack, e.Lane.Service)
						}
					}
					if !slices.Equal(rolledBack, c.wantRolledBack) {
						t.Errorf("rolled back %q, want %q", rolledBack, c.wantRolledBack)
					}
				})
			})
		}
	}
}

func TestPartitionNeverTakesAnOpenWatchOfAnother(t *testing.T) {
	runPartitionTest(t, "b", nil, func(p *partitionHarness) {
		p.deploy("2.0.0", "checkout")
		if err := p.submit(p.replicas[1], "checkout", "2.1.0"); err == nil || !strings.Contains(err.Error(), "watched by partition a") {
			t.Errorf("got %v", err)
		}
		p.replicas[1].stopAndWait()
		restarted := p.startReplica("b")
		p.sampler.scheduleServiceTrouble("checkout", 0, time.Hour, 1)
		p.advanceAndFollowJournal(2 * time.Minute)
		if _, err := restarted.ShowWatch(p.t.Context(), watcher.WatchRef{NumberEventIDOrService: "checkout"}); err == nil {
			t.Error("b shows the watch of a")
		}
		p.journal.Lock()
		defer p.journal.Unlock()
		for _, e := range p.journal.entries {
			if e.Partition != "a" {
				t.Errorf("%s was written by %q", e.Kind, e.Partition)
			}
		}
	})
}

// No partition notifies people of an entry without its name.
func TestNoteOfSuspensionNamesItsPartition(t *testing.T) {
	var isBroken atomic.Bool
	runHarnessTest(t, &ownerHarness{fakeServiceAndPrometheus: &fakeServiceAndPrometheus{}, plan: watchertest.NewPlan(), modifyConfigOfEveryReplica: func(c *loop.Config) {
		c.Partition, c.PartitionOfLane = "a", func(rules.LaneID) string { return "a" }
		c.ActiveSafetyGuardsForService = func(string) watcher.ActiveSafetyGuards {
			if isBroken.Load() {
				panic(panics.Deliberate)
			}
			return watcher.ActiveSafetyGuards{}
		}
	}}, func(s *ownerHarness) {
		s.deployAndAnnounce("2.4.0")
		isBroken.Store(true)
		s.advanceFakeTime(10 * time.Minute)
		isBroken.Store(false)
		s.expectJournalSince("", "opened set-aside")
		s.journal.Lock()
		defer s.journal.Unlock()
		for _, e := range s.journal.entries {
			if e.Partition != "a" {
				t.Errorf("%s %s was written by %q", e.Kind, e.NoteTopic, e.Partition)
			}
		}
	})
}
