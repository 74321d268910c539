package oncall

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/metrics"
	"github.com/bakewatch/bakewatch/integrations/pagerduty"
	"github.com/bakewatch/bakewatch/rules"
)

type fakeOnCallProvider struct {
	mu               sync.Mutex
	onCallUsers      []pagerduty.OnCallUser
	queryErr         error
	activePlans      []rules.Plan
	queriedSchedules []string
	lastQueriedAt    time.Time
	directory        authority.PeopleDirectory
	delay            time.Duration
}

func (e *fakeOnCallProvider) newTracker(directory authority.PeopleDirectory) *Tracker {
	e.directory = directory
	return New(e, metrics.New().FailingSchedules, slog.New(slog.DiscardHandler))
}

func (e *fakeOnCallProvider) FetchOnCall(ctx context.Context, schedule string) ([]pagerduty.OnCallUser, error) {
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-time.After(e.delay):
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.queriedSchedules, e.lastQueriedAt = append(e.queriedSchedules, schedule), time.Now()
	return e.onCallUsers, e.queryErr
}

func (e *fakeOnCallProvider) ListPlansWithSchedules() []rules.Plan {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.activePlans
}

func (e *fakeOnCallProvider) People() authority.PeopleDirectory { return e.directory }

func (e *fakeOnCallProvider) queryCountAndLastQueryTime() (n int, last time.Time) {
	e.mu.Lock()
	defer e.mu.Unlock()
	return len(e.queriedSchedules), e.lastQueriedAt
}

func (e *fakeOnCallProvider) queryCount() int { n, _ := e.queryCountAndLastQueryTime(); return n }

func (e *fakeOnCallProvider) setActivePlans(plans []rules.Plan) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.activePlans = plans
}

// setError makes queries fail, or succeed again with nil.
func (e *fakeOnCallProvider) setError(err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.queryErr = err
}

func newTestPlanWithSchedule(schedule string) rules.Plan {
	return rules.Plan{OnCallScheduleByGroup: map[string]string{"duty": schedule}, PeopleByGroup: map[string][]string{"duty": {"ben"}}}
}

var testOnCallUserZoe = pagerduty.OnCallUser{ID: "PZOE123", Name: "Zoe", Email: "zoe@example.com"}

func runTrackerInFakeTime(t *testing.T, e *fakeOnCallProvider, play func(t *testing.T, r *Tracker)) {
	synctest.Test(t, func(t *testing.T) {
		r := e.newTracker(authority.PeopleDirectory{PeopleByName: map[string]authority.PersonIdentifiers{"zoe": {PagerDuty: testOnCallUserZoe.ID}}})
		ctx, stop := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- r.Run(ctx) }()
		r.AwaitFirstPoll(ctx)
		play(t, r)
		stop()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
}

func advanceFakeTime(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

// readTestScheduleFailingMetric returns the metric by schedule.
func readTestScheduleFailingMetric(t *testing.T, r *Tracker) map[string]float64 {
	t.Helper()
	all := prometheus.NewRegistry()
	all.MustRegister(r.failing)
	families, err := all.Gather()
	if err != nil {
		t.Fatal(err)
	}
	said := map[string]float64{}
	for _, family := range families {
		for _, metric := range family.GetMetric() {
			if family.GetName() == "bakewatch_schedule_failing" {
				said[metric.GetLabel()[0].GetValue()] = metric.GetGauge().GetValue()
			}
		}
	}
	return said
}

func TestMetricReportsFailingSchedules(t *testing.T) {
	e := &fakeOnCallProvider{onCallUsers: []pagerduty.OnCallUser{testOnCallUserZoe}, activePlans: []rules.Plan{newTestPlanWithSchedule("pagerduty:PA")}}
	expect := func(t *testing.T, r *Tracker, when string, want map[string]float64) {
		t.Helper()
		if got := readTestScheduleFailingMetric(t, r); !maps.Equal(got, want) {
			t.Errorf("%s: %v, want %v", when, got, want)
		}
	}
	runTrackerInFakeTime(t, e, func(t *testing.T, r *Tracker) {
		expect(t, r, "success", map[string]float64{"pagerduty:PA": 0})
		e.setError(errors.New("status 500"))
		advanceFakeTime(2 * time.Minute)
		expect(t, r, "failure", map[string]float64{"pagerduty:PA": 1})
		e.setError(nil)
		advanceFakeTime(2 * time.Minute)
		expect(t, r, "success again", map[string]float64{"pagerduty:PA": 0})
		e.setActivePlans(nil)
		advanceFakeTime(2 * unusedScheduleTTL)
		expect(t, r, "unused", map[string]float64{})
	})
}

func TestSchedulesArePolledEveryMinute(t *testing.T) {
	e := &fakeOnCallProvider{onCallUsers: []pagerduty.OnCallUser{testOnCallUserZoe}, activePlans: []rules.Plan{newTestPlanWithSchedule("pagerduty:PA"), newTestPlanWithSchedule("pagerduty:PA"), {}}}
	runTrackerInFakeTime(t, e, func(t *testing.T, r *Tracker) {
		if got := r.PeopleFor(e.activePlans[0], time.Now()); !slices.Equal(got.PeopleByGroup["duty"], []string{"zoe"}) || len(got.FallbackReasonsByGroup) > 0 {
			t.Fatalf("%+v", got)
		}
		advanceFakeTime(10 * time.Minute)
		if n := e.queryCount(); n < 9 || n > 13 {
			t.Errorf("%d polls in 10 minutes", n)
		}
	})
}

func TestOnCallPeopleExpireAfterFiveMinutes(t *testing.T) {
	e := &fakeOnCallProvider{onCallUsers: []pagerduty.OnCallUser{testOnCallUserZoe}, activePlans: []rules.Plan{newTestPlanWithSchedule("pagerduty:PA")}}
	runTrackerInFakeTime(t, e, func(t *testing.T, r *Tracker) {
		e.setError(errors.New("500: Internal\nServer Error"))
		_, good := e.queryCountAndLastQueryTime()
		advanceFakeTime(time.Until(good.Add(5 * time.Minute)))
		if got := r.PeopleFor(e.activePlans[0], time.Now()); !slices.Equal(got.PeopleByGroup["duty"], []string{"zoe"}) {
			t.Errorf("after five minutes: %+v", got)
		}
		if n := e.queryCount(); n < 6 || n > 20 {
			t.Errorf("%d polls in 5 minutes of failure", n)
		}
		advanceFakeTime(time.Second)
		got := r.PeopleFor(e.activePlans[0], time.Now())
		if why := got.FallbackReasonsByGroup["duty"]; len(got.PeopleByGroup) > 0 || why != "The on-call schedule pagerduty:PA was last read at "+good.UTC().Format("15:04 MST")+": 500: Internal Server Error." {
			t.Errorf("after more than five minutes: %+v", got)
		}
		e.setError(nil)
		advanceFakeTime(2 * time.Minute)
		if got := r.PeopleFor(e.activePlans[0], time.Now()); !slices.Equal(got.PeopleByGroup["duty"], []string{"zoe"}) || len(got.FallbackReasonsByGroup) > 0 {
			t.Errorf("after a success: %+v", got)
		}
		e.setError(errors.New("500"))
		before := e.queryCount()
		for e.queryCount() == before {
			advanceFakeTime(time.Second)
		}
		before = e.queryCount()
		if advanceFakeTime(30 * time.Second); e.queryCount() < before+2 {
			t.Error("no quick retry after the next failure")
		}
	})
}

func TestRetryAfterIsRespected(t *testing.T) {
	e := &fakeOnCallProvider{activePlans: []rules.Plan{newTestPlanWithSchedule("pagerduty:PA")}, queryErr: &actions.Error{Class: actions.ErrorClassSafeToRetry, RetryAfter: 3 * time.Minute, Err: errors.New("429")}}
	runTrackerInFakeTime(t, e, func(t *testing.T, r *Tracker) {
		if why := r.PeopleFor(e.activePlans[0], time.Now()).FallbackReasonsByGroup["duty"]; why != "Reading the on-call schedule pagerduty:PA failed: 429." {
			t.Errorf("%q", why)
		}
		advanceFakeTime(3*time.Minute - time.Second)
		if e.queryCount() != 1 {
			t.Errorf("%d polls", e.queryCount())
		}
		advanceFakeTime(2 * time.Second)
		if e.queryCount() != 2 {
			t.Errorf("%d polls", e.queryCount())
		}
		r.PollAll() // as after a reload
		synctest.Wait()
		if e.queryCount() != 3 {
			t.Errorf("%d polls after a reload", e.queryCount())
		}
	})
}

func TestWaitForFirstPollIsLimited(t *testing.T) {
	for takes, waits := range map[time.Duration]time.Duration{0: 0, 3 * time.Second: 3 * time.Second, time.Minute: maxWaitForFirstOnCallPoll} {
		synctest.Test(t, func(t *testing.T) {
			e := &fakeOnCallProvider{activePlans: []rules.Plan{newTestPlanWithSchedule("pagerduty:PA")}}
			r := e.newTracker(authority.PeopleDirectory{})
			e.delay = takes
			ctx, stop := context.WithCancel(t.Context())
			defer stop()
			began := time.Now()
			go func() { _ = r.Run(ctx) }()
			if r.AwaitFirstPoll(ctx); time.Since(began) != waits {
				t.Errorf("waited %[2]s for a response after %[1]s", takes, time.Since(began))
			}
		})
	}
}

func TestScheduleOfOpenWatchIsPolledWithoutPlan(t *testing.T) {
	e := &fakeOnCallProvider{onCallUsers: []pagerduty.OnCallUser{testOnCallUserZoe}}
	old := newTestPlanWithSchedule("pagerduty:POLD")
	runTrackerInFakeTime(t, e, func(t *testing.T, r *Tracker) {
		if why := r.PeopleFor(old, time.Now()).FallbackReasonsByGroup["duty"]; why != "Who is on call in pagerduty:POLD is not known yet." {
			t.Errorf("%q", why)
		}
		synctest.Wait()
		if got := r.PeopleFor(old, time.Now()); !slices.Equal(got.PeopleByGroup["duty"], []string{"zoe"}) {
			t.Errorf("not polled at once: %+v", got)
		}
		advanceFakeTime(20 * time.Minute)
		_, last := e.queryCountAndLastQueryTime()
		if silent := time.Since(last); silent < 8*time.Minute || silent > 12*time.Minute {
			t.Errorf("last poll %s ago", silent)
		}
	})
}

func TestPeopleOnCallHaveTheirVotingNames(t *testing.T) {
	stranger := pagerduty.OnCallUser{ID: "PSTR123", Name: "Max\nM.", Email: ""}
	mailed := pagerduty.OnCallUser{ID: "PMAIL12", Name: "Kim", Email: "kim@example.com"}
	persons := map[string]authority.PersonIdentifiers{"zoe": {PagerDuty: testOnCallUserZoe.ID}}
	for name, c := range map[string]struct {
		trustsLocalNames bool
		onCall           []pagerduty.OnCallUser
		want             string
		why              string
	}{
		"a person": {true, []pagerduty.OnCallUser{testOnCallUserZoe}, "zoe", ""},
		"unknown people by email address or name":   {true, []pagerduty.OnCallUser{testOnCallUserZoe, stranger, mailed}, "Max M.,kim@example.com,zoe", ""},
		"no unknown people if votes must be signed": {false, []pagerduty.OnCallUser{testOnCallUserZoe, stranger, mailed}, "zoe", ""},
		"only people who can't vote": {
			false,
			[]pagerduty.OnCallUser{stranger, mailed},
			"",
			"The people on call in pagerduty:PA can't vote, because no [person.NAME] has their pagerduty ID: Max M. (PSTR123), kim@example.com (PMAIL12).",
		},
		"no one on call": {true, nil, "", "No one is on call in pagerduty:PA."},
	} {
		t.Run(name, func(t *testing.T) {
			e := &fakeOnCallProvider{onCallUsers: c.onCall, activePlans: []rules.Plan{newTestPlanWithSchedule("pagerduty:PA")}}
			r := e.newTracker(authority.PeopleDirectory{PeopleByName: persons, TrustsLocalNames: c.trustsLocalNames})
			r.pollDueSchedules(t.Context())
			got := r.PeopleFor(e.activePlans[0], time.Now())
			if people := strings.Join(got.PeopleByGroup["duty"], ","); people != c.want || got.FallbackReasonsByGroup["duty"] != c.why {
				t.Errorf("on call: %q, fallback reason: %q", people, got.FallbackReasonsByGroup["duty"])
			}
		})
	}
}
