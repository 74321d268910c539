package loop_test

import (
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/loop"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

func TestExecutorNamesTheTargetOfAFirstReleaseWithoutVersionLabel(t *testing.T) {
	for name, c := range map[string]struct {
		failed rules.QueryResult
		want   string
	}{
		"healthy":              {rules.QueryResult{}, "opened target-found decided intended done verified rolled-back"},
		"unhealthy":            {rules.QueryResult{Samples: []rules.Sample{{Value: 30}}}, "opened ruled"},
		"errors can't be read": {rules.QueryResult{Err: rules.NewQueryError(rules.QueryServerError, "503")}, "opened target-found ruled"},
	} {
		t.Run(name, func(t *testing.T) {
			plan := watchertest.NewPlan()
			plan.Rules[0].Kind, plan.Rules[0].Options = "error-rate", []byte(`{"errors": "failed_total", "requests": "requests_total"}`)
			s := &ownerHarness{fakeServiceAndPrometheus: &fakeServiceAndPrometheus{liveVersion: "1", reportsLiveVersion: true}, plan: plan}
			s.modifyConfigOfEveryReplica = func(config *loop.Config) {
				config.PlansAndEnvironments = func() ([]rules.Plan, []string) { return []rules.Plan{*plan}, nil }
				config.Sampler = &scriptedSampler{fakeServiceAndPrometheus: s.fakeServiceAndPrometheus, resultAt: func(_ time.Time, q rules.Query) rules.QueryResult {
					switch {
					case strings.Contains(q.PromQLTemplate, "failed_total"):
						return c.failed
					case strings.Contains(q.PromQLTemplate, "requests_total"), q.PlaceholderValues["version"] == "2":
						return rules.QueryResult{Samples: []rules.Sample{{Value: 100}}}
					}
					return rules.QueryResult{Samples: []rules.Sample{{}}}
				}}
			}
			runHarnessTest(t, s, func(s *ownerHarness) {
				s.advanceFakeTime(10 * time.Minute)
				s.Lock()
				s.liveVersion = "2"
				s.Unlock()
				s.advanceFakeTime(2 * time.Minute) // the announcement is late
				s.deployAndAnnounce("2")
				s.advanceFakeTime(5 * time.Minute)
				s.expectJournalSince("", c.want)
			})
		})
	}
}

func TestFailedRolloutIsNotRolledBackIfTheToolWentBack(t *testing.T) {
	for live, want := range map[string]string{"1": "cancelled", "2": "decided intended done verified rolled-back"} {
		runOwnerTest(t, &fakeServiceAndPrometheus{reportsLiveVersion: true, badVersions: []string{"2"}}, watchertest.NewPlan(), func(s *ownerHarness) {
			s.deployAndPass("1")
			s.deployAndAnnounce("2", func(d *rules.Deployment) { d.Step = rules.DeploymentStarted })
			s.deployAndAnnounce("2", func(d *rules.Deployment) { d.Step, d.FailureStatus = rules.DeploymentCancelled, "failed" })
			s.advanceFakeTime(35 * time.Second) // just before the breach
			mark := s.journal.summary()
			s.Lock()
			s.liveVersion = live
			s.Unlock()
			s.advanceFakeTime(5 * time.Minute)
			s.expectJournalSince(mark, want)
		})
	}
}
