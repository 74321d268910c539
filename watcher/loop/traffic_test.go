package loop_test

import (
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/servicehealth"
	"github.com/bakewatch/bakewatch/watcher/loop"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// trafficHarness has a service with steady traffic in its past. Its rule has no data.
type trafficHarness struct {
	*ownerHarness
	state      rules.TrafficState // unknown: the check's queries fail
	checkCount int
}

func runTrafficTest(t *testing.T, play func(*trafficHarness)) {
	t.Helper()
	plan := watchertest.NewPlan(func(p *rules.Plan) {
		p.SeriesSelection.VersionLabel, p.Rules[0].Options = "v", []byte(`{"requests": "requests_total"}`)
	})
	s := &trafficHarness{ownerHarness: &ownerHarness{fakeServiceAndPrometheus: &fakeServiceAndPrometheus{}, plan: plan}}
	s.modifyConfigOfEveryReplica = func(c *loop.Config) {
		c.Sampler = &scriptedSampler{fakeServiceAndPrometheus: s.fakeServiceAndPrometheus, resultAt: s.answerQuery}
	}
	runHarnessTest(t, s.ownerHarness, func(*ownerHarness) { play(s) })
}

func (s *trafficHarness) answerQuery(_ time.Time, q rules.Query) (result rules.QueryResult) {
	switch {
	case !strings.Contains(q.PromQLTemplate, "requests_total"):
	case s.state == rules.TrafficUnknown:
		result.Err = rules.NewQueryError(rules.QueryServerError, "503")
	case strings.Contains(q.PromQLTemplate, "quantile_over_time"):
		s.checkCount++ // a version with requests needs no such query
		return newSingleValueResult(600)
	case s.state == rules.TrafficOnNewVersion:
		if q.PlaceholderValues["version"] != "" {
			s.checkCount++
		}
		return newSingleValueResult(600)
	case s.state == rules.TrafficOnOtherVersions && q.PlaceholderValues["version"] == "":
		result.Samples = []rules.Sample{{Labels: map[string]string{"v": "2.3.9"}, Value: 600}}
	}
	return result
}

func (s *trafficHarness) serveAndExpectEntries(state rules.TrafficState, duration time.Duration, want string) {
	s.t.Helper()
	mark := s.journal.summary()
	s.Lock()
	s.state = state
	s.Unlock()
	s.advanceFakeTime(duration)
	s.expectJournalSince(mark, want)
}

func TestVersionWithoutRequestsIsNotedOnceWithinTwoMinutesOfItsRollout(t *testing.T) {
	runTrafficTest(t, func(s *trafficHarness) {
		s.deployAndAnnounce("2.4.0", func(d *rules.Deployment) { d.Step, d.StageName = rules.DeploymentStageReached, "0%" })
		s.serveAndExpectEntries(rules.TrafficOnOtherVersions, 10*time.Minute, "")
		s.deployAndAnnounce("2.4.0")
		s.serveAndExpectEntries(rules.TrafficOnOtherVersions, time.Minute, "")
		s.serveAndExpectEntries(rules.TrafficOnOtherVersions, time.Minute, "no-traffic")
		s.replicas[0].stopAndWait()
		s.startReplica("b")
		s.serveAndExpectEntries(rules.TrafficUnknown, time.Minute, "")
		s.serveAndExpectEntries(rules.TrafficOnOtherVersions, time.Minute, "")
		if got := s.watchViewOfCheckout().NoTrafficText; got != "2.4.0 gets no requests. All traffic is on 2.3.9." {
			s.t.Errorf("the view says %q", got)
		}
		s.serveAndExpectEntries(rules.TrafficStopped, time.Minute, "traffic-stopped")
		s.serveAndExpectEntries(rules.TrafficOnNewVersion, time.Minute, "traffic-arrived")
		if got := s.watchViewOfCheckout().NoTrafficText; got != "" {
			s.t.Errorf("the view still says %q", got)
		}
	})
}

func TestVersionWithRequestsIsCheckedOnce(t *testing.T) {
	runTrafficTest(t, func(s *trafficHarness) {
		s.deployAndAnnounce("2.4.0")
		s.serveAndExpectEntries(rules.TrafficOnNewVersion, 10*time.Minute, "")
		if s.checkCount != 1 {
			s.t.Errorf("%d checks", s.checkCount)
		}
	})
}

func TestTrafficCheckDoesNotWaitForTheNextEvaluation(t *testing.T) {
	runTrafficTest(t, func(s *trafficHarness) {
		s.advanceFakeTime(3 * time.Second) // so that the check is due between two evaluations
		s.deployAndAnnounce("2.4.0")
		due := servicehealth.FirstTrafficCheckDelay(*s.plan) + time.Duration(s.plan.IngestionDelay)
		s.serveAndExpectEntries(rules.TrafficOnOtherVersions, due-time.Second, "")
		s.serveAndExpectEntries(rules.TrafficOnOtherVersions, 2*time.Second, "no-traffic")
	})
}
