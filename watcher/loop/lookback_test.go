package loop_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/kinds"
	"github.com/bakewatch/bakewatch/watcher/loop"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// A hotfix that isn't perfect is still better than the version that it replaces.
func TestRollbackNeedsAPreviousVersionThatKeptTheLimit(t *testing.T) {
	const rolledBack = "opened decided intended done verified rolled-back"
	for name, c := range map[string]struct {
		previous, hotfix float64 // shares of failed requests
		isPastDown       bool
		journal, reason  string
		cause            string
	}{
		"the previous version was worse":             {0.3, 0.06, false, "opened ruled left", "The query returns 6%. Limit: 5%. 2.3.9 broke it as well, before the deployment: 30%.", "This deployment is not the cause. It began before the deployment."},
		"the previous version was fine":              {0, 0.06, false, rolledBack, "The query returns 6%. Limit: 5%.", "This deployment is the likely cause. It began with the deployment."},
		"the previous version was bad, but far less": {0.06, 0.9, false, rolledBack, "The query returns 90%. Limit: 5%. 2.3.9 broke it as well, before the deployment: 6%.", "This deployment is the likely cause. It began with the deployment."},
		"the past can't be read":                     {0, 0.06, true, "opened ruled left", "The query returns 6%. Limit: 5%. It is unknown whether the limit was kept before the deployment.", "The cause is unclear. It is unknown whether it began before the deployment."},
	} {
		t.Run(name, func(t *testing.T) {
			plan := watchertest.NewPlan(func(p *rules.Plan) {
				p.Rules[0].Options = []byte(`{"expr": "failed{v=\"$version\"}", "max": "5%"}`)
			})
			var hotfixedAt, brokenSince time.Time
			w := &fakeServiceAndPrometheus{}
			sampler := &scriptedSampler{fakeServiceAndPrometheus: w, resultAt: func(at time.Time, q rules.Query) rules.QueryResult {
				switch version := q.PlaceholderValues["version"]; {
				case version == "2.4.0":
					return newSingleValueResult(c.hotfix)
				case c.isPastDown && !hotfixedAt.IsZero() && !at.After(hotfixedAt):
					return rules.QueryResult{Err: rules.NewQueryError(rules.QueryServerError, "503")}
				case !brokenSince.IsZero() && at.After(brokenSince) && (hotfixedAt.IsZero() || at.Before(hotfixedAt)):
					return newSingleValueResult(c.previous)
				}
				return newSingleValueResult(0)
			}}
			runHarnessTest(t, &ownerHarness{fakeServiceAndPrometheus: w, plan: plan, modifyConfigOfEveryReplica: func(config *loop.Config) {
				config.Sampler, config.BuildRules = sampler, kinds.BuildRules
			}}, func(s *ownerHarness) {
				s.deployAndPass("2.3.9")
				mark := s.journal.summary()
				brokenSince = time.Now()
				s.advanceFakeTime(time.Hour)
				hotfixedAt = time.Now()
				s.deployAndAnnounce("2.4.0")
				if s.advanceFakeTime(31 * time.Minute); c.isPastDown {
					s.expectJournalSince(mark, "opened ruled") // the end of the bake waits for the past, up to blind_for
					s.advanceFakeTime(5 * time.Minute)
				}
				s.expectJournalSince(mark, c.journal)
				_, who, after := s.firstRulingOnVersion("2.4.0")
				if who.String() != c.cause || after > time.Minute+15*time.Second {
					t.Errorf("after %s: %s\nwant: %s", after, who, c.cause)
				}
				for _, e := range s.journal.entries {
					if e.Ruling != nil && !strings.HasPrefix(e.Ruling.Reasons[0], c.reason) {
						t.Errorf("reason: %s\nwant:   %s", e.Ruling.Reasons[0], c.reason)
					}
				}
			})
		})
	}
}

// slowWeeksSampler lets queries over days time out.
type slowWeeksSampler struct{ *scriptedSampler }

func (s slowWeeksSampler) QueryRange(ctx context.Context, from, to time.Time, step time.Duration, queries []rules.Query) [][]rules.QueryResult {
	if step >= time.Minute {
		<-ctx.Done()
		return nil
	}
	return s.scriptedSampler.QueryRange(ctx, from, to, step, queries)
}

func TestPlainLimitDoesNotWaitForOtherBaselinesAfterARestart(t *testing.T) {
	plan := watchertest.NewPlan(func(p *rules.Plan) { p.Rules[0].Options = []byte(`{"expr": "failed{v=\"$version\"}", "max": "5%"}`) })
	w := &fakeServiceAndPrometheus{}
	sampler := slowWeeksSampler{&scriptedSampler{fakeServiceAndPrometheus: w, resultAt: func(_ time.Time, q rules.Query) rules.QueryResult {
		return newSingleValueResult(map[string]float64{"2.4.0": 0.5}[q.PlaceholderValues["version"]])
	}}}
	weeks := scriptedRule{name: "weeks", evaluate: evaluateValueAboveOneAsBreach, callLog: &evidenceCallLog{}, baselineRequestsFunc: func(d rules.Deployment) []rules.BaselineRequest {
		past := newPrecedingWeekRequestFunc("requests")(d)
		past[0].Step += time.Duration(len(d.Service)) * time.Second // so that services don't share requests
		return past
	}}
	plan.Rules = append(plan.Rules, rules.RuleSpec{Name: "weeks", EnforcementMode: rules.ModeShadow})
	runHarnessTest(t, &ownerHarness{fakeServiceAndPrometheus: w, plan: plan, modifyConfigOfEveryReplica: func(c *loop.Config) {
		c.Sampler, c.BuildRules = sampler, func(p rules.Plan) ([]rules.Rule, error) {
			p.Rules = p.Rules[:1]
			built, err := kinds.BuildRules(p)
			return append(built, weeks), err
		}
	}}, func(s *ownerHarness) {
		s.deployAndPass("2.3.9")
		for i := range 6 {
			s.deployAndAnnounce("1", func(d *rules.Deployment) { d.Service = strings.Repeat("s", i+1) })
		}
		s.advanceFakeTime(20 * time.Minute)
		s.replicas[0].stopAndWait()
		s.replicas = nil
		s.startReplica("restarted")
		s.advanceFakeTime(time.Second)
		s.deployAndAnnounce("2.4.0")
		s.advanceFakeTime(45 * time.Second)
		if view := s.watchViewOfCheckout(); view.RollbackDecision == nil {
			t.Errorf("%+v", view.Evaluations)
		}
	})
}
