package loop_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop"
	"github.com/bakewatch/bakewatch/watcher/messages"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// troublePeriod is a time in which a share of a service's requests fails.
type troublePeriod struct {
	from, to   time.Time
	errorShare float64
}

// failedShareBetween returns the share of failed requests, for steady traffic.
func (p troublePeriod) failedShareBetween(from, to time.Time) float64 {
	start, end := max(from.Unix(), p.from.Unix()), min(to.Unix(), p.to.Unix())
	return 0.001 + p.errorShare*float64(max(0, end-start))/to.Sub(from).Seconds()
}

// simulatedTroubleSampler is the Prometheus of an environment. It answers rules and the comparison of services.
type simulatedTroubleSampler struct {
	*fakeServiceAndPrometheus
	mu               sync.Mutex
	troubleByService map[string]troublePeriod
	comparisonFails  bool
	comparisonHangs  bool
	comparisonCount  int
	comparedInstants []time.Time
}

func (p *simulatedTroubleSampler) scheduleServiceTrouble(service string, after, length time.Duration, errorShare float64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	from := time.Now().Add(after)
	p.troubleByService[service] = troublePeriod{from, from.Add(length), errorShare}
}

func (p *simulatedTroubleSampler) QueryInstant(ctx context.Context, at time.Time, queries []rules.Query) []rules.QueryResult {
	if p.comparisonHangs && ctx.Err() == nil && strings.Contains(queries[0].PromQLTemplate, "bakewatch_part") {
		<-ctx.Done()
		<-time.After(time.Second / 2) // until the next tick has its results
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	results := make([]rules.QueryResult, len(queries))
	for i, q := range queries {
		if strings.Contains(q.PromQLTemplate, "bakewatch_part") {
			results[i] = p.compareServices(at, q.PromQLTemplate)
			continue
		}
		share := p.troubleByService[q.PlaceholderValues["service"]].failedShareBetween(at.Add(-15*time.Second), at)
		results[i].Samples = []rules.Sample{{Value: 100 * share}}
	}
	return results
}

func (p *simulatedTroubleSampler) QueryRange(ctx context.Context, from, to time.Time, step time.Duration, queries []rules.Query) [][]rules.QueryResult {
	return queryEachInstant(ctx, p, from, to, step, queries)
}

var comparisonQueryPartPattern = regexp.MustCompile(`(errors|requests)_total\{service="([^"]+)"\}\[\w+\]\) > 1\), "bakewatch_part", "(\w+)"`)

func (p *simulatedTroubleSampler) compareServices(at time.Time, promQL string) (result rules.QueryResult) {
	p.comparisonCount, p.comparedInstants = p.comparisonCount+1, append(p.comparedInstants, at)
	if p.comparisonFails {
		return rules.QueryResult{Err: rules.NewQueryError(rules.QueryTimedOut, "slow")}
	}
	parts := comparisonQueryPartPattern.FindAllStringSubmatch(promQL, -1)
	if len(parts) != strings.Count(promQL, "label_replace") {
		panic("unexpected query: " + promQL)
	}
	for _, part := range parts {
		value := 10.0
		if part[1] == "errors" {
			value *= p.troubleByService[part[2]].failedShareBetween(at.Add(-15*time.Second), at)
		}
		result.Samples = append(result.Samples, rules.Sample{Labels: map[string]string{"bakewatch_part": part[3]}, Value: value})
	}
	return result
}

// slowToRecoverRule is breached after three bad results, and until the last five minutes were good.
type slowToRecoverRule struct{ threeBadResultsRule }

func (slowToRecoverRule) NewEvidence(rules.Deployment) rules.Evidence {
	return &slowToRecoverEvidence{}
}

type slowToRecoverEvidence struct{ badResultCount, consecutiveGoodResultCount int }

func (e *slowToRecoverEvidence) AddQueryResultsAndEvaluate(_ time.Time, got []rules.QueryResult) rules.Evaluation {
	percent := got[0].Samples[0].Value
	if e.consecutiveGoodResultCount++; percent > 1 {
		e.badResultCount, e.consecutiveGoodResultCount = e.badResultCount+1, 0
	}
	a := rules.Evaluation{Verdict: rules.VerdictHealthy, MaxPower: rules.PowerAuto, Reason: fmt.Sprintf("%.0f%% of requests fail.", percent), BadEvents: percent, TotalEvents: 100}
	switch {
	case e.badResultCount >= 3 && e.consecutiveGoodResultCount < 20:
		a.Verdict = rules.VerdictBreached
	case e.consecutiveGoodResultCount >= 20:
		e.badResultCount = 0
	}
	return a
}

func newServicePlan(service string) rules.Plan {
	p := watchertest.NewPlan(withAutoRollbackElseVoting)
	p.Service, p.BakeDuration, p.MinBakeDuration = service, watchertest.Minutes(120), watchertest.Minutes(120)
	p.Rules[0].Kind, p.Rules[0].Window, p.Rules[0].Options = "error-rate", watchertest.Minutes(5), []byte(`{"errors":"errors_total{service=\"$service\"}","requests":"requests_total{service=\"$service\"}"}`)
	return *p
}

// runEnvironmentTest runs services with plans. Each has passed a first version.
func runEnvironmentTest(t *testing.T, services []string, play func(s *ownerHarness, p *simulatedTroubleSampler), changes ...func(*rules.Plan)) {
	t.Helper()
	sampler := &simulatedTroubleSampler{fakeServiceAndPrometheus: &fakeServiceAndPrometheus{}, troubleByService: map[string]troublePeriod{}}
	s := &ownerHarness{fakeServiceAndPrometheus: sampler.fakeServiceAndPrometheus, modifyConfigOfEveryReplica: func(c *loop.Config) {
		c.Sampler = sampler
		c.PlanForDeployment = func(d rules.Deployment) *rules.Plan {
			p := newServicePlan(d.Service)
			if d.Version == "1.0.0" {
				p.BakeDuration, p.MinBakeDuration = watchertest.Minutes(15), watchertest.Minutes(15)
			}
			for _, change := range changes {
				change(&p)
			}
			return &p
		}
		c.PlansInEnvironment = func(string) (plans []rules.Plan) {
			for _, service := range services {
				plans = append(plans, newServicePlan(service))
			}
			return plans
		}
		c.BuildRules = func(p rules.Plan) ([]rules.Rule, error) {
			return []rules.Rule{slowToRecoverRule{threeBadResultsRule{"errors", time.Duration(p.EvaluationInterval)}}}, nil
		}
	}}
	runHarnessTest(t, s, func(s *ownerHarness) {
		s.deployServices("1.0.0", services...)
		s.advanceFakeTime(16 * time.Minute)
		play(s, sampler)
	})
}

func (s *ownerHarness) deployServices(version string, services ...string) {
	s.t.Helper()
	for _, service := range services {
		s.deployAndAnnounce(version, func(d *rules.Deployment) { d.Service, d.EventID = service, service+version })
	}
}

// unattendedRollbacks returns the services that were rolled back without votes, and when.
func (s *ownerHarness) unattendedRollbacks() map[string]time.Time {
	s.journal.Lock()
	defer s.journal.Unlock()
	found := map[string]time.Time{}
	for _, e := range s.journal.entries {
		if e.Kind == watcher.EntryRollbackDecided && e.RollbackDecision.DecisionMethod != watcher.DecidedByVotes {
			found[e.Lane.Service] = e.At
		}
	}
	return found
}

var environmentServices = []string{"cart", "checkout", "mail", "payment", "search", "stock"}

func TestServiceThatFailsAloneIsRolledBackWithinAMinute(t *testing.T) {
	for name, fails := range map[string]bool{"others are fine": false, "others can't be compared": true} {
		t.Run(name, func(t *testing.T) {
			runEnvironmentTest(t, environmentServices, func(s *ownerHarness, p *simulatedTroubleSampler) {
				p.comparisonFails = fails
				s.deployServices("2.0.0", "checkout", "cart")
				s.advanceFakeTime(10 * time.Minute)
				broken := time.Now()
				p.scheduleServiceTrouble("checkout", 0, time.Hour, 1)
				p.scheduleServiceTrouble("mail", 0, time.Minute, 0.05) // a hiccup that explains nothing
				s.advanceFakeTime(5 * time.Minute)
				if at := s.unattendedRollbacks(); len(at) != 1 || at["checkout"].Sub(broken) > 65*time.Second {
					t.Errorf("rolled back: %v; broken at %s; journal: %s", at, broken, s.journal.summary())
				}
			})
		})
	}
}

func TestComparisonThatOutlastsEveryIntervalDelaysRollbackOnlyOnce(t *testing.T) {
	runEnvironmentTest(t, environmentServices[:2], func(s *ownerHarness, p *simulatedTroubleSampler) {
		p.comparisonFails, p.comparisonHangs = true, true
		s.deployServices("2.0.0", "checkout")
		s.advanceFakeTime(time.Minute)
		p.scheduleServiceTrouble("checkout", 0, time.Hour, 1)
		s.advanceFakeTime(time.Minute)
		if at := s.unattendedRollbacks(); len(at) != 1 {
			t.Errorf("rolled back: %v; journal: %s", at, s.journal.summary())
		}
		s.replicas[0].stopAndWait()
		s.advanceFakeTime(time.Second) // until the sampler has returned
	}, func(p *rules.Plan) { p.EvaluationInterval = rules.Duration(5 * time.Second) })
}

func TestWatchesThatSettleDifferentlyCompareServicesAtTheirOwnInstants(t *testing.T) {
	settle := map[string]time.Duration{"cart": time.Minute, "checkout": 5 * time.Second}
	runEnvironmentTest(t, environmentServices, func(s *ownerHarness, p *simulatedTroubleSampler) {
		s.deployServices("2.0.0", "cart", "checkout")
		s.advanceFakeTime(10 * time.Minute)
		for _, service := range environmentServices {
			p.scheduleServiceTrouble(service, 0, time.Hour, 0.3)
		}
		s.advanceFakeTime(3 * time.Minute)
		p.mu.Lock()
		p.comparedInstants = nil
		p.mu.Unlock()
		s.advanceFakeTime(15 * time.Second)
		p.mu.Lock()
		defer p.mu.Unlock()
		slices.SortFunc(p.comparedInstants, time.Time.Compare)
		if at := slices.CompactFunc(p.comparedInstants, time.Time.Equal); len(at) != 2 || at[1].Sub(at[0]) != 55*time.Second {
			t.Errorf("one tick compared the services at %v", at)
		}
	}, func(p *rules.Plan) { p.IngestionDelay = rules.Duration(settle[p.Service]) })
}

func TestSharedOutageLeadsToOneQuestionForAllServices(t *testing.T) {
	runEnvironmentTest(t, environmentServices, func(s *ownerHarness, p *simulatedTroubleSampler) {
		s.deployServices("2.0.0", "cart", "checkout", "search")
		s.advanceFakeTime(10 * time.Minute)
		from := s.journal.entryCount()
		for _, service := range []string{"cart", "checkout", "search", "payment", "stock"} { // the last two have no open watch
			p.scheduleServiceTrouble(service, 0, 20*time.Minute, 1)
		}
		s.advanceFakeTime(3 * time.Minute)
		var paged []string
		for i, e := range s.journal.entries[from:] {
			if e.Kind != watcher.EntryRulingChanged {
				continue
			}
			own := s.entriesOfWatch(e.WatchSeq, from+i+1)
			m, audiences := messages.BuildMessageAboutLastEntry(own)
			if len(audiences) == 2 {
				paged = append(paged, m.PlainText())
			}
			if strings.Contains(m.PlainText(), "counts for all") != (e.JoinedQuestion == nil) {
				t.Errorf("only the first question's answer counts for all:\n%s", m.PlainText())
			}
		}
		if len(paged) != 1 || len(s.unattendedRollbacks()) > 0 {
			t.Fatalf("%d pages, rolled back: %v; journal: %s", len(paged), s.unattendedRollbacks(), s.journal.summary())
		}
		for _, want := range []string{"production: 5 services got worse since 00:26 UTC, among them ", "Each has its own plan", "Roll back to 1.0.0?", "bakewatch answer "} {
			if !strings.Contains(paged[0], want) {
				t.Errorf("no %q in the message:\n%s", want, paged[0])
			}
		}
		if strings.Contains(paged[0], "rolls back by itself") {
			t.Errorf("the message announces an automatic rollback:\n%s", paged[0])
		}
		if p.comparisonCount > 4*(23+3) { // each step once, from up to 23 minutes before, however many services breach
			t.Errorf("%d comparisons in 3 minutes", p.comparisonCount)
		}
	})
}

func (s *ownerHarness) entriesOfWatch(watch uint64, upTo int) (own []watcher.Entry) {
	for _, e := range s.journal.entries[:upTo] {
		if e.EffectiveWatchSeq() == watch {
			own = append(own, e)
		}
	}
	return own
}

func TestVoteDuringSharedOutageCountsForAllServices(t *testing.T) {
	runEnvironmentTest(t, environmentServices, func(s *ownerHarness, p *simulatedTroubleSampler) {
		s.deployServices("2.0.0", "cart", "checkout", "search")
		s.advanceFakeTime(10 * time.Minute)
		for _, service := range environmentServices {
			p.scheduleServiceTrouble(service, 0, time.Hour, 1)
		}
		s.advanceFakeTime(3 * time.Minute)
		for _, e := range s.journal.entries {
			if e.Kind == watcher.EntryRulingChanged && e.JoinedQuestion == nil {
				_, err := s.replicas[0].RecordVote(s.t.Context(), watcher.WatchRef{NumberEventIDOrService: e.Lane.Service}, authority.Vote{Proof: authority.NewClaimedLocalNameProof("ben"), Choice: authority.ChoiceKeepVersion})
				if err != nil {
					t.Fatal(err)
				}
				break
			}
		}
		s.advanceFakeTime(time.Minute)
		if kept := strings.Count(s.journal.summary(), "kept"); kept != 3 {
			t.Errorf("%d versions kept; journal: %s", kept, s.journal.summary())
		}
	})
}

func TestServiceThatStaysBadAfterSharedOutageIsJudgedAsUsual(t *testing.T) {
	runEnvironmentTest(t, environmentServices, func(s *ownerHarness, p *simulatedTroubleSampler) {
		s.deployServices("2.0.0", "cart", "checkout", "search")
		s.advanceFakeTime(10 * time.Minute)
		for _, service := range environmentServices {
			p.scheduleServiceTrouble(service, 0, 5*time.Minute, 1)
		}
		p.scheduleServiceTrouble("checkout", 0, 2*time.Hour, 1)
		s.advanceFakeTime(5 * time.Minute)
		recovered := time.Now()
		s.advanceFakeTime(20 * time.Minute)
		at := s.unattendedRollbacks()
		if wait := at["checkout"].Sub(recovered); len(at) != 1 || wait < 5*time.Minute || wait > 11*time.Minute {
			t.Errorf("rolled back: %v; the others recovered at %s; journal: %s", at, recovered, s.journal.summary())
		}
	})
}

// Whatever breaks together, whenever it was deployed, and however it recovers: at most the first service is
// rolled back without people.
func TestAtMostOneRollbackInRandomSharedOutages(t *testing.T) {
	t.Parallel()
	simulateRandomSharedOutages(t, testsize.Seeds(reduceIfShort(8)))
}

func simulateRandomSharedOutages(t *testing.T, count int) {
	for seed := range uint64(count) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 3))
			runEnvironmentTest(t, environmentServices, func(s *ownerHarness, p *simulatedTroubleSampler) {
				p.comparisonFails = random.IntN(4) == 0
				affected := environmentServices[:2+random.IntN(len(environmentServices)-1)]
				for _, service := range environmentServices {
					if random.IntN(4) > 0 {
						s.deployServices("2.0.0", service)
						s.advanceFakeTime(time.Duration(random.IntN(300)) * time.Second)
					}
				}
				length := time.Duration(1+random.IntN(30)) * time.Minute
				for _, service := range affected {
					p.scheduleServiceTrouble(service, time.Duration(random.IntN(120))*time.Second, length, 0.1+0.9*random.Float64())
				}
				s.advanceFakeTime(length / 2)
				if random.IntN(2) == 0 {
					s.replicas[0].stopAndWait()
					s.replicas = nil
					s.startReplica("b")
				}
				s.advanceFakeTime(length/2 + 30*time.Minute)
				if at := s.unattendedRollbacks(); len(at) > 1 {
					t.Errorf("%d affected for %s (comparison fails: %t), rolled back: %v", len(affected), length, p.comparisonFails, at)
				}
			})
		})
	}
}
