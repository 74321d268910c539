package loop_test

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/panics"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// instanceLocatingRule is a threeBadResultsRule that can tell instances apart.
type instanceLocatingRule struct{ threeBadResultsRule }

func (instanceLocatingRule) InstanceEventCountQueries(d rules.Deployment, span rules.Duration) []rules.Query {
	return []rules.Query{{PromQLTemplate: "instances " + span.String(), PlaceholderValues: d.PlaceholderValues()}}
}

func (instanceLocatingRule) ReadInstanceEventCounts(got []rules.QueryResult) (space rules.InstanceEventCountsByVersion, err error) {
	if got[0].Err != nil {
		return space, got[0].Err
	}
	for _, s := range got[0].Samples {
		i := rules.InstanceEventCounts{Name: s.Labels["instance"], BadEvents: s.Value, TotalEvents: 1000}
		if s.Labels["side"] == "new" {
			space.NewVersion = append(space.NewVersion, i)
		} else {
			space.OtherVersions = append(space.OtherVersions, i)
		}
	}
	if len(space.NewVersion) > 3 {
		panic(panics.Deliberate)
	}
	return space, nil
}

// instanceSampler also answers queries for instances.
type instanceSampler struct {
	*fakeServiceAndPrometheus
	mu                      sync.Mutex
	receivedInstanceQueries []string // the first of each call
	instanceQueryResultFunc func(ctx context.Context, version string) rules.QueryResult
}

func (p *instanceSampler) QueryInstant(ctx context.Context, at time.Time, queries []rules.Query) (results []rules.QueryResult) {
	if !strings.HasPrefix(queries[0].PromQLTemplate, "instances") {
		return p.fakeServiceAndPrometheus.QueryInstant(ctx, at, queries)
	}
	p.mu.Lock()
	p.receivedInstanceQueries = append(p.receivedInstanceQueries, queries[0].PromQLTemplate)
	p.mu.Unlock()
	for _, q := range queries {
		results = append(results, p.instanceQueryResultFunc(ctx, q.PlaceholderValues["version"]))
	}
	return results
}

// newInstanceCountsResultFunc returns these numbers of bad requests, by instance.
func newInstanceCountsResultFunc(fresh, rest []float64) func(context.Context, string) rules.QueryResult {
	return func(context.Context, string) (r rules.QueryResult) {
		for side, counts := range map[string][]float64{"new": fresh, "old": rest} {
			for i, bad := range counts {
				r.Samples = append(r.Samples, rules.Sample{Labels: map[string]string{"side": side, "instance": side + string(rune('a'+i)) + ":80"}, Value: bad})
			}
		}
		return r
	}
}

func waitAndReturnTimeout(ctx context.Context, _ string) rules.QueryResult {
	<-ctx.Done()
	return rules.QueryResult{Err: rules.NewQueryError(rules.QueryTimedOut, "slow")}
}

// firstRulingOnVersion returns the first ruling or decision about a version, and how long after the
// deployment it was made.
func (s *ownerHarness) firstRulingOnVersion(version string) (power rules.Power, who rules.BreachAttribution, after time.Duration) {
	s.journal.Lock()
	defer s.journal.Unlock()
	var opened time.Time
	for _, e := range s.journal.entries {
		if e.Lane != watchertest.CheckoutLaneID {
			continue
		}
		if e.Kind == watcher.EntryWatchOpened && e.Deployment.Version == version {
			opened = e.At
		}
		if e.Ruling != nil && !opened.IsZero() && after == 0 {
			power, who, after = e.Ruling.Power, e.Ruling.BreachAttribution(), e.At.Sub(opened)
		}
	}
	return power, who, after
}

func TestBreachIsAttributedToItsCause(t *testing.T) {
	t.Parallel()
	service := func(name string, ago time.Duration) func(*rules.Deployment) {
		return func(d *rules.Deployment) { d.Service, d.OccurredAt = name, time.Now().Add(-ago) }
	}
	for name, c := range map[string]struct {
		plan    func(*rules.Plan)
		where   func(context.Context, string) rules.QueryResult
		before  func(s *ownerHarness) // before 2.4.0 is deployed
		after   func(s *ownerHarness) // while it bakes
		journal string                // of checkout, from 2.4.0 on
		who     string
	}{
		"only instances of the new version are affected": {
			where: newInstanceCountsResultFunc([]float64{30, 40}, []float64{0, 0}), journal: "opened decided intended done verified rolled-back",
			who: "This deployment is the likely cause. 2.3.9 is fine in the same minutes: 0% are bad (0 of 2,000). It began with the deployment.",
		},
		"instances of both versions are affected": {
			where: newInstanceCountsResultFunc([]float64{30, 40}, []float64{35, 33}), journal: "opened ruled left",
			who: "The cause is unclear. 2.3.9 is affected as well: 3.4% are bad (68 of 2,000). The new version may break something that both use.",
		},
		"only one instance is affected": {
			where: newInstanceCountsResultFunc([]float64{0, 60, 0}, []float64{0}), plan: watchertest.WithQuestionNeedingOneVote(rules.RollBackOnVoteTimeout), journal: "opened ruled unheard undecided",
			who: "The cause is unclear. Only 1 of 3 instances of 2.4.0 is affected: \"newb:80\". The others: 0% are bad (0 of 2,000).",
		},
		"querying the instances fails": {
			where: func(context.Context, string) rules.QueryResult {
				return rules.QueryResult{Err: rules.NewQueryError(rules.QueryServerError, "503")}
			},
			journal: "opened decided intended done verified rolled-back",
			who:     "This deployment is the likely cause. It began with the deployment.",
		},
		"reading the instances panics": {
			where: newInstanceCountsResultFunc([]float64{1, 1, 1, 1}, nil), journal: "opened decided intended done verified rolled-back",
			who: "This deployment is the likely cause. It began with the deployment.",
		},
		"an unrelated service was deployed": {
			where: newInstanceCountsResultFunc(nil, nil), before: func(s *ownerHarness) { s.deployAndAnnounce("7", service("ads", time.Minute)) },
			journal: "opened decided intended done verified rolled-back",
			who:     "This deployment is the likely cause. It began with the deployment.",
		},
		"a dependency was deployed at the same time": {
			where: newInstanceCountsResultFunc(nil, nil), plan: func(p *rules.Plan) { p.DependsOn = []string{"payments"} },
			before:  func(s *ownerHarness) { s.deployAndAnnounce("3.1.0", service("payments", time.Minute)) },
			journal: "opened ruled left",
			who:     "The cause is unclear. payments 3.1.0 went live 1m25s before it began.",
		},
		"a dependency without a plan was deployed at the same time": {
			where: newInstanceCountsResultFunc(nil, nil), plan: func(p *rules.Plan) { p.DependsOn = []string{"payments"} },
			before: func(s *ownerHarness) {
				p := s.plan
				s.plan = nil
				s.deployAndAnnounce("3.1.0", service("payments", time.Minute))
				s.plan = p
			},
			journal: "opened ruled left",
			who:     "The cause is unclear. payments 3.1.0 went live 1m25s before it began.",
		},
		"a dependency was deployed in another environment": {
			where: newInstanceCountsResultFunc(nil, nil), plan: func(p *rules.Plan) { p.DependsOn = []string{"payments"} },
			before: func(s *ownerHarness) {
				s.deployAndAnnounce("3.1.0", service("payments", time.Minute), func(d *rules.Deployment) { d.Environment = "staging" })
			},
			journal: "opened decided intended done verified rolled-back",
			who:     "This deployment is the likely cause. It began with the deployment.",
		},
		"a dependency is in trouble, but was deployed long ago": {
			where: newInstanceCountsResultFunc(nil, nil), plan: func(p *rules.Plan) { p.DependsOn = []string{"payments"} },
			before: func(s *ownerHarness) {
				long := *s.plan
				long.BakeDuration = watchertest.Minutes(240)
				s.plan = &long
				s.deployAndAnnounce("3.1.0", service("payments", 0))
				s.advanceFakeTime(2 * time.Hour)
			},
			after: func(s *ownerHarness) {
				s.setBadVersions()
				s.advanceFakeTime(20 * time.Minute)
				s.setBadVersions("3.1.0")
				s.advanceFakeTime(2 * time.Minute)
				s.setBadVersions("3.1.0", "2.4.0")
			},
			journal: "opened ruled",
			who:     "The likely cause is payments. payments is degraded itself.",
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := watchertest.NewPlan(func(p *rules.Plan) { p.Rules[0].EnforcementMode = rules.ModeEnforce })
			if c.plan != nil {
				c.plan(p)
			}
			s := &ownerHarness{fakeServiceAndPrometheus: &fakeServiceAndPrometheus{badVersions: []string{"2.4.0"}}, plan: p}
			s.modifyConfigOfEveryReplica = func(config *loop.Config) {
				config.Sampler = &instanceSampler{fakeServiceAndPrometheus: s.fakeServiceAndPrometheus, instanceQueryResultFunc: c.where}
				config.BuildRules = func(p rules.Plan) ([]rules.Rule, error) {
					return []rules.Rule{instanceLocatingRule{threeBadResultsRule{"errors", time.Duration(p.EvaluationInterval)}}}, nil
				}
			}
			runHarnessTest(t, s, func(s *ownerHarness) {
				s.deployAndPass("2.3.9")
				if c.before != nil {
					c.before(s)
				}
				s.deployAndAnnounce("2.4.0", func(d *rules.Deployment) { d.PreviousVersion = "2.3.9" })
				s.advanceFakeTime(time.Second)
				if c.after != nil {
					c.after(s)
				}
				s.advanceFakeTime(40 * time.Minute)
				if _, who, _ := s.firstRulingOnVersion("2.4.0"); who.String() != c.who {
					t.Errorf("cause: %s\nwant:  %s", who, c.who)
				}
				if got := strings.TrimPrefix(s.journalSummaryOfCheckout(), "opened passed "); got != c.journal {
					t.Errorf("journal: %s, want %s", got, c.journal)
				}
			})
		})
	}
}

// journalSummaryOfCheckout summarizes the journal of the lane of checkout.
func (s *ownerHarness) journalSummaryOfCheckout() string {
	m := &memoryJournal{}
	for _, e := range s.journal.entries {
		if e.Lane == watchertest.CheckoutLaneID {
			m.entries = append(m.entries, e)
		}
	}
	return m.summary()
}

func buildInstanceLocatingRules(p rules.Plan) (built []rules.Rule, _ error) {
	for _, spec := range p.Rules {
		built = append(built, instanceLocatingRule{threeBadResultsRule{spec.Name, time.Duration(p.EvaluationInterval)}})
	}
	return built, nil
}

// measureTimeToFirstRuling rolls out a bad version, and returns the time to the first ruling and the
// queries for instances.
func measureTimeToFirstRuling(t *testing.T, answer func(context.Context, string) rules.QueryResult, changes ...func(*rules.Plan)) (after time.Duration, asked []string) {
	s := &ownerHarness{fakeServiceAndPrometheus: &fakeServiceAndPrometheus{badVersions: []string{"2.4.0"}}, plan: watchertest.NewPlan(changes...)}
	p := &instanceSampler{fakeServiceAndPrometheus: s.fakeServiceAndPrometheus, instanceQueryResultFunc: answer}
	s.modifyConfigOfEveryReplica = func(c *loop.Config) { c.Sampler, c.BuildRules = p, buildInstanceLocatingRules }
	runHarnessTest(t, s, func(s *ownerHarness) {
		s.deployAndPass("2.3.9")
		s.deployAndAnnounce("2.4.0", func(d *rules.Deployment) { d.PreviousVersion = "2.3.9" })
		s.advanceFakeTime(31 * time.Minute)
		_, _, after = s.firstRulingOnVersion("2.4.0")
	})
	return after, p.receivedInstanceQueries
}

func TestInstanceQueryDelaysDecisionByAtMostOneInterval(t *testing.T) {
	known, _ := measureTimeToFirstRuling(t, newInstanceCountsResultFunc([]float64{9}, []float64{0}))
	unknown, _ := measureTimeToFirstRuling(t, waitAndReturnTimeout)
	if known == 0 || unknown < known || unknown > known+15*time.Second {
		t.Errorf("decided after %s with instances, after %s if their query times out", known, unknown)
	}
}

func TestDecisionWaitsForRunningInstanceQuery(t *testing.T) {
	answer := func(ctx context.Context, version string) rules.QueryResult {
		<-time.After(2 * time.Second)
		return newInstanceCountsResultFunc([]float64{30, 40}, []float64{35, 33})(ctx, version)
	}
	s := &ownerHarness{fakeServiceAndPrometheus: &fakeServiceAndPrometheus{badVersions: []string{"2.4.0"}}, plan: watchertest.NewPlan()}
	s.modifyConfigOfEveryReplica = func(c *loop.Config) {
		c.Sampler, c.BuildRules = &instanceSampler{fakeServiceAndPrometheus: s.fakeServiceAndPrometheus, instanceQueryResultFunc: answer}, buildInstanceLocatingRules
	}
	runHarnessTest(t, s, func(s *ownerHarness) {
		s.deployAndPass("2.3.9")
		s.deployAndAnnounce("2.4.0", func(d *rules.Deployment) { d.PreviousVersion = "2.3.9" })
		s.advanceFakeTime(31 * time.Minute)
		if power, who, _ := s.firstRulingOnVersion("2.4.0"); power != rules.PowerNotify || who.Cause != rules.CauseUnknown {
			t.Errorf("%s, %s: decided before the instances were known", power, who)
		}
	})
}

func TestInstancesAreQueriedOncePerMinuteAndOnlyDuringBreach(t *testing.T) {
	if _, asked := measureTimeToFirstRuling(t, newInstanceCountsResultFunc(nil, nil), func(p *rules.Plan) { p.Rules[0].EnforcementMode = rules.ModeShadow }); len(asked) > 0 {
		t.Errorf("a shadow rule queried %q", asked)
	}
	_, asked := measureTimeToFirstRuling(t, newInstanceCountsResultFunc([]float64{30}, []float64{30}), func(p *rules.Plan) { p.Rules[0].EnforcementMode = rules.ModeNotify })
	if len(asked) < 25 || len(asked) > 31 {
		t.Errorf("%d queries in half an hour", len(asked))
	}
	if !slices.Contains(asked, "instances 15s") || !slices.Contains(asked, "instances 29m15s") {
		t.Errorf("queries: %q", asked)
	}
	s := &ownerHarness{fakeServiceAndPrometheus: &fakeServiceAndPrometheus{}, plan: watchertest.NewPlan()}
	p := &instanceSampler{fakeServiceAndPrometheus: s.fakeServiceAndPrometheus, instanceQueryResultFunc: waitAndReturnTimeout}
	s.modifyConfigOfEveryReplica = func(c *loop.Config) { c.Sampler, c.BuildRules = p, buildInstanceLocatingRules }
	runHarnessTest(t, s, func(s *ownerHarness) { s.deployAndPass("2.4.0") })
	if len(p.receivedInstanceQueries) > 0 {
		t.Errorf("a healthy deployment queried %q", p.receivedInstanceQueries)
	}
}

// growingEValueRule has a test whose e-value grows fivefold with every bad result and is halved by
// every good one.
type growingEValueRule struct {
	instanceLocatingRule
	onsetFunc                   func() (time.Time, bool)
	breachBeganBeforeDeployment bool
}

func (w growingEValueRule) NewEvidence(rules.Deployment) rules.Evidence {
	return &growingEValueEvidence{w, 1}
}

type growingEValueEvidence struct {
	growingEValueRule
	eValue float64
}

func (w *growingEValueEvidence) AddQueryResultsAndEvaluate(_ time.Time, got []rules.QueryResult) rules.Evaluation {
	if w.eValue /= 2; got[0].Samples[0].Value > 1 {
		w.eValue *= 8
	}
	answer := rules.Evaluation{MaxPower: rules.PowerAuto, Reason: "5% of requests fail.", SequentialTest: &rules.SequentialTest{EValue: w.eValue}, Comparisons: []rules.ComparisonResult{{ControlKind: rules.ControlBeforeDeployment}}}
	if w.breachBeganBeforeDeployment {
		answer.Attribution = rules.BreachAttribution{Cause: rules.CauseAffectsAllVersions, Reasons: []string{"It began before the deployment."}}
	}
	if w.eValue >= rules.RequiredMeanEValue(0) {
		answer.Verdict = rules.VerdictBreached
	}
	return answer
}

func (w *growingEValueEvidence) Onset() (time.Time, bool) { return w.onsetFunc() }

func reportUnknownOnset() (time.Time, bool) { return time.Time{}, false }

func TestInstancesAreQueriedBeforeSequentialTestBreaches(t *testing.T) {
	for name, c := range map[string]struct {
		where func(context.Context, string) rules.QueryResult
		began func() (time.Time, bool)
		early bool
		who   string
	}{
		"querying the instances times out": {waitAndReturnTimeout, reportUnknownOnset, false, "This deployment is the likely cause. It began with the deployment."},
		"the instances are known in time":  {newInstanceCountsResultFunc([]float64{30}, []float64{31}), reportUnknownOnset, false, "The cause is unclear. 2.3.9 is affected as well: 3.1% are bad (31 of 1,000). The new version may break something that both use."},
		"the evidence knows the onset": {
			newInstanceCountsResultFunc(nil, nil),
			func() (time.Time, bool) { return time.Now().Add(-15 * time.Second), true }, false, "This deployment is the likely cause. It began at most 1m after the deployment.",
		},
		"the evidence knows that it began before the deployment": {newInstanceCountsResultFunc(nil, nil), reportUnknownOnset, true, "This deployment is not the cause. It began before the deployment."},
	} {
		t.Run(name, func(t *testing.T) {
			s := &ownerHarness{fakeServiceAndPrometheus: &fakeServiceAndPrometheus{}, plan: watchertest.NewPlan()}
			p := &instanceSampler{fakeServiceAndPrometheus: s.fakeServiceAndPrometheus, instanceQueryResultFunc: c.where}
			s.modifyConfigOfEveryReplica = func(config *loop.Config) {
				config.Sampler = p
				config.BuildRules = func(p rules.Plan) ([]rules.Rule, error) {
					return []rules.Rule{growingEValueRule{instanceLocatingRule{threeBadResultsRule{"errors", time.Duration(p.EvaluationInterval)}}, c.began, c.early}}, nil
				}
			}
			runHarnessTest(t, s, func(s *ownerHarness) {
				s.deployAndAnnounce("2.4.0", func(d *rules.Deployment) { d.PreviousVersion = "2.3.9" })
				s.setBadVersions("2.4.0")
				s.advanceFakeTime(5 * time.Minute)
				_, who, after := s.firstRulingOnVersion("2.4.0")
				if who.String() != c.who {
					t.Errorf("cause: %s\nwant:  %s", who, c.who)
				}
				// The e-value is 64 after the third result and 1,024 after the fifth.
				if after > 5*15*time.Second+6*time.Second || after < 4*15*time.Second {
					t.Errorf("first ruling after %s", after)
				}
				if len(p.receivedInstanceQueries) == 0 || !slices.Contains([]string{"instances 45s", "instances 40s", "instances 15s"}, p.receivedInstanceQueries[0]) {
					t.Errorf("queries: %q", p.receivedInstanceQueries)
				}
			})
		})
	}
}

// ruleWithLimitAndInconclusiveTest has an inconclusive test besides its limit.
type ruleWithLimitAndInconclusiveTest struct{ threeBadResultsRule }

func (g ruleWithLimitAndInconclusiveTest) NewEvidence(rules.Deployment) rules.Evidence { return g }

func (ruleWithLimitAndInconclusiveTest) AddQueryResultsAndEvaluate(_ time.Time, got []rules.QueryResult) rules.Evaluation {
	answer := rules.Evaluation{MaxPower: rules.PowerAuto, Reason: "3 restarts in 5m.", SequentialTest: &rules.SequentialTest{EValue: 0.5}}
	if got[0].Samples[0].Value > 1 {
		answer.Verdict = rules.VerdictBreached
	}
	return answer
}

func TestThresholdBreachWithInconclusiveTestIsAttributed(t *testing.T) {
	s := &ownerHarness{fakeServiceAndPrometheus: &fakeServiceAndPrometheus{badVersions: []string{"2.4.0"}}, plan: watchertest.NewPlan()}
	s.modifyConfigOfEveryReplica = func(c *loop.Config) {
		c.BuildRules = func(p rules.Plan) ([]rules.Rule, error) {
			return []rules.Rule{ruleWithLimitAndInconclusiveTest{threeBadResultsRule{"errors", time.Duration(p.EvaluationInterval)}}}, nil
		}
	}
	runHarnessTest(t, s, func(s *ownerHarness) {
		s.deployAndAnnounce("2.4.0", func(d *rules.Deployment) { d.PreviousVersion = "2.3.9" })
		s.advanceFakeTime(5 * time.Minute)
		if power, who, _ := s.firstRulingOnVersion("2.4.0"); who.Cause != rules.CauseThisDeployment {
			t.Errorf("%s, %s", power, who)
		}
	})
}
