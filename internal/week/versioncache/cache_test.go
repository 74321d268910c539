package versioncache

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// fixture plays a server on which shop runs two versions.
type fixture struct {
	*Cache
	delay   time.Duration
	err     error
	queries atomic.Int64
}

func withFixture(t *testing.T, test func(*testing.T, *fixture)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{}
		f.Cache = New(f.answer, time.Now)
		go f.Run(t.Context())
		test(t, f)
	})
}

func (f *fixture) answer(ctx context.Context, _ time.Time, _ rules.Query) rules.QueryResult {
	const firstSeen, instances = "0", "1" // the parts of the query
	f.queries.Add(1)
	select {
	case <-time.After(f.delay):
	case <-ctx.Done():
		return rules.QueryResult{Err: ctx.Err()}
	}
	newSample := func(part, version string, value float64) rules.Sample {
		return rules.Sample{Labels: map[string]string{"bakewatch_part": part, "job": "shop", "v": version}, Value: value}
	}
	return rules.QueryResult{Err: f.err, Samples: []rules.Sample{
		newSample(instances, "1.0", 1), newSample(instances, "1.1", 3), newSample(instances, "", 9), newSample(firstSeen, "ended", 1),
	}}
}

func newSubject(service, versionLabel string) Subject {
	selection := rules.SeriesSelection{LabelMatchers: map[string]string{"job": "$service"}, VersionLabel: versionLabel}
	return Subject{
		Lane: rules.LaneID{Service: service, Environment: "prod"},
		Plan: &rules.Plan{Service: service, SeriesSelection: selection, EvaluationInterval: rules.Duration(15 * time.Second)},
	}
}

var shop = newSubject("shop", "v")

const bothVersions = "[{1.1 3} {1.0 1}]"

func (f *fixture) expect(t *testing.T, queries int64, want string) {
	t.Helper()
	synctest.Wait()
	got := fmt.Sprint(f.View(shop.Lane).Versions)
	if got != want || f.queries.Load() != queries {
		t.Errorf("got %s after %d queries, want %s after %d", got, f.queries.Load(), want, queries)
	}
}

func TestManyServicesAndPageLoadsShareOneQueryAMinute(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		subjects := []Subject{shop}
		for i := range 99 {
			subjects = append(subjects, newSubject(fmt.Sprint("other-", i), "v"))
		}
		f.expect(t, 0, "[]")
		for range 10 {
			f.Open(subjects)
		}
		f.expect(t, 1, bothVersions)
		if other := f.View(subjects[1].Lane); len(other.Versions) > 0 {
			t.Errorf("another service has %v", other)
		}
		<-time.After(minReadInterval)
		f.Open(subjects)
		f.expect(t, 2, bothVersions)
		<-time.After(maxAge)
		f.expect(t, 2, "[]")
	})
}

func TestFailedReadShowsNoVersionAndIsNotRepeated(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.Open([]Subject{shop})
		<-time.After(minReadInterval)
		f.err = rules.NewQueryError(rules.QueryResultPartial, "a store is missing")
		f.Open([]Subject{shop})
		f.Open([]Subject{shop})
		f.expect(t, 2, "[]")
	})
}

func TestPagesDoNotWaitForASlowServer(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.delay = 5 * time.Second
		began := time.Now()
		for range 10 {
			f.Open([]Subject{shop})
		}
		if waited := time.Since(began); waited > maxPageDelay {
			t.Errorf("pages waited %v", waited)
		}
		<-time.After(f.delay)
		f.expect(t, 1, bothVersions)
	})
}

func TestPlanWithoutVersionLabelCausesNoQuery(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.Open([]Subject{newSubject("shop", "")})
		f.expect(t, 0, "[]")
	})
}

func TestLongLabelIsCut(t *testing.T) {
	running := listRunning([]rules.SeenVersion{{Label: strings.Repeat("é", 10_000), Instances: 1}})
	if want := strings.Repeat("é", maxLabelLength); running[0].Label != want {
		t.Errorf("got %d bytes", len(running[0].Label))
	}
}
